package runtimeswap

import (
	"context"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/addon"
	"github.com/kluster-project/kluster/internal/addon/addonspec"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/load"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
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

func (s *swap) stopRuntime(ctx context.Context) error { return s.act(ctx, "stop", s.from) }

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

func (s *swap) startRuntime(ctx context.Context) error { return s.act(ctx, "start", s.to) }

// isUpgraded reports whether the node's Kubernetes version differs from its image's.
func (s *swap) isUpgraded() bool { return s.holds.Kubernetes != s.image.Kubernetes }

// loadImages loads the static pod images for the node's current Kubernetes version into the new
// runtime. An upgraded node needs this step, because its preloaded images are for the old version.
func (s *swap) loadImages(ctx context.Context, step status.Step) error {
	release, err := cache.UseCache(ctx, s.node.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	archive, err := nodeimages.PreloadedArchive(ctx, s.node.Env, s.holds, step)
	if err != nil {
		return err
	}
	source, err := archive.Source(ctx)
	if err != nil {
		return err
	}
	return load.SendToRuntime(ctx, s.node.Env, s.node.Machine, s.to.runtime, source, step)
}

func (s *swap) startKubelet(ctx context.Context) error {
	s.started = time.Now()
	return s.node.Do(ctx, "systemctl", "start", "kubelet")
}

// restore rolls back all changes inside the node.
func (s *swap) restore(ctx context.Context) error {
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

// criSocketAnnotation is where older versions of kubeadm look up a node's runtime.
const criSocketAnnotation = "kubeadm.alpha.kubernetes.io/cri-socket"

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
	if _, annotated := n.Annotations[criSocketAnnotation]; annotated {
		meta["annotations"] = map[string]any{criSocketAnnotation: c.runtime.Socket}
	}
	if err := s.node.Patch(ctx, map[string]any{"metadata": meta}); err != nil {
		return err
	}
	return addon.ApplyRuntimeClasses(ctx, s.dynamic, pick)
}

func (s *swap) record(ctx context.Context) error { return s.act(ctx, "record", s.to) }

func (s *swap) undoRecord(ctx context.Context) error { return s.act(ctx, "record", s.from) }

func (s *swap) mayNeedNetwork() bool { return addon.MayBeNetwork(s.cni) }

// loadNetwork loads the CNI plugin's images into the new runtime. Until the plugin runs again, the
// node keeps its existing routes.
func (s *swap) loadNetwork(ctx context.Context, step status.Step) error {
	return addon.LoadNetwork(ctx, s.node.Env, s.cni, s.dynamic, []provider.Node{s.node.Machine}, step)
}

// loadAddons loads the images of all add-ons except the CNI plugin into the new runtime. A failure
// is only a warning, because the node may be able to pull them.
func (s *swap) loadAddons(ctx context.Context, step status.Step) error {
	err := addon.LoadInstalled(ctx, s.node.Env, s.dynamic, []provider.Node{s.node.Machine}, step)
	if err != nil && ctx.Err() == nil {
		s.node.Reporter.Note("could not load add-on images, so %s must pull them: %v", s.node.Machine.Name, err)
	}
	return ctx.Err()
}

func (s *swap) cordon(ctx context.Context) error   { return s.node.Cordon(ctx) }
func (s *swap) uncordon(ctx context.Context) error { return s.node.Uncordon(ctx) }

func (s *swap) drain(ctx context.Context, step status.Step) error { return s.node.Drain(ctx, step) }
