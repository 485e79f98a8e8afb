package nodeimages

import (
	"context"
	"errors"
	"os"
	"strings"
	"syscall"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
	"github.com/kluster-project/kluster/provider"
)

// imageExists reports whether the container engine has an image.
func imageExists(ctx context.Context, env *cluster.Env, ref string) (bool, error) {
	_, err := env.ImageStore().Image(ctx, ref)
	if errors.Is(err, provider.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// buildImage builds the node image and stores it in kluster's cache.
func (r *request) buildImage(ctx context.Context) (*found, error) {
	if err := SweepBuilds(ctx, r.Env); err != nil {
		return nil, err
	}
	release, err := cache.UseCache(ctx, r.CacheDir)
	if err != nil {
		return nil, err
	}
	spec := r.spec
	spec.OnlyFolders = r.onlyDirs
	recipe, img, err := build.Make(ctx, spec, r.opts)
	if isDiskFull(err) {
		err = fullCacheError(r.Env, err)
	}
	if err != nil {
		release()
		return nil, err
	}
	return &found{ref: recipe.Ref(), content: img, isPartial: recipe.IsPartial, release: release}, nil
}

// cacheNeed is the cache space needed to build all components.
const cacheNeed = "6 GB"

// isDiskFull reports whether err, or the build output attached to it, shows that a host disk is
// full. It returns false for errors from the container engine's storage or from inside a container.
func isDiskFull(err error) bool {
	var inMachine *provider.ExecError
	if err == nil || errors.Is(err, provider.ErrNoSpace) || errors.As(err, &inMachine) {
		return false
	}
	output := err.Error() + strings.Join(failure.Outputs(err), "")
	return host.DiskFull(err) || strings.Contains(strings.ToLower(output), syscall.ENOSPC.Error())
}

// fullCacheError adds a hint about the disk space that a build needs.
func fullCacheError(env *cluster.Env, err error) error {
	return failure.With(err, failure.Exit(failure.CodeHost), failure.Hint(
		"a full build needs %s in the cache (%s) and some space in %s; free up space with kluster prune or set KLUSTER_CACHE to another directory, then rerun the command to resume the build",
		cacheNeed, env.CacheDir, os.TempDir()))
}

// Build finds or builds a node image like Ensure, shows progress, adds the tags, and returns the
// image's details. Their reference is the first tag, if any.
func Build(ctx context.Context, env *cluster.Env, spec Options, tags ...string) (Info, error) {
	step := env.Reporter.Step("Preparing the node image", 0)
	ref, err := ensureForTags(ctx, env, spec, tags, step)
	step.End(err)
	if err != nil {
		return Info{}, err
	}
	lookUp := env.Provider.Image
	if len(tags) > 0 {
		ref, lookUp = tags[0], env.ImageStore().Image
	}
	img, err := lookUp(ctx, ref)
	if err != nil {
		return Info{}, err
	}
	return infoOf(ref, img)
}

func ensureForTags(ctx context.Context, env *cluster.Env, spec Options, tags []string, step status.Step) (string, error) {
	// Only a local image can be tagged, even if the host cluster's registry has it.
	ref, err := provide(ctx, env, spec, exactSources, len(tags) == 0, step)
	if err != nil {
		return "", err
	}
	for _, tag := range tags {
		if err := env.ImageStore().TagImage(ctx, ref, tag); err != nil {
			return "", err
		}
	}
	return ref, nil
}
