package bundles

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/bundle"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// bundleLoad is a load of a bundle under way: its steps, each after the other.
type bundleLoad struct {
	m *Manager
	b *bundle.Bundle
}

// LoadBundle brings what a bundle holds into the engine and the cache. Before all of it
// was checked nothing is changed. Each image and each output appears whole or not at
// all, so that a load that was interrupted can be done again.
func (m *Manager) LoadBundle(ctx context.Context, r io.ReaderAt, size int64) (*Info, error) {
	began := time.Now()
	b, err := bundle.Open(r, size)
	if err != nil {
		return nil, err
	}
	l := &bundleLoad{m: m, b: b}
	for _, step := range []struct {
		name string
		run  func(context.Context, status.Step) error
	}{
		{"", l.fits},
		{"checking the bundle", l.verify},
		{"loading node images", l.images},
		{"unpacking programs and images of the specs", l.outputs},
	} {
		shown := status.Discard
		if step.name != "" {
			shown = m.Reporter.Step(step.name, 0)
		}
		err := step.run(ctx, shown)
		shown.End(err)
		if err != nil {
			return nil, err
		}
	}
	return &Info{Contents: b.Contents, Size: size, Seconds: time.Since(began).Seconds()}, nil
}

// fits checks that this machine can use the bundle.
func (l *bundleLoad) fits(ctx context.Context, _ status.Step) error {
	host, err := l.m.Provider.Host(ctx)
	if err != nil {
		return err
	}
	if l.b.Arch != host.Arch {
		return failure.New(fmt.Sprintf("the bundle is for %s, and the engine's machine is %s", l.b.Arch, host.Arch), failure.Exit(failure.CodeUsage),
			failure.Hint("save one with: kluster bundle save --arch %s FILE", host.Arch))
	}
	return nil
}

func (l *bundleLoad) verify(ctx context.Context, step status.Step) error {
	if err := l.b.Verify(ctx, step.Progress); err != nil {
		return err
	}
	var images, outputs []string
	for _, img := range l.b.Images {
		images = append(images, img.Ref)
	}
	for _, out := range l.b.Outputs {
		outputs = append(outputs, out.Name)
	}
	if !slices.Equal(images, l.b.Contents.Images) || !slices.Equal(outputs, l.b.Contents.Outputs) {
		return &bundle.DamagedError{Why: "it does not hold what it says"}
	}
	return nil
}

// images brings those into the engine that it does not hold.
func (l *bundleLoad) images(ctx context.Context, step status.Step) error {
	for _, img := range l.b.Images {
		if err := build.NoteImage(l.m.CacheDir, img.Ref); err != nil {
			return err
		}
		held, err := l.m.ImageStore().Image(ctx, img.Ref)
		if err != nil && !errors.Is(err, provider.ErrNotFound) {
			return err
		}
		if err == nil {
			same, err := isImage(held, img)
			if err != nil {
				return fmt.Errorf("image %s: %w", img.Ref, err)
			}
			if same {
				continue
			}
		}
		load := step.Step(img.Ref, 0)
		err = l.m.ImageStore().LoadImage(ctx, img.Ref, img, load.Progress)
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

// isImage reports whether the engine's image and the other are the same, by their
// configurations, or by their layers where the engine's configuration is not known.
func isImage(held provider.Image, other v1.Image) (bool, error) {
	if held.Config != "" {
		id, err := other.ConfigName()
		return held.Config == id.String(), err
	}
	config, err := other.ConfigFile()
	if err != nil {
		return false, err
	}
	return slices.EqualFunc(held.DiffIDs, config.RootFS.DiffIDs, func(a string, b v1.Hash) bool { return a == b.String() }), nil
}

// outputs brings those into the cache that it does not hold.
func (l *bundleLoad) outputs(ctx context.Context, step status.Step) error {
	release, err := cache.UseCache(ctx, l.m.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	var done, total int64
	for _, out := range l.b.Outputs {
		total += out.Size()
	}
	for _, out := range l.b.Outputs {
		err := cache.Put(ctx, l.m.CacheDir, out.Name, func(dir string) error {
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
