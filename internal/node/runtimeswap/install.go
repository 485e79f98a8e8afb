package runtimeswap

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodeparts"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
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
	return s.isDue() && !slices.Contains(s.holds.Runtimes, s.to.runtime.Name)
}

func (s *swap) needsDonor() bool { return s.needsInstall() || s.changesVersions() }

// needsAgent reports whether the node's agent is from a release that knows only the default versions.
func (s *swap) needsAgent() bool { return s.changesVersions() && !s.holds.ConfiguresVersions }

// donor describes the node image to copy software from. It has the node's current Kubernetes version.
func (s *swap) donor() nodeimages.Options {
	spec := nodeimages.Options{Kubernetes: s.holds.Kubernetes}
	if len(s.replaced)+len(s.holds.ChosenVersions) == 0 {
		spec.Runtimes = append(slices.Clone(s.image.Runtimes), s.to.runtime.Name)
		return spec
	}
	wanted := s.target.wanted.Only(s.replaced...)
	spec.Runtimes, spec.Extra = []string{cri.Text(s.to.runtime.Name, wanted)}, []string{cri.Text(cri.Runc, wanted)}
	return spec
}

// addedDirs returns the directories of the donor that hold a runtime which the node lacks.
func (s *swap) addedDirs() []string {
	if !s.needsInstall() {
		return nil
	}
	return s.target.catalog.FoldersOf(s.to.runtime.Name)
}

func (s *swap) replacedDirs() []string { return s.target.catalog.ProductFolders(s.replaced...) }

func (s *swap) agentDirs() []string {
	if !s.needsAgent() {
		return nil
	}
	return []string{nodeimage.ProgramFolder(nodeimage.NodeLayer)}
}

func (s *swap) donorDirs() []string {
	return xslices.Distinct(slices.Concat(s.addedDirs(), s.replacedDirs(), s.agentDirs()))
}

func donorOf(s *swap) string {
	return fmt.Sprint(s.donor(), s.addedDirs(), s.replacedDirs(), s.agentDirs())
}

// findDonors finds or builds the images to copy software from, for the nodes that need any.
func findDonors(ctx context.Context, env *cluster.Env, swaps []*swap) (donors, error) {
	found := donors{}
	for _, s := range swaps {
		if !s.needsDonor() || found[donorOf(s)] != nil {
			continue
		}
		step := env.Reporter.Step("Preparing the node image", 0)
		parts, err := nodeimages.OpenParts(ctx, env, s.donor(), s.donorDirs(), step)
		step.End(err)
		if err != nil {
			found.close()
			return nil, fmt.Errorf("getting %s for %s: %w; nothing was changed", s.to.runtimeText(), s.node.Machine.Name, err)
		}
		found[donorOf(s)] = parts
	}
	return found, nil
}

// installRuntime copies the software that the nodes lack into them. Running workloads are not affected.
func installRuntime(ctx context.Context, env *cluster.Env, swaps []*swap, from donors, limit time.Duration) error {
	ctx, cancel := context.WithTimeoutCause(ctx, limit, cluster.ChangeTimeoutError(limit))
	defer cancel()

	groups := map[string][]*swap{}
	for _, s := range xslices.Filter(swaps, (*swap).needsDonor) {
		if from[donorOf(s)] == nil {
			return fmt.Errorf("another command has changed node %s; run the swap again", s.node.Machine.Name)
		}
		groups[donorOf(s)] = append(groups[donorOf(s)], s)
	}
	for donor, group := range groups {
		if err := installFrom(ctx, env, from[donor], group); err != nil {
			return fmt.Errorf("%w; running workloads were not affected", err)
		}
	}
	return nil
}

