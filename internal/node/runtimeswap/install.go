package runtimeswap

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodeparts"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// donors holds the node images to copy the new runtime from. Nodes with the same Kubernetes version
// and runtimes share an entry; see donorOf.
type donors map[string]*nodeimages.Parts

func (d donors) close() {
	for _, parts := range d {
		parts.Close()
	}
}

// needsInstall reports whether the target runtime is missing from the node.
func (s *swap) needsInstall() bool {
	return !s.from.same(s.to) && !slices.Contains(s.holds.Runtimes, s.to.runtime.Name)
}

// donor describes the node image to copy the new runtime from. That image has the node's current
// Kubernetes version, and both its original runtimes and the new one.
func (s *swap) donor() nodeimages.Options {
	return nodeimages.Options{Kubernetes: s.holds.Kubernetes, Runtimes: append(slices.Clone(s.image.Runtimes), s.to.runtime.Name)}
}

func donorOf(s *swap) string { return fmt.Sprint(s.donor()) }

// findDonors finds or builds the images to copy the target runtime from, for the nodes that lack
// it.
func findDonors(ctx context.Context, env *cluster.Env, swaps []*swap) (donors, error) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return nil, err
	}
	found := donors{}
	for _, s := range swaps {
		if !s.needsInstall() || found[donorOf(s)] != nil {
			continue
		}
		step := env.Reporter.Step("Preparing the node image", 0)
		parts, err := nodeimages.OpenParts(ctx, env, s.donor(), catalog.FoldersOf(s.to.runtime.Name), step)
		step.End(err)
		if err != nil {
			found.close()
			return nil, fmt.Errorf("getting %s for %s: %w; nothing was changed", s.to.runtime.Name, s.node.Machine.Name, err)
		}
		found[donorOf(s)] = parts
	}
	return found, nil
}

// installRuntime installs the target runtime's files on the nodes that lack it. Running workloads
// are not affected.
func installRuntime(ctx context.Context, env *cluster.Env, swaps []*swap, from donors, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, cluster.ChangeTimeoutError(limit))
	defer cancel()
	for donor, parts := range from {
		var to []nodeparts.Target
		for _, s := range swaps {
			if s.needsInstall() && donorOf(s) == donor {
				s.holds = withRuntime(s.holds, parts.Manifest, s.to.runtime)
				to = append(to, nodeparts.Target{Node: s.node.Machine, Volumes: s.to.runtime.Volumes, Holds: s.holds})
			}
		}
		if err := nodeparts.Install(ctx, env, swaps[0].to.runtime.Name, parts, to...); err != nil {
			return fmt.Errorf("%w; running workloads were not affected", err)
		}
	}
	return nil
}

// withRuntime returns a node's manifest as it will be after installing runtime from another image.
func withRuntime(holds, from nodespec.Manifest, runtime cri.Runtime) nodespec.Manifest {
	holds.Runtimes = append(slices.Clone(holds.Runtimes), runtime.Name)
	holds.Components = slices.Clone(holds.Components)
	for _, c := range from.Components {
		if !slices.ContainsFunc(holds.Components, func(own nodespec.ComponentRecord) bool { return own.Name == c.Name }) {
			holds.Components = append(holds.Components, c)
		}
	}
	return holds
}

// checkCustomBinaries refuses to install a runtime if the node's preloaded images contain binaries
// that the user supplied. The new runtime would bring stock images, without those binaries.
func (s *swap) checkCustomBinaries(context.Context) error {
	own, err := nodeimages.CustomBinaries(s.holds)
	if err != nil || len(own) == 0 || !s.needsInstall() {
		return err
	}
	return &cluster.InputError{Err: failure.With(
		fmt.Errorf("image %q contains custom binaries (%s), which would be lost by switching to %s", s.node.Machine.Image, strings.Join(own, ", "), s.to.runtime.Name),
		failure.Hint("rebuild the image with --runtime %s, and create a cluster from it", strings.Join(s.donor().Runtimes, ",")))}
}

// checkOCI checks that the target OCI runtime is installed on the node and works with the target
// container runtime.
func (s *swap) checkOCI(context.Context) error {
	if want := ociName(s.to.oci); !slices.Contains(s.classes, want) {
		return &cluster.InputError{Err: fmt.Errorf("image %q does not contain the OCI runtime %s (available: %s)", s.node.Machine.Image, want, strings.Join(s.classes, ", "))}
	}
	if err := cri.Together(s.to.runtime.Name, s.to.oci); err != nil {
		return &cluster.InputError{Err: failure.With(err, failure.Hint("choose another OCI runtime with --oci-runtime"))}
	}
	return nil
}
