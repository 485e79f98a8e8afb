package bundlefmt

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/remote"

	"github.com/kluster-project/kluster/provider"
)

// Registry is an OCI repository that stores the contents of bundles. Node images keep their tags.
// Each build cache directory is stored as an artifact, tagged with the directory's name.
type Registry struct {
	repo name.Repository
	// Login holds the user's credentials for Host. The zero value is anonymous.
	Login provider.Credentials
	// Transport sends the requests for manifests.
	Transport http.RoundTripper
	// Fetch downloads a blob from the repository. Set it before calling Image or Output.
	Fetch func(ctx context.Context, blob v1.Hash) (io.ReadCloser, error)

	scheme atomic.Pointer[string] // URL scheme of the last manifest request
}

// NewRegistry returns the Registry for a repository such as "ghcr.io/kluster-project/node".
func NewRegistry(repository string) (*Registry, error) {
	repo, err := name.NewRepository(repository)
	if err != nil {
		return nil, fmt.Errorf("repository %q: %w", repository, err)
	}
	return &Registry{repo: repo, Transport: remote.DefaultTransport}, nil
}

func (r *Registry) String() string { return r.repo.Name() }

// Ref returns the reference of a node image in the repository.
func (r *Registry) Ref(image string) string { return r.String() + ":" + tagOf(image) }

// Host returns the registry's host name, such as "ghcr.io".
func (r *Registry) Host() string { return r.repo.RegistryStr() }

// URL returns the registry's base URL. Call it only after the Image or Output method has succeeded,
// because those methods detect whether the registry uses HTTP or HTTPS.
func (r *Registry) URL() string { return *r.scheme.Load() + "://" + r.Host() }

// RoundTrip implements http.RoundTripper. It records whether the registry uses HTTP or HTTPS.
func (r *Registry) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host == r.Host() && strings.Contains(req.URL.Path, "/manifests/") {
		r.scheme.Store(&req.URL.Scheme)
	}
	return r.Transport.RoundTrip(req)
}

// manifestTimeout limits a manifest request, in case the registry connects but never responds.
const manifestTimeout = 50 * time.Second

// tagOf returns the tag of an image reference. A name without a colon is returned unchanged.
func tagOf(ref string) string { return ref[strings.LastIndexByte(ref, ':')+1:] }

func (r *Registry) options(ctx context.Context) []remote.Option {
	return []remote.Option{remote.WithContext(ctx), remote.WithAuth(r.Login.Authenticator())}
}

// Image returns the named node image. Its layers are downloaded on demand and verified against
// their digests. ok is false if the registry does not have the image.
func (r *Registry) Image(ctx context.Context, ref string) (img Image, ok bool, err error) {
	m, raw, err := r.manifest(ctx, ref)
	if m == nil || err != nil {
		return Image{}, false, err
	}
	from := r.blobs(ctx)
	config, err := from.text(m.Config.Digest)
	if err == nil {
		img, err = newImage(ref, m, raw, config, from)
	}
	if err != nil {
		return Image{}, false, fmt.Errorf("reading %s:%s: %w", r, tagOf(ref), err)
	}
	return img, true, nil
}

// Output looks up a published build cache directory by name. ok is false if it is not found.
func (r *Registry) Output(ctx context.Context, output string) (out Output, ok bool, err error) {
	m, raw, err := r.manifest(ctx, output)
	if m == nil || err != nil {
		return Output{}, false, err
	}
	out, err = newOutput(output, m, raw, r.blobs(ctx))
	return out, err == nil, err
}

// manifest fetches the manifest of ref. It returns nil if ref is not published.
func (r *Registry) manifest(ctx context.Context, ref string) (*v1.Manifest, []byte, error) {
	ctx, cancel := context.WithTimeout(ctx, manifestTimeout)
	defer cancel()
	d, err := r.get(ctx, ref)
	if provider.NotPublished(err, r.Login == provider.Credentials{}) {
		return nil, nil, nil
	}
	if err != nil {
		return nil, nil, fmt.Errorf("querying %s for %s: %w", r, tagOf(ref), err)
	}
	m, err := v1.ParseManifest(bytes.NewReader(d.Manifest))
	return m, d.Manifest, err
}

// get requests a manifest. If the registry refuses the login, get tries without it, so that an
// expired login does not hide a public image.
func (r *Registry) get(ctx context.Context, ref string) (*remote.Descriptor, error) {
	tag := r.repo.Tag(tagOf(ref))
	d, err := remote.Get(tag, append(r.options(ctx), remote.WithTransport(r))...)
	refused := provider.NotPublished(err, true) && !provider.NotPublished(err, false)
	if !refused || r.Login == (provider.Credentials{}) {
		return d, err
	}
	d, anonymousErr := remote.Get(tag, remote.WithContext(ctx), remote.WithTransport(r))
	if anonymousErr == nil || provider.NotPublished(anonymousErr, false) {
		return d, anonymousErr
	}
	return nil, err
}

func (r *Registry) blobs(ctx context.Context) blobOpener {
	return func(digest v1.Hash) (io.ReadCloser, error) { return r.Fetch(ctx, digest) }
}

func (open blobOpener) text(digest v1.Hash) ([]byte, error) {
	r, err := open(digest)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(io.LimitReader(r, maxText))
}

// Push uploads a bundle's images and build cache directories. Call b.Verify first. Push calls
// progress with the number of bytes sent.
func (r *Registry) Push(ctx context.Context, b *Bundle, progress func(done, total int64)) error {
	for _, img := range b.Images {
		if err := r.push(ctx, img.Ref, img.Image, progress); err != nil {
			return err
		}
	}
	for _, out := range b.Outputs {
		img, err := out.artifact()
		if err != nil {
			return err
		}
		if err := r.push(ctx, out.Name, img, progress); err != nil {
			return err
		}
	}
	return nil
}

func (r *Registry) push(ctx context.Context, ref string, img v1.Image, progress func(done, total int64)) error {
	updates := make(chan v1.Update, 1)
	var reporting sync.WaitGroup
	reporting.Go(func() {
		for u := range updates {
			if progress != nil && u.Error == nil {
				progress(u.Complete, u.Total)
			}
		}
	})
	err := remote.Write(r.repo.Tag(tagOf(ref)), img, append(r.options(ctx), remote.WithProgress(updates))...)
	reporting.Wait()
	if err != nil {
		return fmt.Errorf("pushing %s to %s: %w", ref, r, err)
	}
	return nil
}

// artifact converts o to an OCI artifact that can be pushed to a registry.
func (o Output) artifact() (v1.Image, error) {
	img := image{raw: o.raw, config: []byte("{}"), layers: map[v1.Hash]layer{}}
	m, err := v1.ParseManifest(bytes.NewReader(o.raw))
	if err != nil {
		return nil, err
	}
	for _, d := range m.Layers {
		img.layers[d.Digest] = layer{d: d, diffID: d.Digest, from: o.from}
	}
	return partial.CompressedToImage(img)
}
