package prepare

import (
	"path/filepath"
	"slices"

	"github.com/kluster-project/kluster/configs/v1alpha1"
)

// Inputs is what a prepare section reads from the host. Both lists are sorted and distinct. Remote
// charts and remote kustomize bases are not included.
type Inputs struct {
	// Paths are absolute. They include every file that a kustomization refers to. A directory is a
	// chart or an OCI layout, and everything below it is an input.
	Paths []string
	// Images are names of images in the container engine.
	Images []string
}

// InputsOf lists the inputs of a prepare section, so that a caller can detect changes to them.
func InputsOf(spec v1alpha1.Prepare) (Inputs, error) {
	manifests, err := readManifests(spec.Manifests)
	if err != nil {
		return Inputs{}, err
	}
	var in Inputs
	for _, m := range manifests {
		in.Paths = append(in.Paths, m.files...)
	}
	for _, image := range spec.Images {
		if filepath.IsAbs(image) {
			in.Paths = append(in.Paths, image)
		} else {
			in.Images = append(in.Images, image)
		}
	}
	for _, chart := range spec.Charts {
		if filepath.IsAbs(chart.Chart) {
			in.Paths = append(in.Paths, chart.Chart)
		}
		in.Paths = append(in.Paths, chart.ValuesFiles...)
	}
	slices.Sort(in.Paths)
	slices.Sort(in.Images)
	return Inputs{Paths: slices.Compact(in.Paths), Images: slices.Compact(in.Images)}, nil
}
