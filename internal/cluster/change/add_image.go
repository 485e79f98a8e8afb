package change

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/bring"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/provider"
)

// bringImage finds or makes an image for new nodes whose runtimes no image of the cluster
// holds, as a create does. Whatever else is wrong is for the add to say.
func (m *Manager) bringImage(ctx context.Context, opt *AddOptions, machines []provider.Node) error {
	if err := m.CheckKVM(ctx, opt.OCIRuntime); err != nil {
		return err
	}
	controlPlane := slices.IndexFunc(machines, func(n provider.Node) bool { return cluster.IsControlPlane(n) && n.State == provider.StateRunning })
	if opt.Image != "" || controlPlane < 0 {
		return nil
	}
	want := config.Node{Runtime: opt.Runtime, OCIRuntime: opt.OCIRuntime}
	if want.Runtime == "" {
		// It may have been swapped to one that was brought to it.
		now, err := m.RuntimeOf(ctx, machines[controlPlane])
		if err != nil {
			return nil
		}
		want.Runtime = now.Name
	}
	now, err := bring.New(m.Manager).Manifest(ctx, machines[controlPlane])
	if err != nil || cri.Together(want.Runtime, want.OCIRuntime) != nil || slices.ContainsFunc(machines, func(n provider.Node) bool { return holds(n, want, now.Kubernetes) }) {
		return nil
	}
	spec := images.Options{Kubernetes: now.Kubernetes, Runtimes: []string{want.Runtime}}
	if want.OCIRuntime != "" {
		spec.Extra = []string{want.OCIRuntime}
	}
	step := m.Reporter.Step("node image", 0)
	opt.Image, err = images.New(m.Manager).FindImage(ctx, spec, "", step)
	step.End(err)
	return err
}

// holds reports whether the image of a node, which may have been upgraded since, holds what
// another is to run with a version of Kubernetes.
func holds(n provider.Node, want config.Node, kubernetes string) bool {
	manifest, err := images.ManifestOf(provider.Image{Labels: n.Labels})
	if err != nil || manifest.Kubernetes != kubernetes {
		return false
	}
	_, err = images.RunsOf(want, manifest)
	return err == nil
}
