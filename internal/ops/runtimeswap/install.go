package runtimeswap

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/ops/load/runtimestore"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// donors holds the node images to copy software from. Nodes that need the same share an entry; see donorOf.
type donors map[string]*nodeimages.Parts

func (d donors) close() {
	for _, parts := range d {
		parts.Close()
	}
}

// needsInstall reports whether the target runtime is missing from the node.
func (s *swap) needsInstall() bool {
	return s.isDue() && !slices.Contains(s.installed.Runtimes, s.to.Name)
}

func (s *swap) needsDonor() bool { return s.needsInstall() || s.changesVersions() }

// donor describes the node image to copy software from. It has the node's current Kubernetes version.
func (s *swap) donor() nodeimages.Options {
	spec := nodeimages.Options{Kubernetes: s.installed.Kubernetes}
	if len(s.replaced)+len(s.installed.ChosenVersions) == 0 {
		spec.Runtimes = append(slices.Clone(s.image.Runtimes), s.to.Name)
		return spec
	}
	wanted := s.target.Versions.Only(s.replaced...)
	spec.Runtimes = []string{cri.Text(s.to.Name, wanted)}
	spec.Extra = wanted.OCITexts()
	return spec
}

// addedDirs returns the directories of the donor that hold a runtime which the node lacks. They do not include
// the preloaded images if the runtime can adopt the node's.
func (s *swap) addedDirs() []string {
	if !s.needsInstall() {
		return nil
	}
	dirs := s.target.catalog.FoldersOf(s.to.Name)
	if s.to.Store.AdoptCommand == nil {
		return dirs
	}
	return slices.DeleteFunc(dirs, func(dir string) bool { return dir == nodeimage.StoreFolder(s.to.Name) })
}

func (s *swap) replacedDirs() []string { return s.target.catalog.ProductFolders(s.replaced...) }

func donorOf(s *swap) string { return fmt.Sprint(s.donor(), s.addedDirs(), s.replacedDirs()) }

// findDonors finds or builds the images to copy software from, for the nodes that need any.
func findDonors(ctx context.Context, env *cluster.Env, swaps []*swap) (donors, error) {
	found := donors{}
	for _, s := range swaps {
		if !s.needsDonor() || found[donorOf(s)] != nil {
			continue
		}
		step := env.Reporter.Step("Preparing "+s.to.String(), 0)
		parts, err := s.openDonor(ctx, env, step)
		step.End(err)
		if err != nil {
			found.close()
			return nil, fmt.Errorf("getting %s for %s: %w; nothing was changed", s.to.RuntimeText(), s.node.Name, err)
		}
		found[donorOf(s)] = parts
	}
	return found, nil
}

func (s *swap) openDonor(ctx context.Context, env *cluster.Env, step status.Step) (*nodeimages.Parts, error) {
	dirs := xslices.Distinct(slices.Concat(s.addedDirs(), s.replacedDirs()))
	store := nodeimage.StoreFolder(s.to.Name)
	spec := s.donor()
	if !slices.Contains(dirs, store) {
		spec.OnlyFolders = dirs
	}
	parts, err := nodeimages.OpenParts(ctx, env, spec, dirs, step)
	if err != nil {
		return nil, err
	}

	// The image may have a cached download instead of the corrected build.
	if err := s.to.CheckKubelet(cluster.KubeletOf(s.installed), nodeimages.ReleasesOf(parts.Manifest)); err != nil {
		parts.Close()
		return nil, &cluster.InputError{Err: err}
	}

	// An image from an earlier release has to bring its preloaded images.
	if s.needsInstall() && !parts.Manifest.AdoptsImages && !slices.Contains(dirs, store) {
		if err := parts.Add(ctx, store); err != nil {
			parts.Close()
			return nil, err
		}
	}
	return parts, nil
}

// installRuntime copies the software that the nodes lack into them. Running workloads are not affected.
func installRuntime(ctx context.Context, env *cluster.Env, swaps []*swap, from donors, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, cluster.ChangeTimeoutError(limit))
	defer cancel()

	groups := map[string][]*swap{}
	for _, s := range xslices.Filter(swaps, (*swap).needsDonor) {
		if from[donorOf(s)] == nil {
			return fmt.Errorf("another command has changed node %s; run the swap again", s.node.Name)
		}
		groups[donorOf(s)] = append(groups[donorOf(s)], s)
	}
	for donor, group := range groups {
		if err := installFrom(ctx, env, from[donor], group); err != nil {
			return fmt.Errorf("%w; running workloads were not affected", err)
		}
	}

	err := xslices.Parallel(ctx, swaps, func(ctx context.Context, s *swap) error {
		return steps.InOrder(ctx, s.prepareNode, s.shareStock)
	})
	if err != nil {
		return fmt.Errorf("%w; running workloads were not affected", err)
	}
	return nil
}

