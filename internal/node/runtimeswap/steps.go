package runtimeswap

import (
	"context"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/addon"
	"github.com/kluster-project/kluster/internal/addon/addonspec"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agent"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/kube/cri"
)

// act runs a "kluster-node runtime" subcommand in the node.
func (s *swap) act(ctx context.Context, name string, c choice) error {
	return s.node.Do(ctx, "kluster-node", "runtime", name, c.runtime.Name, c.oci)
}

func (s *swap) stopKubelet(ctx context.Context) error {
	if err := clusterlock.MarkChanging(ctx, s.node.Provider, s.node.Machine, clusterlock.SwapWork.Name); err != nil {
		return err
	}
	return s.node.Do(ctx, "systemctl", "stop", "kubelet")
}

// release uncordons the node and clears its swap-in-progress marker. It does so even if the node
// was cordoned by an earlier swap that was killed.
func (s *swap) release(ctx context.Context) error {
	if err := s.node.Release(ctx); err != nil {
		return err
	}
	return clusterlock.MarkChanging(ctx, s.node.Provider, s.node.Machine, "")
}

func (s *swap) stopRuntime(ctx context.Context) error {
	if err := s.node.StopContainers(ctx, s.from.runtime); err != nil {
		return err
	}
	if err := s.act(ctx, "stop", s.from); err != nil {
		return err
	}
	s.workloads.Restarting(ctx, s.node.Machine.Name)
	return nil
}

func (s *swap) configure(ctx context.Context) error {
	if err := s.act(ctx, "use", s.to); err != nil || s.to.runtime.StateAt == nil {
		return err
	}
	out, err := innode.Output(ctx, s.node.Provider, s.node.Machine, "readlink", "-f", s.to.runtime.StateDir)
	if err != nil {
		return err
	}
	return innode.PutFiles(ctx, s.node.Provider, s.node.Machine, s.to.runtime.StateAt(strings.TrimSpace(out)))
}

func (s *swap) startRuntime(ctx context.Context) error {
	s.freeSockets(ctx)
	return s.act(ctx, "start", s.to)
}

// freeSockets removes the empty directories that appear when a pod mounts the socket of a stopped
// runtime. They would keep that runtime from starting.
func (s *swap) freeSockets(ctx context.Context) {
	sockets := xslices.FlatMap(cri.All(), func(r cri.Runtime) []string { return r.Sockets })
	_ = s.node.Do(ctx, append([]string{"rmdir"}, xslices.Distinct(sockets)...)...) // most are not directories
}

// noteNode records the images and the configuration files that the node has with its old runtime.
func (s *swap) noteNode(ctx context.Context) error {
	reply, err := agent.Call(ctx, s.node.Env, s.node.Machine, agentapi.Request{Config: true, Images: true})
	s.config, s.imageIDs = reply.Config.Current, reply.Images
	if err != nil || !s.changesRuntime() {
		return err
	}
	return s.images.Keep(ctx, s.node.Machine, s.from.runtime, s.to.runtime)
}

// changesRuntime is false if only the OCI runtime changes.
func (s *swap) changesRuntime() bool { return s.from.runtime.Name != s.to.runtime.Name }

func (s *swap) copyImages(ctx context.Context, step status.Step) (err error) {
	s.lostImages, err = s.images.Supply(ctx, s.node.Machine, s.to.runtime, step)
	return err
}

// updateCheckpoints lets a reset keep the new runtime.
func (s *swap) updateCheckpoints(ctx context.Context) error {
	change := agentapi.Swap{
		From: agentapi.RuntimesOf(s.from.runtime.Name, s.from.oci),
		To:   agentapi.RuntimesOf(s.to.runtime.Name, s.to.oci),
	}
	request := agentapi.Request{FollowSwap: &agentapi.FollowSwap{Swap: change, Before: s.config, Images: s.imageIDs}}
	if err := agent.Do(ctx, s.node.Env, s.node.Machine, request); err != nil {
		s.node.Reporter.Note("warning: the cluster cannot be reset to its existing checkpoints: %v", err)
	}
	return nil
}

func (s *swap) startKubelet(ctx context.Context) error {
	s.started = time.Now()
	return s.node.Do(ctx, "systemctl", "start", "kubelet")
}

// restore rolls back all changes inside the node.
func (s *swap) restore(ctx context.Context) error {
	if !s.started.IsZero() && s.node.Do(ctx, "systemctl", "stop", "kubelet") == nil {
		_ = s.node.StopContainers(ctx, s.to.runtime) // the next command kills what is left
	}
	s.freeSockets(ctx)
	s.started = time.Now()
	if err := s.node.Do(ctx, restoreCommand...); err != nil {
		return err
	}
	if err := s.waitFor(ctx, s.from.runtime, status.Discard); err != nil {
		return err
	}
	return clusterlock.MarkChanging(ctx, s.node.Provider, s.node.Machine, "")
}

func (s *swap) waitNew(ctx context.Context, step status.Step) error {
	return s.waitFor(ctx, s.to.runtime, step)
}

// waitFor waits until the node is Ready and reports the given runtime.
func (s *swap) waitFor(ctx context.Context, runtime cri.Runtime, step status.Step) error {
	return s.node.Await(ctx, step, s.started, func(info corev1.NodeSystemInfo) string {
		if now, ok := cri.Reported(info.ContainerRuntimeVersion); !ok || now.Name != runtime.Name {
			return "the node reports runtime " + info.ContainerRuntimeVersion
		}
		return ""
	})
}

func (s *swap) label(ctx context.Context) error { return s.labelFor(ctx, s.to) }

func (s *swap) undoLabel(ctx context.Context) error { return s.labelFor(ctx, s.from) }

// labelFor labels the Node with the OCI runtimes that c's container runtime supports, and creates a
// RuntimeClass for each. It also updates kubeadm's CRI socket annotation.
func (s *swap) labelFor(ctx context.Context, c choice) error {
	pick := nodeimages.Runs{Runtime: c.runtime, OCI: s.classes}.Classes()
	labels := map[string]any{}
	for _, name := range s.classes {
		labels[addonspec.OCILabel+name] = nil
	}
	for _, name := range pick {
		labels[addonspec.OCILabel+name] = "true"
	}
	meta := map[string]any{"labels": labels}
	n, err := s.node.Object(ctx)
	if err != nil {
		return err
	}
	if _, annotated := n.Annotations[cri.SocketAnnotation]; annotated {
		meta["annotations"] = map[string]any{cri.SocketAnnotation: c.runtime.Socket}
	}
	if err := s.node.Patch(ctx, map[string]any{"metadata": meta}); err != nil {
		return err
	}
	return addon.ApplyRuntimeClasses(ctx, s.dynamic, pick)
}

func (s *swap) record(ctx context.Context) error { return s.act(ctx, "record", s.to) }

func (s *swap) undoRecord(ctx context.Context) error { return s.act(ctx, "record", s.from) }

func (s *swap) cordon(ctx context.Context) error   { return s.node.Cordon(ctx) }
func (s *swap) uncordon(ctx context.Context) error { return s.node.Uncordon(ctx) }

func (s *swap) drain(ctx context.Context, step status.Step) error {
	return s.node.DrainBeforeStop(ctx, step)
}
