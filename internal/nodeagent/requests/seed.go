package requests

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/nodeagent/emptydirs"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// seeder gives restarted pods their saved emptyDir volumes. The kubelet cannot start a container while a
// file is in place of the container's log directory, and neither counts a restart nor backs off.
type seeder struct{ *Node }

// fillTimeout is short, because one pod's init container may wait for a pod on another node.
const fillTimeout = time.Second

// barriers returns the files that hold a pod's containers.
func (s seeder) barriers(seed agentapi.Seed) []string {
	dir := fmt.Sprintf("/var/log/pods/%s_%s_%s", seed.Namespace, seed.Name, seed.Pod)
	var all []string
	for _, container := range seed.Held {
		all = append(all, s.path(dir, container))
	}
	return all
}

// hold leaves a log directory alone if the kubelet has already created it.
func (s seeder) hold(_ context.Context, seeds []agentapi.Seed) error {
	for _, seed := range seeds {
		for _, barrier := range s.barriers(seed) {
			if err := os.MkdirAll(filepath.Dir(barrier), 0o755); err != nil {
				return err
			}
			file, err := os.OpenFile(barrier, os.O_CREATE|os.O_EXCL, 0o600)
			if err == nil {
				err = file.Close()
			}
			if err != nil && !errors.Is(err, fs.ErrExist) {
				return err
			}
		}
	}
	return nil
}

func (s seeder) fill(ctx context.Context, seeds []agentapi.Seed) ([]agentapi.Filled, error) {
	// The kubelet removes the log directories of pods that it does not know yet once a minute.
	if err := s.hold(ctx, seeds); err != nil {
		return nil, err
	}
	var filled []agentapi.Filled
	err := s.withRuntime(ctx, func(_ context.Context, c criClient) error { // restoring may outlast that context
		var err error
		await(ctx, fillTimeout, func() bool {
			var waiting []agentapi.Seed
			for _, seed := range seeds {
				result, fillErr := s.fillOne(ctx, c, seed)
				err = errors.Join(err, fillErr)
				if result == nil {
					waiting = append(waiting, seed)
				} else {
					filled = append(filled, *result)
				}
			}
			seeds = waiting
			return err != nil || len(seeds) == 0
		})
		return err
	})
	return filled, err
}

// fillOne returns nil if the pod is not ready for its data yet.
func (s seeder) fillOne(ctx context.Context, c criClient, seed agentapi.Seed) (*agentapi.Filled, error) {
	if !s.areSetUp(seed) {
		return nil, nil
	}
	progress, err := c.progressOf(ctx, seed)
	if err != nil || !progress.isInitialized {
		return nil, err
	}

	result := &agentapi.Filled{Pod: seed.Pod, Outcomes: map[string]agentapi.Outcome{}}
	if progress.hasStarted || slices.ContainsFunc(s.barriers(seed), isDir) { // never replace the files of a running container
		for dir := range seed.Archives {
			result.Outcomes[dir] = agentapi.TooLate
		}
		return result, s.unhold(seed)
	}

	moves := movesOf(seed.Addresses, progress.addresses)
	for dir, archive := range seed.Archives {
		result.Outcomes[dir], err = s.restoreEmptyDir(ctx, dir, archive, moves)
		if err != nil {
			return nil, fmt.Errorf("restoring the emptyDir volumes of pod %s: %w", seed.Name, err)
		}
	}
	return result, s.unhold(seed)
}

func (s seeder) unhold(seeds ...agentapi.Seed) error {
	for _, seed := range seeds {
		for _, barrier := range slices.DeleteFunc(s.barriers(seed), isDir) {
			if err := files.Remove(barrier); err != nil {
				return err
			}
		}
	}
	return nil
}

func isDir(file string) bool {
	info, err := os.Stat(file)
	return err == nil && info.IsDir()
}

// areSetUp reports whether the kubelet has mounted the volumes and applied the pod's fsGroup.
func (s seeder) areSetUp(seed agentapi.Seed) bool {
	for dir := range seed.Archives {
		if !s.exists(emptydirs.Volume(dir).StateDir(), "ready") {
			return false
		}
	}
	return true
}

// progress is how far a pod has started.
type progress struct {
	// isInitialized is true once Seed.After has succeeded, and hasStarted if one of Seed.Held exists.
	isInitialized, hasStarted bool
	addresses                 []string
}

func (c criClient) progressOf(ctx context.Context, seed agentapi.Seed) (progress, error) {
	ctx, cancel := context.WithTimeout(ctx, runtimeTimeout)
	defer cancel()
	filter := &runtimeapi.ContainerFilter{LabelSelector: map[string]string{podUIDLabel: string(seed.Pod)}}
	list, err := c.service.ListContainers(ctx, &runtimeapi.ListContainersRequest{Filter: filter})
	if err != nil {
		return progress{}, err
	}
	p := progress{isInitialized: seed.After == ""}
	for _, container := range list.Containers {
		name := container.Metadata.GetName()
		p.hasStarted = p.hasStarted || slices.Contains(seed.Held, name)
		if name != seed.After || container.State != runtimeapi.ContainerState_CONTAINER_EXITED {
			continue
		}
		status, err := c.service.ContainerStatus(ctx, &runtimeapi.ContainerStatusRequest{ContainerId: container.Id})
		if err != nil || status.Status.GetExitCode() != 0 { // the kubelet may have removed a failed attempt
			continue
		}
		request := &runtimeapi.PodSandboxStatusRequest{PodSandboxId: container.PodSandboxId}
		sandbox, err := c.service.PodSandboxStatus(ctx, request)
		if err != nil {
			return progress{}, err
		}
		network := sandbox.Status.GetNetwork()
		p.isInitialized, p.addresses = true, []string{network.GetIp()}
		for _, other := range network.GetAdditionalIps() {
			p.addresses = append(p.addresses, other.GetIp())
		}
	}
	return p, nil
}
