package load

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

func isDigestName(name string) bool { return strings.Contains(name, "@") }

// addDigestNames lets pods refer to the images by digest too.
func addDigestNames(src imagestream.Source) {
	for _, img := range src.Images() {
		img.Names = xslices.Distinct(append(img.Names, img.Digests...))
	}
}

// dropDigestNames leaves the images only their tags, if a target's runtime accepts nothing else.
func (l *loader) dropDigestNames() error {
	t, found := xslices.Find(l.targets, func(t *target) bool { return !t.runtime.AcceptsDigestNames })
	if !found {
		return nil
	}
	for _, img := range l.src.Images() {
		tags := slices.DeleteFunc(slices.Clone(img.Names), isDigestName)
		if len(tags) == 0 && len(img.Names) > 0 {
			err := fmt.Errorf("cannot load %s into %s: %s knows an image's digest only if it pulled the image itself", img.Names[0], t.node.Name, t.runtime.Name)
			return cluster.PreconditionError(err, "refer to the image by a tag, or let nodes pull it through a cache: kluster create --cache REGISTRY")
		}
		img.Names = tags
	}
	return nil
}
