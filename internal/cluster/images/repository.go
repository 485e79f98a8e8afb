package images

import (
	"context"
	"io"
	"os"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/bundle"
	"github.com/kluster-project/kluster/internal/download"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/node-image/build"
)

// repository holds published node images and outputs of builds.
type repository struct {
	*bundle.Registry
	m  *Manager
	to status.Reporter
}

// openRepository returns nil if none is configured. The cache must be in use (cache.UseCache)
// while it is read.
func (m *Manager) openRepository(ctx context.Context, to status.Reporter) (*repository, error) {
	if m.Repository == "" {
		return nil, nil
	}
	registry, err := m.RegistryAt(ctx, m.Repository)
	if err != nil {
		return nil, err
	}
	r := &repository{registry, m, to}
	r.Fetch = func(ctx context.Context, blob v1.Hash) (io.ReadCloser, error) {
		files, err := r.download(ctx, []v1.Descriptor{{Digest: blob}})
		if err != nil {
			return nil, err
		}
		return os.Open(files[0])
	}
	return r, nil
}

// download ignores KLUSTER_UPSTREAM: the user has named this registry.
func (r *repository) download(ctx context.Context, blobs []v1.Descriptor) ([]string, error) {
	client := &download.Client{Login: r.m.login}
	if r.Host() != name.DefaultRegistry {
		var err error
		if client.Upstream, err = download.ParseUpstream(r.Host() + "=" + r.URL()); err != nil {
			return nil, err
		}
	}
	return build.Blobs(ctx, r.String(), blobs, build.Options{CacheDir: r.m.CacheDir, Downloads: client, Reporter: r.to})
}

// prefetch downloads all layers of an image in parallel.
func (r *repository) prefetch(ctx context.Context, img v1.Image) error {
	manifest, err := img.Manifest()
	if err == nil {
		_, err = r.download(ctx, manifest.Layers)
	}
	return err
}

// RegistryAt is a repository, with the user's credentials for its registry.
func (m *Manager) RegistryAt(ctx context.Context, repository string) (*bundle.Registry, error) {
	registry, err := bundle.NewRegistry(repository)
	if err != nil {
		return nil, err
	}
	if registry.Login, err = m.Provider.Abilities().Credentials(ctx, registry.Host()); err != nil {
		return nil, err
	}
	return registry, nil
}

// publishedOutput puts an output of builds that the registry has into a directory.
func (m *Manager) publishedOutput(ctx context.Context, name, dir string, to status.Reporter) (found bool, err error) {
	registry, err := m.openRepository(ctx, to)
	if registry == nil || err != nil {
		return false, err
	}
	out, found, err := registry.Output(ctx, name)
	if !found || err != nil {
		return false, err
	}
	return true, out.Unpack(ctx, dir, nil)
}
