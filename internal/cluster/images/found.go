package images

import (
	"context"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/node-image/build"
)

// found is a node image: one that the engine holds, or one that can be loaded into it. It
// must be closed, which load does.
type found struct {
	ref     string
	another bool     // it is of another release
	content v1.Image // nil if the engine holds it
	// registry is where the content comes from, nil for the cache.
	registry *repository
	// release lets go of the cache; nil if nothing of it is used.
	release func()
}

func (f *found) close() {
	if f.release != nil {
		f.release()
	}
}

// load brings an image into the engine, unless it is there.
func (m *Manager) load(ctx context.Context, f *found, step status.Step) error {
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
		if err := build.NoteImage(m.CacheDir, f.ref); err != nil {
			return err
		}
	}
	load := step.Step("loading into the engine", 0)
	err := m.ImageStore().LoadImage(ctx, f.ref, f.content, load.Progress)
	load.End(err)
	return err
}
