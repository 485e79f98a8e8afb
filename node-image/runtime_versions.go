package nodeimage

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/spec/cri"
)

// RuntimeProduct is an entry of runtimes.yaml. Its name is also that of a release, and usually of a graph.
type RuntimeProduct struct {
	Name string `yaml:"name"`
	// FollowsKubernetes is true if a download should have the minor version of Kubernetes, unless that is the
	// default one.
	FollowsKubernetes bool `yaml:"followsKubernetes"`
	// Debian is set for a product without a graph. It is the version that a source build takes from Debian.
	Debian   string           `yaml:"debian"`
	Versions []RuntimeVersion `yaml:"versions"`
}

// RuntimeVersion is a known version of a product other than the default.
type RuntimeVersion struct {
	Version string `yaml:"version"`
	// Source is true if the version can be compiled.
	Source bool `yaml:"source"`
	// Module is the version's module path, if it differs from the default version's.
	Module string `yaml:"module"`
	// Stamp adds to the linker -X values of the default version.
	Stamp map[string]string `yaml:"stamp"`
}

// KnownRuntimes returns the known versions of each product. The first is the default of downloads.
func (c *Catalog) KnownRuntimes() cri.KnownVersions {
	known := cri.KnownVersions{}
	for _, product := range c.Runtimes {
		known[product.Name] = []string{c.DefaultVersion(product.Name, SourceRelease)}
		for _, v := range product.Versions {
			known[product.Name] = append(known[product.Name], v.Version)
		}
	}
	return known
}

// DefaultVersion returns the version of a product that a source gives for the default Kubernetes version.
func (c *Catalog) DefaultVersion(product, source string) string {
	if version := c.Release(product).Version; source != SourceModules && version != "" {
		return version
	}
	if debian := c.runtimeProduct(product).Debian; debian != "" {
		return debian
	}
	return c.Graph(product).Version
}

// IsCorrected reports whether a source build of a product's version differs from upstream's release.
func (c *Catalog) IsCorrected(product, version string) bool {
	g := c.Graph(product)
	return g != nil && g.Version == version && g.Differs != ""
}

// CompilableVersions returns the versions of a product that can be compiled, the default first.
func (c *Catalog) CompilableVersions(product string) []string {
	versions := []string{c.DefaultVersion(product, SourceModules)}
	for _, v := range c.runtimeProduct(product).Versions {
		if v.Source {
			versions = append(versions, v.Version)
		}
	}
	return versions
}

func (c *Catalog) runtimeProduct(name string) *RuntimeProduct {
	return named(c.Runtimes, name, func(p RuntimeProduct) string { return p.Name })
}

// AtVersion returns a copy of the catalog in which a product has another full version. kluster's own
// binaries stay in the default version's graph, because releases embed them.
func (c *Catalog) AtVersion(product, version string) *Catalog {
	other := *c
	other.Graphs, other.Components, other.Releases = slices.Clone(c.Graphs), slices.Clone(c.Components), slices.Clone(c.Releases)
	other.Release(product).Version = version

	base := c.Graph(product)
	if base == nil || version == base.Version {
		return &other
	}
	var row RuntimeVersion // empty for an unlisted version
	if listed := named(c.runtimeProduct(product).Versions, version, func(v RuntimeVersion) string { return v.Version }); listed != nil {
		row = *listed
	}
	move := strings.NewReplacer(base.Modules[0], cmp.Or(row.Module, base.Modules[0]))
	graph := Graph{
		Name: product + "-" + version, Product: product, Version: version, Modules: []string{move.Replace(base.Modules[0])},
		Incompatible: base.Incompatible, CGO: base.CGO, Static: base.Static, Tags: base.Tags, Estimate: base.Estimate,
		Stamp: map[string]string{},
	}
	for variable, value := range base.Stamp {
		graph.Stamp[move.Replace(variable)] = value
	}
	maps.Copy(graph.Stamp, row.Stamp)
	other.Graphs = append(other.Graphs, graph)

	other.Components = append(other.Components, c.extraComponents(product, version)...)
	for i, comp := range other.Components {
		if comp.Graph == product && comp.Own == "" {
			other.Components[i].Graph, other.Components[i].Package = graph.Name, move.Replace(comp.Package)
		}
	}
	return &other
}

// extraComponents returns the binaries that only some versions of a product have. They are next to its main
// binary: in the source, in the release and in the node.
func (c *Catalog) extraComponents(product, version string) []Component {
	var extra []Component
	for _, name := range (cri.Versions{product: version}).ExtraBinaries(product) {
		comp := *c.Component(product)
		comp.Name = name
		comp.Package = path.Join(path.Dir(comp.Package), name)
		comp.Target = path.Join(path.Dir(comp.Target), name)
		extra = append(extra, comp)
	}
	return extra
}

// chooseRuntimes replaces the spec's runtimes with their bare names, in a fixed order, and gives the
// catalog the versions that the spec chose. It returns those that are not the defaults.
func (x *Resolver) chooseRuntimes() (cri.Versions, error) {
	names, wanted, err := cri.ParseAll(x.Spec.Runtimes, x.Spec.Extra)
	if err != nil {
		return nil, err
	}
	x.Spec.Runtimes = names
	full, err := x.C.KnownRuntimes().Resolve(wanted)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		runtime, _ := cri.Get(name) // ParseAll has accepted it
		// The versions are checked for each node, because a worker can run an older kubelet than its image has.
		if err := runtime.CheckKubelet(x.K.Version, nil); err != nil {
			return nil, err
		}
	}

	var chosen cri.Versions
	for _, product := range x.C.Runtimes {
		version := x.defaultVersion(product)
		if want := wanted[product.Name]; want != "" && !cri.Matches(want, version) {
			version = full[product.Name]
			chosen = chosen.With(cri.Versions{product.Name: version})
		}
		if version != x.C.DefaultVersion(product.Name, x.Spec.Source) {
			x.C = x.C.AtVersion(product.Name, version)
		}
	}
	return chosen, nil
}

// defaultVersion returns the version of a product for a spec that does not choose one.
func (x *Resolver) defaultVersion(product RuntimeProduct) string {
	minor := semver.MajorMinor(x.K.Version)
	if product.FollowsKubernetes && x.downloads() && !cri.Matches(minor, x.C.Kubernetes[0].Version) {
		for _, v := range product.Versions {
			url := x.Expand(x.C.Release(product.Name).URL, "", v.Version)
			if cri.Matches(minor, v.Version) && !slices.Contains(x.Spec.Unavailable, url) {
				return v.Version
			}
		}
	}
	return x.C.DefaultVersion(product.Name, x.Spec.Source)
}

// checkCompilable returns an error if a source build cannot provide a version of a product. An empty product
// stands for a default version.
func (x *Resolver) checkCompilable(product, version string) error {
	if product == "" || slices.Contains(x.C.CompilableVersions(product), version) {
		return nil
	}

	url := x.Expand(x.C.Release(product).URL, "", version)
	if x.downloads() && !slices.Contains(x.Spec.Unavailable, url) {
		return &SpecError{"runtime", fmt.Sprintf(
			"cannot verify %s %s, because upstream publishes no checksum: add the sha256 of %s to the file in KLUSTER_PINS",
			product, version, url)}
	}
	return &SpecError{"runtime", fmt.Sprintf("%s %s can be downloaded but not compiled; these versions can be compiled: %s",
		product, version, strings.Join(x.C.CompilableVersions(product), ", "))}
}
