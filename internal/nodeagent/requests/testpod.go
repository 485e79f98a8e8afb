package requests

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"os"
	"strings"
	"time"

	"google.golang.org/grpc/status"
	"k8s.io/apimachinery/pkg/types"
	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// This file starts a test pod through the CRI.

const (
	testNamespace = "kluster-probe"
	testLogDir    = "/run/kluster/probe"
	// testPodTries is for failures that the kubelet may have caused, because it removes pods that it does not know.
	testPodTries = 3
	// testCleanupTimeout is short, because the runtime may hang. The kubelet removes what is left.
	testCleanupTimeout = 5 * time.Second
)

func (n *Node) tryPod(ctx context.Context, r agentapi.TryPod) (agentapi.Health, error) {
	var err error
	swapped := *n
	if r.Runtime != "" {
		if swapped.Runtime, err = cri.Get(r.Runtime); err != nil {
			return agentapi.Health{}, err
		}
	}

	bounded, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()
	if r.ByKubelet && n.takesStaticPod(bounded) {
		err = n.tryStaticPod(bounded)
	} else {
		err = swapped.connect(bounded, func(ctx context.Context, c criClient) error { return swapped.tryDirectly(ctx, c, r) })
	}

	if err == nil || ctx.Err() != nil {
		return agentapi.Health{}, context.Cause(ctx)
	}
	return agentapi.Health{Problem: "a test pod did not start: " + err.Error(), TimedOut: bounded.Err() != nil}, nil
}

// errStopped means that the kubelet has stopped a test pod.
var errStopped = errors.New("it was stopped while it started")

func (n *Node) tryDirectly(ctx context.Context, c criClient, r agentapi.TryPod) error {
	if err := os.MkdirAll(n.path(testLogDir), 0o700); err != nil {
		return err
	}
	defer os.RemoveAll(n.path(testLogDir))

	for failures := 0; ; {
		err := n.runTestPod(ctx, c, r)
		if err == nil {
			return nil
		}
		if !errors.Is(err, errStopped) {
			failures++
		}
		if failures == testPodTries || ctx.Err() != nil {
			return errors.New(status.Convert(err).Message())
		}
	}
}

func (n *Node) runTestPod(ctx context.Context, c criClient, r agentapi.TryPod) error {
	config := n.testSandbox()
	defer n.removeTestPod(ctx, types.UID(config.Metadata.Uid))
	sandbox, err := c.service.RunPodSandbox(ctx, &runtimeapi.RunPodSandboxRequest{Config: config, RuntimeHandler: r.Handler})
	if err != nil || r.SandboxOnly {
		return err
	}

	err = c.runPause(ctx, sandbox.PodSandboxId, config, n.Conf.PauseImage)
	if err == nil || ctx.Err() != nil {
		return err
	}
	now, _ := c.service.PodSandboxStatus(ctx, &runtimeapi.PodSandboxStatusRequest{PodSandboxId: sandbox.PodSandboxId})
	if now.GetStatus() == nil || now.Status.State != runtimeapi.PodSandboxState_SANDBOX_READY {
		return fmt.Errorf("%w: %s", errStopped, status.Convert(err).Message())
	}
	return err
}

func (n *Node) removeTestPod(ctx context.Context, pods ...types.UID) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), testCleanupTimeout)
	defer cancel()
	n.removeSandboxes(ctx, pods)
}

func (n *Node) testSandbox() *runtimeapi.PodSandboxConfig {
	uid := agentapi.TestPod + "-" + strings.ToLower(rand.Text())
	config := &runtimeapi.PodSandboxConfig{
		Metadata:     &runtimeapi.PodSandboxMetadata{Name: agentapi.TestPod, Namespace: testNamespace, Uid: uid},
		Labels:       map[string]string{podNameLabel: agentapi.TestPod, namespaceLabel: testNamespace, podUIDLabel: uid},
		LogDirectory: testLogDir,
		Linux: &runtimeapi.LinuxPodSandboxConfig{SecurityContext: &runtimeapi.LinuxSandboxSecurityContext{
			NamespaceOptions: testNamespaces(),
			Seccomp:          &runtimeapi.SecurityProfile{ProfileType: runtimeapi.SecurityProfile_RuntimeDefault},
		}},
	}
	if n.exists("/sys/fs/cgroup/cgroup.controllers") { // the systemd driver needs a slice
		config.Linux.CgroupParent = "/probe.slice"
	}
	return config
}

// testNamespaces returns what the kubelet sends for a pod in the node's network.
func testNamespaces() *runtimeapi.NamespaceOption {
	return &runtimeapi.NamespaceOption{Network: runtimeapi.NamespaceMode_NODE, Pid: runtimeapi.NamespaceMode_CONTAINER}
}

func (c criClient) runPause(ctx context.Context, sandboxID string, sandbox *runtimeapi.PodSandboxConfig, name string) error {
	image, err := c.store.ImageStatus(ctx, &runtimeapi.ImageStatusRequest{Image: &runtimeapi.ImageSpec{Image: name}})
	if err != nil {
		return err
	}
	if image.Image == nil {
		return fmt.Errorf("the image %s is missing", name)
	}

	labels := maps.Clone(sandbox.Labels)
	labels[containerLabel] = "pause"
	created, err := c.service.CreateContainer(ctx, &runtimeapi.CreateContainerRequest{
		PodSandboxId: sandboxID, SandboxConfig: sandbox,
		Config: &runtimeapi.ContainerConfig{
			Metadata: &runtimeapi.ContainerMetadata{Name: "pause"}, Labels: labels, LogPath: "pause.log",
			Image: &runtimeapi.ImageSpec{Image: image.Image.Id, UserSpecifiedImage: name},
			Linux: &runtimeapi.LinuxContainerConfig{SecurityContext: &runtimeapi.LinuxContainerSecurityContext{
				NamespaceOptions: testNamespaces(), Seccomp: sandbox.Linux.SecurityContext.Seccomp,
			}},
		},
	})
	if err != nil {
		return err
	}
	if _, err := c.service.StartContainer(ctx, &runtimeapi.StartContainerRequest{ContainerId: created.ContainerId}); err != nil {
		return err
	}

	started, err := c.service.ContainerStatus(ctx, &runtimeapi.ContainerStatusRequest{ContainerId: created.ContainerId})
	if err != nil {
		return err
	}
	if code := started.Status.GetExitCode(); started.Status.GetState() == runtimeapi.ContainerState_CONTAINER_EXITED && code != 0 {
		return fmt.Errorf("its container exited with status %d", code)
	}
	return nil
}
