package prepare

import (
	"context"
	"path/filepath"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
)

// Inputs lists the local files and images that a config file's "prepare" section uses, sorted and
// without duplicates. Remote charts and remote kustomize bases are not included.
type Inputs struct {
	// Paths holds absolute paths, including every file that a kustomization refers to. A directory (a
	// chart or an OCI layout) stands for all the files in it.
	Paths []string
	// Manifests holds the files of each manifest, by its path in the section.
	Manifests map[string][]string
	// Images are names of images in the container engine.
	Images []string
}

// InputsOf lists the local files and images that spec uses, so that a caller can detect changes.
func InputsOf(ctx context.Context, cacheDir string, spec v1alpha1.Prepare) (Inputs, error) {
	in := Inputs{Manifests: map[string][]string{}}
	for _, path := range allManifests(spec) {
		files, err := filesOf(ctx, cacheDir, path)
		if err != nil {
			return Inputs{}, err
		}
		in.Manifests[path] = files
		in.Paths = append(in.Paths, files...)
	}
	for _, image := range spec.Images {
		if filepath.IsAbs(image) {
			in.Paths = append(in.Paths, image)
		} else {
			in.Images = append(in.Images, image)
		}
	}
	for _, chart := range allCharts(spec) {
		if filepath.IsAbs(chart.Chart) {
			in.Paths = append(in.Paths, chart.Chart)
		}
		in.Paths = append(in.Paths, chart.ValuesFiles...)
		in.Paths = append(in.Paths, filesIn(chart.Args)...)
	}
	slices.Sort(in.Paths)
	slices.Sort(in.Images)
	in.Paths, in.Images = slices.Compact(in.Paths), slices.Compact(in.Images)
	return in, nil
}

func filesOf(ctx context.Context, cacheDir, manifest string) ([]string, error) {
	if dir := kustomizationAt(manifest); dir != "" {
		return kustomizationFiles(ctx, cacheDir, dir)
	}
	return manifestFiles(manifest)
}

// filesIn returns the files that Helm flags name, as in "-f FILE" or "--set-file=KEY=FILE".
func filesIn(args []string) []string {
	var files []string
	for _, arg := range args {
		for _, word := range strings.FieldsFunc(arg, func(r rune) bool { return r == '=' || r == ',' }) {
			if file, err := filepath.Abs(word); err == nil && isFile(file) {
				files = append(files, file)
			}
		}
	}
	return files
}
