package nodeimage

import (
	"fmt"
	"slices"
	"strings"
)

// UserImage is one of the user's container images, to be preloaded for every container runtime.
type UserImage struct {
	// Ref is the fully qualified tag that the image has in nodes.
	Ref string
	// Digest identifies the content: in the registry if Remote is set, or else in the container engine.
	Digest string
	// Either Local names the image in the container engine, or Remote names it in a registry.
	Local, Remote string `json:"-"`
}

// userImages adds Spec.Preload to x.R, sorted so that the order does not affect the image.
func (x *Resolver) userImages() error {
	images := slices.Clone(x.Spec.Preload)
	slices.SortFunc(images, func(a, b UserImage) int { return strings.Compare(a.Ref, b.Ref) })
	for i, img := range images {
		if i > 0 && images[i-1].Ref == img.Ref {
			return &SpecError{"preload", fmt.Sprintf("%s names two different images", img.Ref)}
		}
		if slices.ContainsFunc(x.R.Images, func(stock ContainerImage) bool { return stock.Ref == img.Ref }) {
			return &SpecError{"preload", fmt.Sprintf("the node image already has %s: omit it, or give yours another tag", img.Ref)}
		}
	}
	x.R.UserImages = images
	return nil
}
