package images

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"syscall"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// holds reports whether the engine has an image.
func (m *Manager) holds(ctx context.Context, ref string) (bool, error) {
	_, err := m.ImageStore().Image(ctx, ref)
	if errors.Is(err, provider.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// built builds the image in the cache.
func (r *request) built(ctx context.Context) (*found, error) {
	if err := r.SweepBuilds(ctx); err != nil {
		return nil, err
	}
	release, err := cache.UseCache(ctx, r.CacheDir)
	if err != nil {
		return nil, err
	}
	recipe, img, err := build.Make(ctx, r.spec, r.opts)
	if err != nil {
		release()
	}
	if isDiskFull(err) {
		return nil, r.fullCacheError(err)
	}
	if err != nil {
		return nil, err
	}
	return &found{ref: recipe.Ref(), content: img, release: release}, nil
}

// cacheNeed is what a build of all components takes of the cache.
const cacheNeed = "5 GB"

// isDiskFull reports whether a disk of this machine is full, and not the engine's. Programs
// that a build runs say so in their output.
func isDiskFull(err error) bool {
	var inMachine *provider.ExecError
	if err == nil || errors.Is(err, provider.ErrNoSpace) || errors.As(err, &inMachine) {
		return false
	}
	said := err.Error() + strings.Join(failure.Outputs(err), "")
	return host.DiskFull(err) || strings.Contains(said, syscall.ENOSPC.Error())
}

// fullCacheError says what a build would have needed.
func (m *Manager) fullCacheError(err error) error {
	return failure.With(err, failure.Exit(failure.CodeHost), failure.Hint(
		"a build of everything needs %s in the cache (%s) and some in %s: make room there (kluster prune removes what nothing uses), or name another folder with KLUSTER_CACHE; what was built is kept, and the next build goes on from there",
		cacheNeed, m.CacheDir, os.TempDir()))
}

// BuildImage is EnsureImage for a user who asked for the image itself.
func (m *Manager) BuildImage(ctx context.Context, spec Options) (Info, error) {
	step := m.Reporter.Step("node image", 0)
	ref, err := m.EnsureImage(ctx, spec, step)
	step.End(err)
	if err != nil {
		return Info{}, err
	}
	img, err := m.Provider.Image(ctx, ref)
	if err != nil {
		return Info{}, err
	}
	manifest, err := ManifestOf(img)
	if err != nil {
		return Info{}, fmt.Errorf("image %s: %w", ref, err)
	}
	return Info{Ref: ref, ID: img.ID, Size: img.Size, Manifest: manifest}, nil
}
