package runtimeswap

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// target is the parsed form of Options.Runtime and Options.OCIRuntime, with the versions as the user wrote them.
type target struct {
	cri.Choice
	// products lists the software whose version the swap sets. full has the complete forms of the user's
	// versions. The other products get their defaults.
	products []string
	full     cri.Versions
	catalog  *nodeimage.Catalog
}

func (o Options) target() (t target, err error) {
	if !slices.Contains(cri.Known(), cri.NameOf(cmp.Or(o.Runtime, cri.Default))) { // Parse would also list dockershim, which a swap cannot use
		return t, fmt.Errorf("unknown container runtime %q (known: %s)", o.Runtime, strings.Join(cri.Names(), ", "))
	}
	if t.Choice, err = cri.Parse(o.Runtime, o.OCIRuntime); err != nil {
		return t, err
	}
	t.products = t.Products
	if t.IsOCIChosen { // otherwise each node keeps its own
		t.products = slices.Concat(t.Products, t.OCI.Products())
	}

	if t.catalog, err = nodeimage.LoadCatalog(); err != nil {
		return t, err
	}
	t.full, err = t.catalog.KnownRuntimes().Resolve(t.Versions)
	return t, err
}

// choose determines the node's current and target runtimes.
func (s *swap) choose(ctx context.Context) error {
	nodeConf, err := s.node.Config(ctx)
	if err != nil {
		return err
	}
	if s.image, err = nodeimages.ManifestOf(provider.Image{Labels: s.node.Labels}); err != nil {
		return &cluster.InputError{Err: fmt.Errorf("image %q: %w", s.node.Image, err)}
	}
	if s.installed, err = imageparts.Manifest(ctx, s.node); err != nil {
		return err
	}
	current, err := cri.Choose(nodeConf.Runtime, nodeConf.OCIRuntime, nodeimages.VersionsOf(s.installed))
	if err != nil {
		return err
	}

	s.pause, s.classes = nodeConf.PauseImage, nodeimages.OCIOf(s.installed)
	s.setChoices(current)
	s.from.IsOCIChosen = nodeConf.IsOCIChosen
	s.to.IsOCIChosen = nodeConf.IsOCIChosen || s.target.IsOCIChosen

	// A broken runtime can still be swapped, and a node from an earlier release has no answer.
	reply, _ := agentclient.Try(ctx, s.node, agentapi.StepDefaultOCI.With(current.Name))
	s.from.ReportedOCI = reply.DefaultOCI
	if !s.isDue() {
		s.to.ReportedOCI = s.from.ReportedOCI
	}
	return nil
}

// setChoices compares the node's software with the target.
func (s *swap) setChoices(current cri.Choice) {
	s.replaced = s.productsToReplace()
	chosenBefore := cri.Versions(s.installed.ChosenVersions)
	s.from = current
	s.from.Shown = chosenBefore.With(current.Versions.Only(s.replaced...))

	kept := slices.DeleteFunc(cri.Products(), func(product string) bool { return slices.Contains(s.replaced, product) })
	replacements := s.target.full.Only(s.replaced...)
	s.to = s.target.Choice
	s.to.Shown = chosenBefore.Only(kept...).With(replacements)
	s.to.Versions = current.Versions.Only(kept...).With(replacements)
	if !s.target.IsOCIChosen {
		s.to.OCI = current.OCI
	}
}

// learnVersions completes the target with the donor's versions, because a default depends on its source.
func (s *swap) learnVersions(donor cri.Versions) {
	given := donor.Only(s.replaced...)
	s.to.Versions = donor.With(s.to.Versions).With(given)
	s.to.Shown = s.to.Shown.With(given)
}

// productsToReplace returns the products whose binaries the swap replaces. Those of a container runtime are
// replaced together, because they share image layers.
func (s *swap) productsToReplace() []string {
	replaced := nodeimages.Differing(s.installed, s.target.Versions, s.target.products...)
	// The node may hold an earlier default, from before its kubelet was upgraded.
	if s.target.CheckKubelet(cluster.KubeletOf(s.installed), nodeimages.ReleasesOf(s.installed)) != nil {
		replaced = append(replaced, s.target.Name)
	}

	own := s.target.Products
	if slices.ContainsFunc(replaced, func(product string) bool { return slices.Contains(own, product) }) {
		replaced = append(replaced, own...)
	}
	slices.Sort(replaced)
	return slices.Compact(replaced)
}

func (s *swap) isDue() bool {
	isOverridden := s.target.IsOCIChosen && s.from.ActualOCI() != s.to.OCI.Name
	return s.changesRuntime() || s.from.OCI.Name != s.to.OCI.Name || s.changesVersions() || isOverridden
}

func (s *swap) changesVersions() bool { return len(s.replaced) > 0 }
