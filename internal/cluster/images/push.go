package images

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/imageload"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// HostRepository is a repository in the registry of the host cluster.
type HostRepository struct {
	at      provider.Registry
	ref     name.Reference
	options []remote.Option
	login   provider.Credentials
}

// OpenHostRepository opens that of an image's name; nil without such a registry.
func (m *Manager) OpenHostRepository(ctx context.Context, ref string) (*HostRepository, error) {
	if m.HostCluster() == nil {
		return nil, nil
	}
	own, err := m.HostCluster().Registry(ctx)
	if err != nil || own.Here == "" {
		return nil, err
	}
	r := &HostRepository{at: own.Below(ref)}
	r.ref, r.options, err = r.at.Open(ctx, func(ctx context.Context, registry string) (_ provider.Credentials, err error) {
		r.login, err = m.Provider.Abilities().Credentials(ctx, registry)
		return r.login, err
	})
	return r, err
}

// Offer pushes a node image of this machine to the registry of the host cluster, if there are
// both and the registry lacks it.
func (m *Manager) Offer(ctx context.Context, ref string, to status.Reporter) error {
	if m.HostCluster() == nil || provider.NamesRegistry(ref) || provider.Lacks(m.ImageStore()) != nil {
		return nil
	}
	held, err := m.ImageStore().Image(ctx, ref)
	if errors.Is(err, provider.ErrNotFound) || err == nil && held.Labels[nodespec.LabelProtocol] == "" {
		return nil // the registry may have it; and a mistyped name must not publish some other image
	}
	if err != nil {
		return err
	}
	r, err := m.OpenHostRepository(ctx, ref)
	if r == nil || err != nil || r.has(ref, held) {
		return err
	}
	step := to.Step("pushing to "+r.ref.Context().Name(), 0)
	err = r.push(ctx, m.ImageStore(), ref, held, step)
	step.End(err)
	if err != nil {
		return fmt.Errorf("pushing %s: %w", r.ref, err)
	}
	return nil
}

// has reports whether the repository has an image. The tags of kluster's own say what is in them,
// so a colleague's is as good.
func (r *HostRepository) has(ref string, held provider.Image) bool {
	img, err := remote.Image(r.ref, r.options...)
	if err != nil {
		return false
	}
	id, err := img.ConfigName()
	return err == nil && (id.String() == held.Config || strings.HasPrefix(ref, nodespec.ImageRepository+":"))
}

var layerMedia = map[provider.Compression]types.MediaType{
	provider.Plain: types.OCIUncompressedLayer, provider.Gzip: types.OCILayer, provider.Zstd: types.OCILayerZStd,
}

// push sends layers as the engine has them. Their digests are then known beforehand, so that those
// which the registry has cost nothing.
func (r *HostRepository) push(ctx context.Context, store provider.ImageStore, ref string, held provider.Image, step status.Step) error {
	wanted := map[string]bool{}
	for _, id := range held.DiffIDs {
		wanted[id] = true
	}
	var done int64
	content, err := store.ReadImage(ctx, ref, wanted, func(l provider.ImageLayer, from io.Reader) error {
		step.Progress(min(done, held.Size), held.Size)
		done += l.Size
		return r.Put(descriptorOf(l), from)
	})
	if err != nil {
		return err
	}
	m := v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: v1.Descriptor{MediaType: types.OCIConfigJSON}}
	m.Config.Digest, m.Config.Size, _ = v1.SHA256(bytes.NewReader(content.Config)) // of memory
	for _, l := range content.Layers {
		m.Layers = append(m.Layers, descriptorOf(l))
	}
	if err := r.Put(m.Config, bytes.NewReader(content.Config)); err != nil {
		return err
	}
	return remote.Put(r.ref, manifest(encode.JSON(m)), r.options...)
}

type manifest []byte

func (m manifest) RawManifest() ([]byte, error)      { return m, nil }
func (manifest) MediaType() (types.MediaType, error) { return types.OCIManifestSchema1, nil }

func descriptorOf(l provider.ImageLayer) v1.Descriptor {
	algorithm, sum, _ := strings.Cut(l.Digest, ":")
	return v1.Descriptor{MediaType: layerMedia[l.Compression], Size: l.Size, Digest: v1.Hash{Algorithm: algorithm, Hex: sum}}
}

// Put uploads a blob, unless the repository has it.
func (r *HostRepository) Put(d v1.Descriptor, content io.Reader) error {
	layer, err := partial.CompressedToLayer(blob{d, content})
	if err != nil {
		return err
	}
	// No second try: the content can be read once.
	once := remote.WithRetryBackoff(remote.Backoff{Steps: 1})
	if err := remote.WriteLayer(r.ref.Context(), layer, append(slices.Clip(r.options), once)...); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, content) // its source checks it at its end
	return err
}

type blob struct {
	d       v1.Descriptor
	content io.Reader
}

func (b blob) Digest() (v1.Hash, error)            { return b.d.Digest, nil }
func (b blob) Size() (int64, error)                { return b.d.Size, nil }
func (b blob) MediaType() (types.MediaType, error) { return b.d.MediaType, nil }
func (b blob) Compressed() (io.ReadCloser, error)  { return io.NopCloser(b.content), nil }

// ForPods tells pods how to get blobs. They get the user's token only if it is visibly limited
// to pulls from this repository, and otherwise what an anonymous client gets.
func (r *HostRepository) ForPods() (imageload.Pull, error) {
	pull, err := r.pullAs(r.login.Authenticator())
	if err != nil || onlyPulls(strings.TrimPrefix(pull.Authorization, "Bearer "), r.ref.Context().RepositoryStr(), r.login) {
		return pull, err
	}
	if pull, err = r.pullAs(authn.Anonymous); err != nil {
		return pull, fmt.Errorf("the registry issues no pull-only token, and anonymous access failed: %w", err)
	}
	return pull, nil
}

// pullAs asks for a manifest to learn the registry's scheme and bearer token.
func (r *HostRepository) pullAs(auth authn.Authenticator) (imageload.Pull, error) {
	var last lastRequest
	_, err := remote.Head(r.ref, append(slices.Clip(r.options), remote.WithAuth(auth), remote.WithTransport(&last))...) // the image need not exist
	asked := last.Load()
	if asked == nil {
		return imageload.Pull{}, err
	}
	at, repository, _ := strings.Cut(r.at.InPods, "/")
	pull := imageload.Pull{Blobs: asked.URL.Scheme + "://" + at + "/v2/" + repository + "/blobs/"}
	if header := asked.Header.Get("Authorization"); strings.HasPrefix(header, "Bearer ") {
		pull.Authorization = header
	}
	return pull, nil
}

// lastRequest is a transport that remembers how a manifest was asked for.
type lastRequest struct{ atomic.Pointer[http.Request] }

func (l *lastRequest) RoundTrip(request *http.Request) (*http.Response, error) {
	if strings.Contains(request.URL.Path, "/manifests/") {
		l.Store(request)
	}
	return remote.DefaultTransport.RoundTrip(request)
}
