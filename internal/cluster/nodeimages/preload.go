package nodeimages

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/distribution/reference"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

// PreloadName returns the fully qualified tag under which nodes have an image of --preload.
func PreloadName(ref string) (string, error) {
	if _, err := imagestream.QualifiedName(ref); err != nil {
		return "", err
	}
	name, _, hasDigest := strings.Cut(ref, "@")
	named, err := reference.ParseNormalizedNamed(name)
	if err != nil {
		return "", fmt.Errorf("invalid image name %q: %w", ref, err)
	}
	if hasDigest && reference.IsNameOnly(named) {
		return "", fmt.Errorf("image %q has no tag, and pods find preloaded images only by tag: use NAME:TAG@DIGEST", ref)
	}
	return reference.TagNameOnly(named).String(), nil
}

// Preloads finds the user's images for a node image of the given architecture, or "" for the container
// engine's. It pulls those that the engine lacks.
func Preloads(ctx context.Context, env *cluster.Env, refs []string, arch string) ([]nodeimage.UserImage, error) {
	var images []nodeimage.UserImage
	for _, ref := range refs {
		img, err := findPreload(ctx, env, ref, arch)
		if err != nil {
			return nil, err
		}
		if img.Ref, err = PreloadName(ref); err != nil {
			return nil, &cluster.InputError{Err: err}
		}
		if strings.HasSuffix(img.Ref, ":latest") {
			env.Reporter.Note(imagestream.LatestWarning, img.Ref)
		}
		if !slices.Contains(images, img) {
			images = append(images, img)
		}
	}
	return images, nil
}

func findPreload(ctx context.Context, env *cluster.Env, ref, arch string) (nodeimage.UserImage, error) {
	opts, err := BuildOptions(ctx, env, status.Discard)
	if err != nil {
		return nodeimage.UserImage{}, err
	}
	arch = cmp.Or(arch, opts.Arch)
	local, err := env.ImageStore().Image(ctx, ref)
	if errors.Is(err, provider.ErrNotFound) && arch == opts.Arch {
		if err := Pull(ctx, env, ref, env.Reporter); err != nil {
			return nodeimage.UserImage{}, err
		}
		local, err = env.ImageStore().Image(ctx, ref)
	}
	switch {
	case errors.Is(err, provider.ErrNotFound): // the engine would pull its own architecture
		return remotePreload(ctx, opts.Downloads, ref, arch)
	case err != nil:
		return nodeimage.UserImage{}, err
	case local.Arch == arch:
		return nodeimage.UserImage{Local: ref, Digest: cmp.Or(local.Config, local.ID)}, nil
	}
	mismatch := failure.New(fmt.Sprintf("image %q is for %s, but the node image is for %s", ref, local.Arch, arch),
		failure.Exit(failure.CodeUsage), failure.Hint("build or pull it with --platform linux/%s", arch))
	// The registry's image may replace the local one only if both come from the same index.
	for _, pulledAs := range local.Digests {
		if img, err := remotePreload(ctx, opts.Downloads, pulledAs, arch); err == nil {
			return img, nil
		}
	}
	return nodeimage.UserImage{}, mismatch
}

// remotePreload pins an image in a registry, so that a moved tag gives another node image.
func remotePreload(ctx context.Context, client *download.Client, ref, arch string) (nodeimage.UserImage, error) {
	remote, err := client.Image(ctx, ref, "", arch)
	return nodeimage.UserImage{Remote: ref, Digest: remote.Digest.String()}, err
}

// localImageReader returns a value for build.Options.ReadImage.
func localImageReader(env *cluster.Env) func(context.Context, nodeimage.UserImage, func(string, io.Reader) error) ([]byte, error) {
	return func(ctx context.Context, img nodeimage.UserImage, put func(diffID string, layer io.Reader) error) ([]byte, error) {
		local, err := env.ImageStore().Image(ctx, img.Local)
		if err != nil {
			return nil, err
		}
		if cmp.Or(local.Config, local.ID) != img.Digest {
			return nil, errors.New("its tag moved during the build: run the build again")
		}
		wanted := map[string]bool{}
		for _, id := range local.DiffIDs {
			wanted[id] = true
		}
		content, err := env.ImageStore().ReadImage(ctx, img.Local, wanted, func(l provider.ImageLayer, r io.Reader) error {
			return put(l.DiffID, r)
		})
		return content.Config, err
	}
}
