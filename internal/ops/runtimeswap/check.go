package runtimeswap

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// preflight returns an error if the node's runtime cannot be swapped. It changes nothing.
func (s *swap) preflight(ctx context.Context) error {
	if !s.isDue() {
		return nil
	}
	ctx, cancel := s.cluster.Limit(ctx)
	defer cancel()

	err := steps.InOrder(ctx, s.checkNotBuiltIn, s.checkKubelet, s.checkCustomBinaries, s.checkOwnBuilds, s.checkOCI, s.checkAdded)
	if err == nil {
		err = s.cluster.Refuse(ctx, s.drain)
	}
	if err != nil {
		return fmt.Errorf("node %s: %w", s.node.Name, steps.WithCause(ctx, err))
	}
	return nil
}

// checkConfig refuses a node whose runtime would not start again, because it could not be rolled back.
func (s *swap) checkConfig(ctx context.Context) error {
	if !s.isDue() {
		return nil
	}
	err := agentclient.Do(ctx, s.node, agentapi.StepCheckConfig)
	if err == nil || ctx.Err() != nil {
		return context.Cause(ctx)
	}
	err = fmt.Errorf("cannot validate the configuration of %s: %w; nothing was changed", s.from.Name, err)
	return cluster.PreconditionError(err, "correct the file, or undo your edits: kluster reset --cluster %s", s.opt.Cluster)
}

// checkConfigs checks all nodes at once.
func checkConfigs(ctx context.Context, swaps []*swap) error {
	return xslices.Parallel(ctx, swaps, func(ctx context.Context, s *swap) error { return s.checkConfig(ctx) })
}

// checkNotBuiltIn rejects a swap to or from a runtime that is built into the kubelet. A swap has to
// control the runtime while the kubelet is stopped.
func (s *swap) checkNotBuiltIn(context.Context) error {
	for _, r := range []cri.Runtime{s.from.Runtime, s.to.Runtime} {
		if r.InKubelet() {
			return &cluster.InputError{Err: failure.With(fmt.Errorf("%s is built into the kubelet and cannot be swapped", r.Name),
				failure.Hint("add a node with another runtime: kluster node add --runtime containerd"))}
		}
	}
	return nil
}

// checkAdded rejects the swap if the new runtime cannot use an OCI runtime or shim that the user
// added to the node.
func (s *swap) checkAdded(ctx context.Context) error {
	return s.node.RefuseReplaced(ctx, "a swap to "+s.to.Name, func(r nodespec.Replacement) bool {
		return r.Handler != "" && !s.to.Selects(cri.AddedOCI(r.Name, r.Handler))
	})
}

// checkCustomBinaries refuses to install a runtime if the node's preloaded images contain binaries
// that the user supplied. The new runtime would bring stock images, without those binaries.
func (s *swap) checkCustomBinaries(context.Context) error {
	own, err := nodeimages.CustomBinaries(s.installed)
	if err != nil || len(own) == 0 || !s.needsInstall() {
		return err
	}
	err = fmt.Errorf("image %q contains custom binaries (%s), which would be lost by switching to %s",
		s.node.Image, strings.Join(own, ", "), s.to.Name)
	runtimes := strings.Join(append(slices.Clone(s.image.Runtimes), s.to.RuntimeText()), ",")
	hint := failure.Hint("rebuild the image with --runtime %s, and create a cluster from it", runtimes)
	return &cluster.InputError{Err: failure.With(err, hint)}
}

// checkOCI checks that the target OCI runtime is installed on the node and works with the target
// container runtime.
func (s *swap) checkOCI(context.Context) error {
	if want := s.to.OCI.Name; !slices.Contains(s.classes, want) {
		return &cluster.InputError{Err: fmt.Errorf("image %q does not contain the OCI runtime %s (available: %s)", s.node.Image, want, strings.Join(s.classes, ", "))}
	}
	if err := s.to.CheckOCI(); err != nil {
		return &cluster.InputError{Err: failure.With(err, failure.Hint("choose another OCI runtime with --oci-runtime"))}
	}
	return nil
}

// checkKubelet rejects a version of the runtime that the node's kubelet cannot use.
func (s *swap) checkKubelet(context.Context) error {
	return nodeimages.CheckChosen(s.node.Env, s.target.Choice, cluster.KubeletOf(s.installed), "")
}

// checkOwnBuilds refuses to replace the user's build of a runtime, because a swap could not bring it back.
func (s *swap) checkOwnBuilds(ctx context.Context) error {
	if !s.changesVersions() {
		return nil
	}
	isReplaced := s.isIn(s.replacedDirs())
	for _, c := range s.installed.Components {
		if c.Source == nodeimage.SourceFile && isReplaced(c.Name) {
			err := fmt.Errorf("image %q has your build of %s, which a swap to %s would replace", s.node.Image, c.Name, s.to)
			return &cluster.InputError{Err: failure.With(err, failure.Hint("create another cluster for that version"))}
		}
	}
	return s.node.RefuseReplaced(ctx, "a swap to "+s.to.String(), func(r nodespec.Replacement) bool {
		return isReplaced(r.Name)
	})
}
