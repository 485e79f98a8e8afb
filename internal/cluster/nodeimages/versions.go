package nodeimages

import (
	"fmt"
	"slices"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// productBinaries names the component that has each product's version.
var productBinaries = map[string]string{
	cri.Containerd: "containerd", cri.CRIO: "crio", cri.CRIDockerd: "cri-dockerd", cri.Docker: "dockerd",
	cri.Runc: "runc", cri.Crun: "crun",
}

// VersionsOf returns the full versions of the runtimes' products in an image or a node.
func VersionsOf(m nodespec.Manifest) cri.Versions {
	versions := cri.Versions{}
	for product, binary := range productBinaries {
		i := slices.IndexFunc(m.Components, func(c nodespec.ComponentRecord) bool { return c.Name == binary })
		if i >= 0 {
			versions[product] = cri.FindVersion(m.Components[i].Version)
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

// SkewNote returns a note if a node's CRI-O does not have the minor version of its kubelet, or "".
func SkewNote(runtime string, installed cri.Versions, kubernetes string) string {
	has, want := semver.MajorMinor(installed[cri.CRIO]), semver.MajorMinor(kubernetes)
	if runtime != cri.CRIO || has == "" || has == want {
		return ""
	}
	return fmt.Sprintf("CRI-O %s runs with Kubernetes %s, but upstream supports only matching minor versions", has, want)
}
