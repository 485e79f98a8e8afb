package nodeimages

import (
	"slices"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// productBinaries names the component that has each product's version.
var productBinaries = map[string]string{
	cri.Containerd: "containerd", cri.CRIO: "crio", cri.CRIDockerd: "cri-dockerd", cri.Docker: "dockerd",
	cri.Runc: "runc", cri.Crun: "crun",
}

// VersionsOf returns the full versions of the runtimes' products in an image or a node.
func VersionsOf(m nodespec.Manifest) cri.Versions { return versionsIn(m.Components) }

// ReleasesOf is like VersionsOf, but leaves out the builds that kluster or the user has changed.
func ReleasesOf(m nodespec.Manifest) cri.Versions {
	isChanged := func(c nodespec.ComponentRecord) bool { return c.Differs != "" || isCustom(c) }
	return versionsIn(slices.DeleteFunc(slices.Clone(m.Components), isChanged))
}

func versionsIn(components []nodespec.ComponentRecord) cri.Versions {
	versions := cri.Versions{}
	for product, binary := range productBinaries {
		i := slices.IndexFunc(components, func(c nodespec.ComponentRecord) bool { return c.Name == binary })
		if i >= 0 {
			versions[product] = cri.FindVersion(components[i].Version)
		}
	}
	return versions
}

// Differing returns the products of which an image or a node lacks the wanted version. If no version of a
// product is wanted, the default of any kluster release will do.
func Differing(m nodespec.Manifest, wanted cri.Versions, products ...string) []string {
	has := VersionsOf(m)
	return slices.DeleteFunc(slices.Clone(products), func(product string) bool {
		if wanted[product] == "" {
			return m.ChosenVersions[product] == ""
		}
		return cri.Matches(wanted[product], has[product])
	})
}

// SpecOf describes an image with the same Kubernetes version and runtimes as another.
func SpecOf(m nodespec.Manifest) Options {
	spec := Options{Kubernetes: m.Kubernetes, Arch: m.Arch, Extra: ExtraOf(m)}
	for _, name := range m.Runtimes {
		spec.Runtimes = append(spec.Runtimes, cri.Text(name, m.ChosenVersions))
	}
	spec.Extra = append(spec.Extra, cri.Versions(m.ChosenVersions).OCITexts()...)
	return spec
}