// installFrom copies software into nodes that all need the same.
func installFrom(ctx context.Context, env *cluster.Env, donor *nodeimages.Parts, swaps []*swap) error {
	first := swaps[0]
	replaced := first.replacedDirs()

	if len(replaced) > 0 {
		nodes := xslices.Map(swaps, func(s *swap) cluster.Node { return s.node })
		if err := imageparts.Unpack(ctx, env, strings.Join(first.replaced, ", "), donor.Only(replaced...), nodes...); err != nil {
			return err
		}
	}
	for _, s := range swaps {
		s.binaries = donor.Only(replaced...)
		s.learnVersions(nodeimages.VersionsOf(donor.Manifest))
	}
	if !first.needsInstall() {
		return nil
	}

	var to []imageparts.Target
	for _, s := range swaps {
		s.installed = withRuntime(s.installed, donor.Manifest, s.to.Runtime)
		to = append(to, imageparts.Target{Node: s.node, Volumes: s.to.Volumes, Installed: s.installed})
	}
	added := donor.Only(first.target.catalog.FoldersOf(first.to.Name)...)
	return imageparts.Install(ctx, env, first.to.Name, added, to...)
}

// prepareNode makes the node boot with the agent that configures its runtime, also if the swap is rolled back. It
// then tries the old runtime.
func (s *swap) prepareNode(ctx context.Context) error {
	if !s.isDue() {
		return nil
	}
	if err := agentclient.Do(ctx, s.node, agentapi.StepTakeOver); err != nil {
		return err
	}
	problem, err := agentclient.TryPod(ctx, s.node, agentapi.TryPod{})
	s.startsPods = problem == ""
	return err
}

// shareStock gives a runtime that came without preloaded images those of the node.
func (s *swap) shareStock(ctx context.Context) error {
	isInImage := slices.Contains(s.image.Runtimes, s.to.Name)
	if isInImage || !s.changesRuntime() || s.to.Store.AdoptCommand == nil {
		return nil
	}

	store := runtimestore.Store{Node: s.node, Runtime: s.from.Runtime}
	if err := store.ShareStock(ctx, s.to.Runtime, s.target.catalog); err != nil {
		return fmt.Errorf("sharing the preloaded images of %s with %s: %w", s.node.Name, s.to.Name, err)
	}
	return nil
}

// isIn returns a function that reports whether a component is stored in one of the directories.
func (s *swap) isIn(dirs []string) func(name string) bool {
	return func(name string) bool {
		comp := s.target.catalog.Component(name)
		return comp != nil && slices.Contains(dirs, nodeimage.ProgramFolder(comp.Layer))
	}
}

// withRuntime returns a node's manifest as it will be after installing runtime from another image.
func withRuntime(installed, from nodespec.Manifest, runtime cri.Runtime) nodespec.Manifest {
	has := nodeimages.VersionsOf(installed).Products()
	added := slices.DeleteFunc(slices.Clone(runtime.Products), func(product string) bool { return slices.Contains(has, product) })
	installed.ChosenVersions = withChosen(installed, from, added)

	installed.Runtimes = append(slices.Clone(installed.Runtimes), runtime.Name)
	installed.Components = slices.Clone(installed.Components)
	for _, c := range from.Components {
		if !slices.ContainsFunc(installed.Components, func(own nodespec.ComponentRecord) bool { return own.Name == c.Name }) {
			installed.Components = append(installed.Components, c)
		}
	}
	return installed
}

// withChosen returns a node's chosen versions after it has received some products from another image.
func withChosen(installed, from nodespec.Manifest, products []string) cri.Versions {
	kept := slices.DeleteFunc(cri.Products(), func(product string) bool { return slices.Contains(products, product) })
	return cri.Versions(installed.ChosenVersions).Only(kept...).With(cri.Versions(from.ChosenVersions).Only(products...))
}

// switchVersions makes the node use the binaries that installFrom has copied.
func (s *swap) switchVersions(ctx context.Context) error {
	now := imageparts.With(s.installed, s.binaries.Manifest, s.isIn(s.replacedDirs()))
	now.ChosenVersions = withChosen(s.installed, s.binaries.Manifest, s.replaced)
	return agentclient.Do(ctx, s.node, agentapi.StepInstall.With(agentapi.Install{
		Transaction: agentapi.SwapTransaction,
		Layers:      imageparts.Dirs(s.binaries),
		Edits:       []agentapi.Edit{agentapi.Write(nodespec.ManifestFile, encode.JSON(now), 0o644)},
	}))
}

func (s *swap) keepVersions(ctx context.Context) error {
	return agentclient.Do(ctx, s.node, agentapi.StepCommit.With(agentapi.SwapTransaction))
}