// installFrom copies software into nodes that all need the same.
func installFrom(ctx context.Context, env *cluster.Env, donor *nodeimages.Parts, swaps []*swap) error {
	first := swaps[0]
	added, replaced, agent := first.addedDirs(), first.replacedDirs(), first.agentDirs()

	if len(replaced) > 0 {
		nodes := xslices.Map(swaps, func(s *swap) provider.Node { return s.node.Machine })
		parts := donor.Only(slices.Concat(replaced, agent)...)
		if err := nodeparts.Unpack(ctx, env, strings.Join(first.replaced, ", "), parts, nodes...); err != nil {
			return err
		}
	}
	for _, s := range swaps {
		s.binaries = donor.Only(replaced...)
		s.learnVersions(nodeimages.VersionsOf(donor.Manifest))
		if err := s.replaceAgent(ctx, donor.Only(agent...)); err != nil {
			return err
		}
	}
	if len(added) == 0 {
		return nil
	}

	var to []nodeparts.Target
	for _, s := range swaps {
		s.holds = withRuntime(s.holds, donor.Manifest, s.to.runtime)
		to = append(to, nodeparts.Target{Node: s.node.Machine, Volumes: s.to.runtime.Volumes, Holds: s.holds})
	}
	return nodeparts.Install(ctx, env, first.to.runtime.Name, donor.Only(added...), to...)
}

// replaceAgent gives the node an agent that configures other versions, also when the node boots. It stays
// if the swap is rolled back.
func (s *swap) replaceAgent(ctx context.Context, agent *nodeimages.Parts) error {
	if !s.needsAgent() {
		return nil
	}
	if err := nodeparts.Replace(ctx, s.node.Env, s.node.Machine, agent); err != nil {
		return err
	}
	s.holds = nodeparts.With(s.holds, agent.Manifest, s.isIn(s.agentDirs()))
	s.holds.ConfiguresVersions = true
	return nodeparts.Keep(ctx, s.node.Env, s.node.Machine, s.holds)
}

// isIn returns a function that reports whether a component is stored in one of the directories.
func (s *swap) isIn(dirs []string) func(name string) bool {
	return func(name string) bool {
		comp := s.target.catalog.Component(name)
		return comp != nil && slices.Contains(dirs, nodeimage.ProgramFolder(comp.Layer))
	}
}

// withRuntime returns a node's manifest as it will be after installing runtime from another image.
func withRuntime(holds, from nodespec.Manifest, runtime cri.Runtime) nodespec.Manifest {
	has := nodeimages.VersionsOf(holds).Products()
	added := slices.DeleteFunc(slices.Clone(runtime.Products), func(product string) bool { return slices.Contains(has, product) })
	holds.ChosenVersions = withChosen(holds, from, added)

	holds.Runtimes = append(slices.Clone(holds.Runtimes), runtime.Name)
	holds.Components = slices.Clone(holds.Components)
	for _, c := range from.Components {
		if !slices.ContainsFunc(holds.Components, func(own nodespec.ComponentRecord) bool { return own.Name == c.Name }) {
			holds.Components = append(holds.Components, c)
		}
	}
	return holds
}

// withChosen returns a node's chosen versions after it has received some products from another image.
func withChosen(holds, from nodespec.Manifest, products []string) cri.Versions {
	kept := slices.DeleteFunc(cri.Products(), func(product string) bool { return slices.Contains(products, product) })
	return cri.Versions(holds.ChosenVersions).Only(kept...).With(cri.Versions(from.ChosenVersions).Only(products...))
}

// switchVersions makes the node use the binaries that installFrom has copied.
func (s *swap) switchVersions(ctx context.Context) error {
	now := nodeparts.With(s.holds, s.binaries.Manifest, s.isIn(s.replacedDirs()))
	now.ChosenVersions = withChosen(s.holds, s.binaries.Manifest, s.replaced)
	return nodeparts.Switch(ctx, s.node.Env, s.node.Machine, s.binaries, s.holds, now)
}

func (s *swap) keepVersions(ctx context.Context) error {
	return nodeparts.Commit(ctx, s.node.Env, s.node.Machine)
}
