package nodeimages

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/store/bundlefmt"
	"github.com/kluster-project/kluster/node-image/build"
)

// repository holds published node images and build outputs.
type repository struct {
	*bundlefmt.Registry
	env      *cluster.Env
	upstream *download.Client
	to       status.Reporter
}

// openRepository opens the repository of published images, or returns nil if none is configured.
// The caller must keep the cache locked with cache.UseCache while reading from the repository.
func openRepository(ctx context.Context, env *cluster.Env, upstream *download.Client, to status.Reporter) (*repository, error) {
	if env.Repository == "" {
		return nil, nil
	}
	registry, err := bundlefmt.NewRegistry(env.Repository)
	if err != nil {
		return nil, err
	}
	// A missing credential helper must not block a public image.
	registry.Login, err = env.Provider.Abilities().Credentials(ctx, registry.Host())
	if err != nil {
		slog.Debug("pulling without credentials", "error", err)
	}
	registry.Transport = upstream.Transport()
	r := &repository{registry, env, upstream, to}
	r.Fetch = func(ctx context.Context, blob v1.Hash) (io.ReadCloser, error) {
		files, err := r.download(ctx, []v1.Descriptor{{Digest: blob}})
		if err != nil {
			return nil, err
		}
		return os.Open(files[0])
	}
	return r, nil
}

// download fetches blobs into the cache. It ignores KLUSTER_UPSTREAM, because the user chose this
// registry explicitly.
func (r *repository) download(ctx context.Context, blobs []v1.Descriptor) ([]string, error) {
	client := &download.Client{Login: r.upstream.Login, Proxies: r.upstream.Proxies}
	if r.Host() != name.DefaultRegistry {
		var err error
		if client.Upstream, err = download.ParseUpstream(r.Host() + "=" + r.URL()); err != nil {
			return nil, err
		}
	}
	return build.Blobs(ctx, r.String(), blobs, build.Options{CacheDir: r.env.CacheDir, Downloads: client, Reporter: r.to})
}

// prefetch downloads all layers of an image in parallel.
func (r *repository) prefetch(ctx context.Context, img v1.Image) error {
	manifest, err := img.Manifest()
	if err == nil {
		_, err = r.download(ctx, manifest.Layers)
	}
	return err
}

// pullByEngine has the container engine pull a published image. The engine may have a route that
// kluster lacks, such as the system proxy of macOS.
func (r *request) pullByEngine(ctx context.Context, from *repository, ref string) (err error) {
	pull := r.Provider.Abilities().Pull
	if pull == nil {
		return errors.ErrUnsupported
	}
	published := from.Ref(ref)
	step := r.step.Step("pulling with the container engine", 0)
	defer func() { step.End(err) }()
	if err := pull(ctx, published); err != nil {
		return err
	}
	if err := r.ImageStore().TagImage(ctx, published, ref); err != nil {
		return err
	}
	return r.ImageStore().RemoveImage(ctx, published)
}

// RegistryAt opens a repository with the user's credentials for its registry.
func RegistryAt(ctx context.Context, env *cluster.Env, repository string) (*bundlefmt.Registry, error) {
	registry, err := bundlefmt.NewRegistry(repository)
	if err != nil {
		return nil, err
	}
	if registry.Login, err = env.Provider.Abilities().Credentials(ctx, registry.Host()); err != nil {
		return nil, err
	}
	return registry, nil
}

// publishedOutput unpacks a published build output into dir, if the registry has it.
func publishedOutput(ctx context.Context, env *cluster.Env, upstream *download.Client, name, dir string, to status.Reporter) (found bool, err error) {
	registry, err := openRepository(ctx, env, upstream, to)
	if registry == nil || err != nil {
		return false, err
	}
	out, found, err := registry.Output(ctx, name)
	if !found || err != nil {
		return false, err
	}
	return true, out.Unpack(ctx, dir, nil)
}
