package nodeimages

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

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// HostRepository is the repository from which the host cluster pulls images when nodes run as pods.
type HostRepository struct {
	at      provider.Registry
	ref     name.Reference
	options []remote.Option
	login   provider.Credentials
}

// OpenHostRepository opens the repository for an image reference in the host cluster's registry. It
// returns nil if there is no such registry.
func OpenHostRepository(ctx context.Context, env *cluster.Env, ref string) (*HostRepository, error) {
	if env.HostCluster() == nil {
		return nil, nil
	}
	own, err := env.HostCluster().Registry(ctx)
	if err != nil || own.Here == "" {
		return nil, err
	}
	r := &HostRepository{at: own.Below(ref)}
	r.ref, r.options, err = r.at.Open(ctx, func(ctx context.Context, registry string) (_ provider.Credentials, err error) {
		r.login, err = env.Provider.Abilities().Credentials(ctx, registry)
		return r.login, err
	})
	return r, err
}

// pushToHost pushes a local node image to the host cluster's registry, unless the registry already has
// it. It does nothing if there is no such image or no such registry.
func pushToHost(ctx context.Context, env *cluster.Env, ref string, to status.Reporter) error {
	if provider.NamesRegistry(ref) || provider.Lacks(env.ImageStore()) != nil {
		return nil
	}
	local, err := env.ImageStore().Image(ctx, ref)
	if errors.Is(err, provider.ErrNotFound) || err == nil && local.Labels[nodespec.LabelProtocol] == "" {
		return nil // push only node images, so that a typo cannot publish an unrelated image
	}
	if err != nil {
		return err
	}
	r, err := OpenHostRepository(ctx, env, ref)
	if r == nil || err != nil || r.has(ref, local) {
		return err
	}
	step := to.Step("pushing to "+r.ref.Context().Name(), 0)
	err = r.push(ctx, env.ImageStore(), ref, local, step)
	step.End(err)
	if err != nil {
		return fmt.Errorf("pushing %s: %w", r.ref, err)
	}
	return nil
}

// has reports whether the repository already has the local image. For tags that kluster generates,
// it is enough that the tag exists, because those tags are derived from the image's content.
func (r *HostRepository) has(ref string, local provider.Image) bool {
	img, err := remote.Image(r.ref, r.options...)
	if err != nil {
		return false
	}
	id, err := img.ConfigName()
	return err == nil && (id.String() == local.Config || isGenerated(ref))
}

var layerMedia = map[provider.Compression]types.MediaType{
	provider.Plain: types.OCIUncompressedLayer, provider.Gzip: types.OCILayer, provider.Zstd: types.OCILayerZStd,
}

// push uploads an image's layers exactly as the container engine stores them. The digests are
// therefore known in advance, so layers that the registry already has can be skipped.
func (r *HostRepository) push(ctx context.Context, store provider.ImageStore, ref string, local provider.Image, step status.Step) error {
	wanted := map[string]bool{}
	for _, id := range local.DiffIDs {
		wanted[id] = true
	}
	var done int64
	content, err := store.ReadImage(ctx, ref, wanted, func(l provider.ImageLayer, from io.Reader) error {
		step.Progress(min(done, local.Size), local.Size)
		done += l.Size
		return r.Put(descriptorOf(l), from)
	})
	if err != nil {
		return err
	}
	m := v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: v1.Descriptor{MediaType: types.OCIConfigJSON}}
	m.Config.Digest, m.Config.Size, _ = v1.SHA256(bytes.NewReader(content.Config)) // reading from memory cannot fail
	m.Layers = xslices.Map(content.Layers, descriptorOf)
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

// Put uploads a blob, unless the repository already has it.
func (r *HostRepository) Put(d v1.Descriptor, content io.Reader) error {
	layer, err := partial.CompressedToLayer(blob{d, content})
	if err != nil {
		return err
	}
	// Do not retry, because the content can be read only once.
	once := remote.WithRetryBackoff(remote.Backoff{Steps: 1})
	if err := remote.WriteLayer(r.ref.Context(), layer, append(slices.Clip(r.options), once)...); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, content) // read to EOF, where the reader verifies the checksum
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

// ForPods returns the URL and credentials that pods use to pull blobs. It includes the user's token
// only if the token is known to be pull-only and limited to this repository. Otherwise, pods pull
// anonymously.
func (r *HostRepository) ForPods() (imagestream.Pull, error) {
	pull, err := r.pullAs(r.login.Authenticator())
	if err != nil || onlyPulls(strings.TrimPrefix(pull.Authorization, "Bearer "), r.ref.Context().RepositoryStr(), r.login) {
		return pull, err
	}
	if pull, err = r.pullAs(authn.Anonymous); err != nil {
		return pull, fmt.Errorf("the registry does not issue pull-only tokens, and anonymous access failed: %w", err)
	}
	return pull, nil
}

// pullAs requests a manifest to discover the registry's URL scheme and bearer token.
func (r *HostRepository) pullAs(auth authn.Authenticator) (imagestream.Pull, error) {
	var last lastRequest
	_, err := remote.Head(r.ref, append(slices.Clip(r.options), remote.WithAuth(auth), remote.WithTransport(&last))...) // the image need not exist
	asked := last.Load()
	if asked == nil {
		return imagestream.Pull{}, err
	}
	at, repository, _ := strings.Cut(r.at.InPods, "/")
	pull := imagestream.Pull{Blobs: asked.URL.Scheme + "://" + at + "/v2/" + repository + "/blobs/"}
	if header := asked.Header.Get("Authorization"); strings.HasPrefix(header, "Bearer ") {
		pull.Authorization = header
	}
	return pull, nil
}

// lastRequest is a transport that records the last manifest request.
type lastRequest struct{ atomic.Pointer[http.Request] }

func (l *lastRequest) RoundTrip(request *http.Request) (*http.Response, error) {
	if strings.Contains(request.URL.Path, "/manifests/") {
		l.Store(request)
	}
	return remote.DefaultTransport.RoundTrip(request)
}
