package build

import (
	"context"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// CRIImages holds substitutes for the container images that the cri-tools tests pull.
type CRIImages struct {
	*Archive
	// Placed describes each image in the archive, including the reference that the tests use.
	Placed []CRIImage
	// Registries are the hosts from which the tests pull the images ("gcr.io").
	Registries []string
}

// CRIImage describes one image of CRIImages.
type CRIImage struct {
	Ref     string // reference that the tests use
	StandIn string // how the image differs from upstream's
	Digest  string // manifest digest, "sha256:..."
}

// MakeCRIImages builds the container images for the cri-tools tests, using the cache if possible.
// The images are the same for every Kubernetes version. It returns the same errors as Resolve and
// Build.
func MakeCRIImages(ctx context.Context, opts Options) (*CRIImages, error) {
	return withFallback(nodeimage.Spec{}, opts, func(spec nodeimage.Spec, opts Options) (*CRIImages, error) {
		x, err := nodeimage.Begin(ctx, spec, opts.env)
		if err != nil {
			return nil, err
		}
		x.Pick(x.C.CRI.Images...)
		r, err := x.ContainersOnly()
		if err != nil {
			return nil, err
		}
		out := &CRIImages{Registries: x.C.CRI.Registries}
		if out.Archive, err = allImages(r).build(ctx, opts); err != nil {
			return nil, err
		}
		for i, built := range out.Images() { // same order as the recipe
			out.Placed = append(out.Placed, CRIImage{Ref: built.Ref, StandIn: r.Images[i].StandIn, Digest: built.Digest})
		}
		return out, nil
	})
}
