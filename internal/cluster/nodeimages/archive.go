package nodeimages

import (
	"context"
	"io"
	"runtime"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// Archive is an image archive, such as a *build.Archive.
type Archive interface {
	io.WriterTo
	Digest() string
}

// BuildArchive returns an archive of the given test images for a Kubernetes version. The caller
// must keep the cache locked with cache.UseCache.
func BuildArchive(ctx context.Context, env *cluster.Env, kubernetes string, refs []string, step status.Step) (*build.Archive, error) {
	opts, err := BuildOptions(ctx, env, step)
	if err != nil {
		return nil, err
	}
	return build.MakeArchive(ctx, nodeimage.Spec{Kubernetes: kubernetes}, refs, opts)
}

// PreloadedArchive returns the container images that are preloaded in a node image, as an archive
// that any container runtime can load. The caller must keep the cache locked with cache.UseCache.
func PreloadedArchive(ctx context.Context, env *cluster.Env, image nodespec.Manifest, step status.Step) (*build.Archive, error) {
	opts, err := BuildOptions(ctx, env, step)
	if err != nil {
		return nil, err
	}
	refs := xslices.Map(image.Images, func(img nodespec.ImageRecord) string { return img.Ref })
	return build.PreloadedAs(ctx, nodeimage.Spec{Kubernetes: image.Kubernetes, Unavailable: image.Unavailable}, refs, opts)
}

// Kubectl returns the path of a cached kubectl binary for the host's OS and architecture.
func Kubectl(ctx context.Context, env *cluster.Env, kubernetes string) (file string, err error) {
	step := env.Reporter.Step("Preparing kubectl "+kubernetes, 0)
	defer func() { step.End(err) }()
	opts, err := BuildOptions(ctx, env, step)
	if err != nil {
		return "", err
	}
	return build.Kubectl(ctx, nodeimage.Spec{Kubernetes: kubernetes, OS: runtime.GOOS, Arch: runtime.GOARCH}, opts)
}

// StreamOf returns a reader for the contents of an archive. The caller must close it.
func StreamOf(a Archive) io.ReadCloser {
	r, w := io.Pipe()
	go func() {
		_, err := a.WriteTo(w)
		w.CloseWithError(err)
	}()
	return r
}
