package images

import (
	"context"
	"io"
	"runtime"

	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// Archive is a build.Archive.
type Archive interface {
	io.WriterTo
	Digest() string
}

// BuildArchive returns test images of a Kubernetes version. The cache must be in use (cache.UseCache).
func (m *Manager) BuildArchive(ctx context.Context, kubernetes string, refs []string, step status.Step) (*build.Archive, error) {
	opts, err := m.BuildOptions(ctx, step)
	if err != nil {
		return nil, err
	}
	return build.MakeArchive(ctx, nodeimage.Spec{Kubernetes: kubernetes}, refs, opts)
}

// Preloaded returns the container images of a node image in a form that can be loaded into any
// container runtime. The cache must be in use (cache.UseCache).
func (m *Manager) Preloaded(ctx context.Context, image nodespec.Manifest, step status.Step) (*build.Archive, error) {
	opts, err := m.BuildOptions(ctx, step)
	if err != nil {
		return nil, err
	}
	var refs []string
	for _, img := range image.Images {
		refs = append(refs, img.Ref)
	}
	return build.PreloadedAs(ctx, nodeimage.Spec{Kubernetes: image.Kubernetes, Unavailable: image.Unavailable}, refs, opts)
}

// Kubectl returns a cached file with kubectl for the host's operating system and architecture.
func (m *Manager) Kubectl(ctx context.Context, kubernetes string) (file string, err error) {
	step := m.Reporter.Step("kubectl "+kubernetes, 0)
	defer func() { step.End(err) }()
	opts, err := m.BuildOptions(ctx, step)
	if err != nil {
		return "", err
	}
	return build.Kubectl(ctx, nodeimage.Spec{Kubernetes: kubernetes, OS: runtime.GOOS, Arch: runtime.GOARCH}, opts)
}

// StreamOf gives what an archive writes. It must be closed.
func StreamOf(a Archive) io.ReadCloser {
	r, w := io.Pipe()
	go func() {
		_, err := a.WriteTo(w)
		w.CloseWithError(err)
	}()
	return r
}
