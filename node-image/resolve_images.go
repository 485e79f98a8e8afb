package nodeimage

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// ciRegistry holds the control plane images of Kubernetes' CI builds.
const ciRegistry = "gcr.io/k8s-staging-ci-images"

// imageTag converts a version to an image tag in the same way as kubeadm.
func imageTag(version string) string { return strings.ReplaceAll(version, "+", "_") }

// PickPreloaded selects the container images to preload into the node image.
func (x *Resolver) PickPreloaded() {
	for _, img := range x.C.Images {
		if img.OnDemand || img.OtherSpecs {
			continue
		}
		img.Pinned = x.inEveryNode(img)
		if img.Pinned || (x.Spec.Conformance && x.C.Uses(x.K, img)) {
			x.Pick(img)
		}
	}
}

// inEveryNode reports whether img is preloaded even if the node image is not for conformance tests.
func (x *Resolver) inEveryNode(img ContainerImage) bool {
	if img.Conformance == UsedBuilt {
		return x.pulledOrBuilt(img).Upstream == ""
	}
	return img.Conformance != UsedOnly
}

// Pick selects container images to include in the build.
func (x *Resolver) Pick(images ...ContainerImage) {
	for _, img := range images {
		x.Containers = append(x.Containers, x.pulledOrBuilt(img))
	}
}

// PickImages adds the images named by refs, and their base images, to the build. Every named image
// must pass the filter function. The error message uses kind, such as "add-on images", to describe
// the valid choices.
func (x *Resolver) PickImages(refs []string, kind string, among func(ContainerImage) bool) error {
	wanted := map[string]bool{}
	var known []string
	for _, img := range slices.Backward(x.C.Images) { // an image is listed after its base
		ref := x.Expand(img.Ref, "", x.K.Version)
		if among(img) {
			known = append(known, ref)
		}
		if wanted[ref] || (among(img) && slices.Contains(refs, ref)) {
			img = x.pulledOrBuilt(img)
			wanted[x.Expand(img.From, "", x.K.Version)] = true
			x.Containers = append(x.Containers, img)
		}
	}
	slices.Reverse(x.Containers)
	for _, ref := range refs {
		if !slices.Contains(known, ref) {
			return &SpecError{"image", fmt.Sprintf("%q is not one of the %s: %s", ref, kind, strings.Join(known, ", "))}
		}
	}
	return nil
}

// pulledOrBuilt decides whether img is pulled from upstream or built from source, and returns img
// configured accordingly.
func (x *Resolver) pulledOrBuilt(img ContainerImage) ContainerImage {
	ref := x.Expand(img.Ref, "", x.K.Version)
	if channel(x.K.Version) == ciChannel && strings.Contains(img.Ref, "{kubernetes}") {
		ref = path.Join(ciRegistry, path.Base(ref))
	}
	if img.PullOnly {
		return x.R.pulled(img, ref)
	}
	if !x.downloads() || img.Own || slices.Contains(x.Spec.Unavailable, ref) || x.isLocal(img) {
		return img
	}
	return x.R.pulled(img, ref)
}

// isLocal reports whether img has a user-supplied binary, or one that is compiled from the user's checkout. As in
// Kubernetes' own jobs, a checkout does not replace the test images.
func (x *Resolver) isLocal(img ContainerImage) bool {
	isTestImage := img.Conformance == UsedOnly || img.Conformance == UsedBuilt || img.OtherSpecs
	return slices.ContainsFunc(img.Files, func(f ImageFile) bool {
		comp := x.C.Component(f.Component)
		if comp == nil {
			return false
		}
		return x.Spec.Overrides[comp.Name] != "" || (!isTestImage && x.fromTree(x.C.Graph(comp.Graph)))
	})
}

// pulled returns img configured to be pulled from upstream instead of built from source.
func (r *Recipe) pulled(img ContainerImage, upstream string) ContainerImage {
	out := ContainerImage{Ref: img.Ref, Upstream: upstream, Pinned: img.Pinned, Mounted: img.Mounted, PullOnly: img.PullOnly}
	if sum := r.pins[upstream]; sum != "" {
		out.Digest = "sha256:" + sum
	}
	return out
}

// WithImages returns a copy of r with different image references. Each ref replaces the image with
// the same short name, such as "etcd", unless that image is built from source.
func (r *Recipe) WithImages(refs []string) *Recipe {
	out := *r
	out.Images = slices.Clone(r.Images)
	for i, img := range out.Images {
		at := slices.IndexFunc(refs, func(ref string) bool { return ShortName(ref) == ShortName(img.Ref) })
		if at >= 0 && img.Upstream != "" && !slices.Contains(refs, img.Ref) {
			img.Ref = refs[at]
			out.Images[i] = r.pulled(img, img.Ref)
		}
	}
	return &out
}

// Downloads lists the URLs that the build downloads and the images that it pulls.
func (r *Recipe) Downloads() []string {
	var all []string
	for _, p := range r.Programs {
		if p.Kind == KindRelease {
			all = append(all, p.URL)
		}
	}
	for _, img := range r.Images {
		if img.Upstream != "" {
			all = append(all, img.Upstream)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// images fills in the placeholders of container images.
func (x *Resolver) images() {
	for _, img := range x.Containers {
		img.Ref = x.Expand(img.Ref, "", x.K.Version)
		img.From = x.Expand(img.From, "", x.K.Version)
		img.Extract = slices.Clone(img.Extract)
		for i, e := range img.Extract {
			img.Extract[i].From, img.Extract[i].Path = x.Expand(e.From, "", ""), x.Expand(e.Path, "", "")
		}
		x.R.Images = append(x.R.Images, img)
	}
}

// ContainersOnly returns the inputs for building the selected images alone, without a node image.
func (x *Resolver) ContainersOnly() (*Recipe, error) {
	x.use(func(Component) bool { return false })
	if !x.downloads() {
		x.Compiled = x.C.Components // match a node image build, to reuse its cached binaries
	}
	return x.R, x.Pin()
}

// IsModified reports whether the image, when built from source, contains a binary that differs from
// upstream's.
func (c *Catalog) IsModified(ref string) bool {
	img := named(c.Images, ShortName(ref), func(img ContainerImage) string { return ShortName(img.Ref) })
	return img != nil && slices.ContainsFunc(img.Files, func(f ImageFile) bool {
		comp := c.Component(f.Component)
		return comp != nil && c.Graph(comp.Graph).Differs != ""
	})
}
