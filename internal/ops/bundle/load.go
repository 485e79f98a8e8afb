package bundle

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/store/bundlefmt"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

type bundleLoad struct {
	env *cluster.Env
	b   *bundlefmt.Bundle
}

// Load imports a bundle into the container engine and the cache. It verifies the whole bundle
// before changing anything. Each image and build output is added atomically, so an interrupted load
// can be rerun.
func Load(ctx context.Context, env *cluster.Env, r io.ReaderAt, size int64) (*Info, error) {
	began := time.Now()
	b, err := bundlefmt.Open(r, size)
	if err != nil {
		return nil, err
	}
	l := &bundleLoad{env: env, b: b}
	if err := l.checkArch(ctx); err != nil {
		return nil, err
	}
	for _, step := range []struct {
		name string
		run  func(context.Context, status.Step) error
	}{
		{"Verifying the bundle", l.verify},
		{"Loading node images", l.images},
		{"Unpacking test binaries and images", l.outputs},
	} {
		shown := env.Reporter.Step(step.name, 0)
		err := step.run(ctx, shown)
		shown.End(err)
		if err != nil {
			return nil, err
		}
	}
	return &Info{Contents: b.Contents, Size: size, Seconds: time.Since(began).Seconds()}, nil
}

// checkArch fails if the bundle's architecture differs from the host's.
func (l *bundleLoad) checkArch(ctx context.Context) error {
	host, err := l.env.Provider.Host(ctx)
	if err != nil {
		return err
	}
	if l.b.Arch != host.Arch {
		return failure.New(fmt.Sprintf("the bundle is for %s, but the container engine runs on %s", l.b.Arch, host.Arch), failure.Exit(failure.CodeUsage),
			failure.Hint("save a matching bundle: kluster bundle save --arch %s FILE", host.Arch))
	}
	return nil
}

func (l *bundleLoad) verify(ctx context.Context, step status.Step) error {
	if err := l.b.Verify(ctx, step.Progress); err != nil {
		return err
	}
	images := xslices.Map(l.b.Images, func(img bundlefmt.Image) string { return img.Ref })
	outputs := xslices.Map(l.b.Outputs, func(out bundlefmt.Output) string { return out.Name })
	if !slices.Equal(images, l.b.Contents.Images) || !slices.Equal(outputs, l.b.Contents.Outputs) {
		return &bundlefmt.DamagedError{Why: "its images or build outputs do not match its table of contents"}
	}
	return nil
}

// images loads the images that are missing from the container engine.
func (l *bundleLoad) images(ctx context.Context, step status.Step) error {
	for _, img := range l.b.Images {
		if err := build.NoteImage(l.env.CacheDir, img.Ref); err != nil {
			return err
		}
		existing, err := l.env.ImageStore().Image(ctx, img.Ref)
		if err != nil && !errors.Is(err, provider.ErrNotFound) {
			return err
		}
		if err == nil {
			same, err := sameImage(existing, img)
			if err != nil {
				return fmt.Errorf("image %s: %w", img.Ref, err)
			}
			if same {
				continue
			}
		}
		load := step.Step(img.Ref, 0)
		err = l.env.ImageStore().LoadImage(ctx, img.Ref, img, load.Progress)
		load.End(err)
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// sameImage reports whether two images are identical. It compares their config digests. If the
// container engine does not report a config digest, it compares their layers instead.
func sameImage(existing provider.Image, other v1.Image) (bool, error) {
	if existing.Config != "" {
		id, err := other.ConfigName()
		return existing.Config == id.String(), err
	}
	config, err := other.ConfigFile()
	if err != nil {
		return false, err
	}
	return slices.EqualFunc(existing.DiffIDs, config.RootFS.DiffIDs, func(a string, b v1.Hash) bool { return a == b.String() }), nil
}

// outputs unpacks the build outputs that are missing from the cache.
func (l *bundleLoad) outputs(ctx context.Context, step status.Step) error {
	release, err := cache.UseCache(ctx, l.env.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	var done, total int64
	for _, out := range l.b.Outputs {
		total += out.Size()
	}
	for _, out := range l.b.Outputs {
		err := cache.Put(ctx, l.env.CacheDir, out.Name, func(dir string) error {
			return out.Unpack(ctx, dir, func(n int64) {
				done += n
				step.Progress(done, total)
			})
		})
		if err != nil {
			return err
		}
	}
	return nil
}
