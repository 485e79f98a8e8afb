package build

import (
	"context"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// CRIImages are stand-ins for the container images that cri-tools' specs pull.
type CRIImages struct {
	*Archive
	// Placed are what Archive holds.
	Placed []CRIImage
	// Registries are the hosts that specs ask for them ("gcr.io").
	Registries []string
}

// CRIImage is one of them.
type CRIImage struct {
	Ref     string // the name that specs have for it
	StandIn string // how it differs from upstream's
	Digest  string // of its manifest, "sha256:..."
}

// MakeCRIImages makes the container images of cri-tools' specs, from the cache where
// it can. They are the same for every version of Kubernetes. It returns the errors of
// Resolve and Build.
func MakeCRIImages(ctx context.Context, opts Options) (*CRIImages, error) {
	return withFallback(nodeimage.Spec{}, opts, func(spec nodeimage.Spec, opts Options) (*CRIImages, error) { return makeCRIImages(ctx, spec, opts) })
}

func makeCRIImages(ctx context.Context, spec nodeimage.Spec, opts Options) (*CRIImages, error) {
	x, err := nodeimage.Begin(ctx, spec, opts.env)
	if err != nil {
		return nil, err
	}
	x.Pick(x.C.CRI.Images...)
	r, err := x.ContainersOnly()
	if err != nil {
		return nil, err
	}
	s := wholeSet(r)
	out := &CRIImages{Registries: x.C.CRI.Registries}
	if out.Archive, err = s.build(ctx, opts); err != nil {
		return nil, err
	}
	for i, made := range out.Images() { // in the order of the recipe
		out.Placed = append(out.Placed, CRIImage{Ref: made.Ref, StandIn: s.recipe.Images[i].StandIn, Digest: made.Digest})
	}
	return out, nil
}
