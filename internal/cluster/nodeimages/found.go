package nodeimages

import (
	"context"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/node-image/build"
)

// found is the result of a search for a node image. The image may still need to be loaded into the
// container engine. The caller must close the result, either directly or through loadImage.
type found struct {
	ref           string
	otherRelease  bool     // built by another kluster release
	otherCompiled bool     // built by another kluster release, with compiled components
	isPartial     bool     // has only some directories
	content       v1.Image // nil if the image is already in the container engine
	// registry is the repository that the image content is read from, or nil if it is read from the
	// cache.
	registry *repository
	// release unlocks the cache. It is nil if the image does not use the cache.
	release func()
}

func (f *found) close() {
	if f.release != nil {
		f.release()
	}
}

// loadImage loads an image into the container engine, unless it is already present.
func loadImage(ctx context.Context, env *cluster.Env, f *found, step status.Step) error {
	defer f.close()
	if f.content == nil {
		return nil
	}
	if f.registry != nil {
		pull := step.Step("pulling from "+f.registry.String(), 0)
		f.registry.to = pull
		err := f.registry.prefetch(ctx, f.content)
		if pull.End(err); err != nil {
			return err
		}
		if err := build.NoteImage(env.CacheDir, f.ref); err != nil {
			return err
		}
	}
	load := step.Step("loading into the container engine", 0)
	err := env.ImageStore().LoadImage(ctx, f.ref, f.content, load.Progress)
	load.End(err)
	return err
}
