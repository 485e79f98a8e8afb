package change

import (
	"context"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/addons"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cluster/load"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// act is one part of a swap inside the node.
func (s *swap) act(ctx context.Context, name string, c choice) error {
	return s.Do(ctx, "kluster-node", "runtime", name, c.runtime.Name, c.oci)
}

func (s *swap) stopKubelet(ctx context.Context) error {
	if err := markChanging(ctx, s.Manager, s.Machine, cluster.SwapWork.Name); err != nil {
		return err
	}
	return s.Do(ctx, "systemctl", "stop", "kubelet")
}

// release uncordons the node, also if a killed swap cordoned it.
func (s *swap) release(ctx context.Context) error {
	if err := s.Release(ctx); err != nil {
		return err
	}
	return markChanging(ctx, s.Manager, s.Machine, "")
}

func (s *swap) stopRuntime(ctx context.Context) error { return s.act(ctx, "stop", s.from) }

func (s *swap) configure(ctx context.Context) error {
	if err := s.act(ctx, "use", s.to); err != nil || s.to.runtime.StateAt == nil {
		return err
	}
	var out strings.Builder
	cmd := provider.Command{Args: []string{"readlink", "-f", s.to.runtime.StateDir}, Stdout: &out}
	if err := s.Provider.Exec(ctx, s.Machine.ID, cmd); err != nil {
		return err
	}
	return s.PutFiles(ctx, s.Machine, s.to.runtime.StateAt(strings.TrimSpace(out.String())))
}

func (s *swap) startRuntime(ctx context.Context) error { return s.act(ctx, "start", s.to) }

// isUpgraded reports whether the node has another version of Kubernetes than its image.
func (s *swap) isUpgraded() bool { return s.holds.Kubernetes != s.image.Kubernetes }

// loadImages brings the new runtime the images of the node's version: those that it comes with
// may be older, and static pods need them.
func (s *swap) loadImages(ctx context.Context, step status.Step) error {
	release, err := cache.UseCache(ctx, s.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	archive, err := images.New(s.Manager).Preloaded(ctx, s.holds, step)
	if err != nil {
		return err
	}
	source, err := archive.Source(ctx)
	if err != nil {
		return err
	}
	into := load.New(s.Manager)
	into.Into = &s.to.runtime
	return into.Send(ctx, []provider.Node{s.Machine}, source, false, step)
}

func (s *swap) startKubelet(ctx context.Context) error {
	s.started = time.Now()
	return s.Do(ctx, "systemctl", "start", "kubelet")
}

// restore takes back all that was done in the node.
func (s *swap) restore(ctx context.Context) error {
	s.started = time.Now()
	if err := s.Do(ctx, restoreCommand...); err != nil {
		return err
	}
	if err := s.waitFor(ctx, s.from.runtime, status.Discard); err != nil {
		return err
	}
	return markChanging(ctx, s.Manager, s.Machine, "")
}

func (s *swap) waitNew(ctx context.Context, step status.Step) error {
	return s.waitFor(ctx, s.to.runtime, step)
}

// waitFor waits until the node is back with a runtime.
func (s *swap) waitFor(ctx context.Context, runtime cri.Runtime, step status.Step) error {
	return s.Await(ctx, step, s.started, func(info corev1.NodeSystemInfo) string {
		if now, ok := cri.Reported(info.ContainerRuntimeVersion); !ok || now.Name != runtime.Name {
			return "it reports " + info.ContainerRuntimeVersion
		}
		return ""
	})
}

// criSocketAnnotation is where older versions of kubeadm look up a node's runtime.
const criSocketAnnotation = "kubeadm.alpha.kubernetes.io/cri-socket"

func (s *swap) label(ctx context.Context) error { return s.labelFor(ctx, s.to) }

func (s *swap) labelBack(ctx context.Context) error { return s.labelFor(ctx, s.from) }

// labelFor says on the node's object which OCI runtimes pods can pick there, makes
// their classes, and tells kubeadm of the socket where it looks for it.
func (s *swap) labelFor(ctx context.Context, c choice) error {
	pick := images.Runs{Runtime: c.runtime, OCI: s.classes}.Classes()
	labels := map[string]any{}
	for _, name := range s.classes {
		labels[addons.OCILabel+name] = nil
	}
	for _, name := range pick {
		labels[addons.OCILabel+name] = "true"
	}
	meta := map[string]any{"labels": labels}
	n, err := s.Object(ctx)
	if err != nil {
		return err
	}
	if _, annotated := n.Annotations[criSocketAnnotation]; annotated {
		meta["annotations"] = map[string]any{criSocketAnnotation: c.runtime.Socket}
	}
	if err := s.Patch(ctx, map[string]any{"metadata": meta}); err != nil {
		return err
	}
	return applyClasses(ctx, s.dynamic, pick)
}

func (s *swap) record(ctx context.Context) error { return s.act(ctx, "record", s.to) }

func (s *swap) recordBack(ctx context.Context) error { return s.act(ctx, "record", s.from) }
