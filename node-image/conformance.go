package nodeimage

import (
	"fmt"
	"strings"

	"golang.org/x/mod/semver"
)

// ConformanceImage is a container image that Kubernetes' conformance tests use.
type ConformanceImage struct {
	Ref string
	// StandIn describes how the image differs from the upstream image when it is built from source.
	StandIn string
	// Pulled is set if a test pulls the image even when the node already has it.
	Pulled bool
}

// ConformanceImages lists the images used by the conformance tests of a Kubernetes version ("" for
// the default). On failure it returns an *UnknownVersionError or a *SpecError.
func ConformanceImages(kubernetes string) ([]ConformanceImage, error) {
	c, err := LoadCatalog()
	if err != nil {
		return nil, err
	}
	k, err := c.Find(kubernetes)
	if err != nil {
		return nil, err
	}
	return c.ConformanceImages(k)
}

// ConformanceImages returns the images that the conformance tests of version k use.
func (c *Catalog) ConformanceImages(k KubernetesVersion) ([]ConformanceImage, error) {
	if err := c.HasConformance(k); err != nil {
		return nil, err
	}
	return c.testImages(k, func(img ContainerImage) bool { return img.Conformance != "" }), nil
}

// OtherTestImages returns those images of version k's other specs that kluster can build.
func (c *Catalog) OtherTestImages(k KubernetesVersion) []ConformanceImage {
	return c.testImages(k, func(img ContainerImage) bool { return img.OtherSpecs })
}

func (c *Catalog) testImages(k KubernetesVersion, wanted func(ContainerImage) bool) []ConformanceImage {
	x := Resolver{C: c, K: k}
	var out []ConformanceImage
	for _, img := range c.Images {
		if wanted(img) && c.Uses(k, img) {
			out = append(out, ConformanceImage{Ref: x.Expand(img.Ref, "", k.Version), StandIn: img.StandIn, Pulled: img.pulledBy(k.Version)})
		}
	}
	return out
}

// pulledBy reports whether a conformance test of the given Kubernetes version pulls the image.
func (img *ContainerImage) pulledBy(version string) bool {
	return img.Pulled || img.PulledSince != "" && semver.Compare(version, img.PulledSince) >= 0
}

// Uses reports whether Kubernetes version k uses img: that is, whether k has a version for every
// placeholder in img.Ref, such as {etcd}.
func (c *Catalog) Uses(k KubernetesVersion, img ContainerImage) bool {
	for _, m := range versionOf.FindAllString(img.Ref, -1) {
		if name := m[1 : len(m)-1]; c.VersionOf(name, k) == "" {
			return false
		}
	}
	return true
}

// HasConformance returns nil if kluster supports the conformance test images of version k.
func (c *Catalog) HasConformance(k KubernetesVersion) error {
	if k.Conformance {
		return nil
	}
	var known []string
	for _, other := range c.Kubernetes {
		if other.Conformance {
			known = append(known, other.Version)
		}
	}
	return &SpecError{"conformance", fmt.Sprintf("no conformance images for Kubernetes %s yet; supported versions: %s", k.Version, strings.Join(known, ", "))}
}
