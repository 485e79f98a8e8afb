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
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// target is the parsed form of Options.Runtime and Options.OCIRuntime, with the versions as the user wrote them.
type target struct {
	cri.Choice
	setsOCI bool // otherwise each node keeps its own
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
	t.setsOCI = o.OCIRuntime != ""
	if t.setsOCI {
		t.products = slices.Concat(t.Products, t.OCI.Products())
	}

	if t.catalog, err = nodeimage.LoadCatalog(); err != nil {
		return t, err
	}
	t.full, err = t.catalog.KnownRuntimes().Resolve(t.Versions)
	return t, err
}

// choice is a node's runtimes before or after the swap, with all full versions that are known.
type choice struct {
	cri.Choice
	// shown has the versions that messages name.
	shown cri.Versions
	// isOCIChosen is as in nodespec.Node.
	isOCIChosen bool
	// reportedOCI is the default OCI runtime according to the running runtime, or "". The user's files may set it.
	reportedOCI string
}

func (c choice) String() string {
	software := c.software()
	software.OCIRuntime = actualOCI(c.OCI.Name, c.reportedOCI)
	return describe(software)
}

// actualOCI returns the OCI runtime that a node uses. A sandbox is never the default, so it is not reported.
func actualOCI(configured, reported string) string {
	oci, _ := cri.GetOCI(configured) // the node has booted with it
	if oci.Sandbox != nil || reported == "" {
		return ociName(configured)
	}
	return reported
}

func describe(s change.Software) string { return runtimeText(s) + " with " + ociText(s) }

func runtimeText(s change.Software) string { return cri.Text(s.Runtime, s.Versions) }

func ociText(s change.Software) string { return cri.Text(ociName(s.OCIRuntime), s.Versions) }

func (c choice) runtimeText() string { return runtimeText(c.software()) }

func (c choice) software() change.Software {
	return change.Software{Runtime: c.Name, OCIRuntime: c.OCI.Name, IsOCIChosen: c.isOCIChosen, Versions: c.shown}
}

// ociName returns the name of an OCI runtime, resolving "" to the default.
func ociName(name string) string { return cmp.Or(name, cri.Runc) }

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
	s.from.isOCIChosen = nodeConf.IsOCIChosen
	s.to.isOCIChosen = nodeConf.IsOCIChosen || s.target.setsOCI

	// A broken runtime can still be swapped, and a node from an earlier release has no answer.
	reply, _ := agentclient.Try(ctx, s.node, agentapi.StepDefaultOCI.With(current.Name))
	s.from.reportedOCI = reply.DefaultOCI
	if !s.isDue() {
		s.to.reportedOCI = s.from.reportedOCI
	}
	return nil
}

// setChoices compares the node's software with the target.
func (s *swap) setChoices(current cri.Choice) {
	s.replaced = s.productsToReplace()
	chosenBefore := cri.Versions(s.installed.ChosenVersions)
	s.from = choice{Choice: current, shown: chosenBefore.With(current.Versions.Only(s.replaced...))}

	kept := slices.DeleteFunc(cri.Products(), func(product string) bool { return slices.Contains(s.replaced, product) })
	replacements := s.target.full.Only(s.replaced...)
	s.to = choice{Choice: s.target.Choice, shown: chosenBefore.Only(kept...).With(replacements)}
	s.to.Versions = current.Versions.Only(kept...).With(replacements)
	if !s.target.setsOCI {
		s.to.OCI = current.OCI
	}
}

// learnVersions completes the target with the donor's versions, because a default depends on its source.
func (s *swap) learnVersions(donor cri.Versions) {
	given := donor.Only(s.replaced...)
	s.to.Versions = donor.With(s.to.Versions).With(given)
	s.to.shown = s.to.shown.With(given)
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
	isOverridden := s.target.setsOCI && actualOCI(s.from.OCI.Name, s.from.reportedOCI) != s.to.OCI.Name
	return s.changesRuntime() || s.from.OCI.Name != s.to.OCI.Name || s.changesVersions() || isOverridden
}

func (s *swap) changesVersions() bool { return len(s.replaced) > 0 }
