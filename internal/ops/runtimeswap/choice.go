package runtimeswap

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/cri"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// target is the parsed form of Options.Runtime and Options.OCIRuntime.
type target struct {
	runtime cri.Runtime
	oci     string // "" keeps each node's
	// products lists the software whose version the swap sets. wanted has the versions as the user
	// wrote them, and full their complete forms. The other products get their defaults.
	products     []string
	wanted, full cri.Versions
	catalog      *nodeimage.Catalog
}

func (o Options) target() (t target, err error) {
	if _, err := cri.Get(cri.NameOf(o.Runtime)); err != nil { // its error also lists dockershim, which a swap cannot use
		return t, fmt.Errorf("unknown container runtime %q (known: %s)", o.Runtime, strings.Join(cri.Names(), ", "))
	}
	if t.runtime, t.wanted, err = cri.Parse(o.Runtime); err != nil {
		return t, err
	}
	t.products = t.runtime.Products

	if o.OCIRuntime != "" {
		oci, versions, err := cri.ParseOCI(o.OCIRuntime)
		if err != nil {
			return t, err
		}
		t.oci, t.wanted, t.products = oci.Name, t.wanted.With(versions), slices.Concat(t.products, oci.Products())
	}

	if t.catalog, err = nodeimage.LoadCatalog(); err != nil {
		return t, err
	}
	t.full, err = t.catalog.KnownRuntimes().Resolve(t.wanted)
	return t, err
}

// choice is a combination of container runtime and OCI runtime.
type choice struct {
	runtime cri.Runtime // at versions
	oci     string      // as in the node's configuration, where "" means the default
	// versions has the full versions that are known, and shown those that messages name.
	versions, shown cri.Versions
}

func (c choice) String() string { return describe(c.software()) }

func describe(s change.Software) string { return runtimeText(s) + " with " + ociText(s) }

func runtimeText(s change.Software) string { return cri.Text(s.Runtime, s.Versions) }

func ociText(s change.Software) string { return cri.Text(ociName(s.OCIRuntime), s.Versions) }

func (c choice) runtimeText() string { return runtimeText(c.software()) }

func (c choice) software() change.Software {
	return change.Software{Runtime: c.runtime.Name, OCIRuntime: c.oci, Versions: c.shown}
}

func (c choice) allowsTun() bool { return c.versions.AllowsTun(ociName(c.oci)) }

// ociName returns the name of an OCI runtime, resolving "" to the default.
func ociName(name string) string { return cmp.Or(name, cri.Runc) }

// choose determines the node's current and target runtimes.
func (s *swap) choose(ctx context.Context) error {
	nodeConf, err := cluster.NodeConf(ctx, s.node.Provider, s.node.Machine)
	if err != nil {
		return err
	}
	current, err := cri.Get(nodeConf.Runtime)
	if err != nil {
		return err
	}
	if s.image, err = nodeimages.ManifestOf(provider.Image{Labels: s.node.Machine.Labels}); err != nil {
		return &cluster.InputError{Err: fmt.Errorf("image %q: %w", s.node.Machine.Image, err)}
	}
	if s.holds, err = imageparts.Manifest(ctx, s.node.Env, s.node.Machine); err != nil {
		return err
	}

	s.pause, s.classes = nodeConf.PauseImage, nodeimages.OCIOf(s.holds)
	s.setChoices(current, nodeConf.OCIRuntime)
	return nil
}

// setChoices compares the node's software with the target.
func (s *swap) setChoices(current cri.Runtime, oci string) {
	s.replaced = s.productsToReplace()
	has, chosen := nodeimages.VersionsOf(s.holds), cri.Versions(s.holds.ChosenVersions)
	s.from = choice{runtime: current.At(has), oci: oci, versions: has, shown: chosen.With(has.Only(s.replaced...))}

	kept := slices.DeleteFunc(cri.Products(), func(product string) bool { return slices.Contains(s.replaced, product) })
	given := s.target.full.Only(s.replaced...)
	versions := has.Only(kept...).With(given)
	s.to = choice{
		runtime: s.target.runtime.At(versions), oci: cmp.Or(s.target.oci, oci),
		versions: versions, shown: chosen.Only(kept...).With(given),
	}
}

// learnVersions completes the target with the donor's versions, because a default depends on its source.
func (s *swap) learnVersions(donor cri.Versions) {
	given := donor.Only(s.replaced...)
	s.to.versions = donor.With(s.to.versions).With(given)
	s.to.runtime, s.to.shown = s.target.runtime.At(s.to.versions), s.to.shown.With(given)
}

// productsToReplace returns the products whose binaries the swap replaces. Those of a container runtime are
// replaced together, because they share image layers.
func (s *swap) productsToReplace() []string {
	replaced := nodeimages.Differing(s.holds, s.target.wanted, s.target.products...)
	own := s.target.runtime.Products
	if slices.ContainsFunc(replaced, func(product string) bool { return slices.Contains(own, product) }) {
		replaced = append(replaced, own...)
	}
	slices.Sort(replaced)
	return slices.Compact(replaced)
}

func (s *swap) isDue() bool {
	return s.changesRuntime() || ociName(s.from.oci) != ociName(s.to.oci) || s.changesVersions()
}

func (s *swap) changesVersions() bool { return len(s.replaced) > 0 }
