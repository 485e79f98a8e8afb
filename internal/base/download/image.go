package download

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"
)

// manifestLimit is the maximum manifest size. The value comes from the OCI distribution spec.
const manifestLimit = 4 << 20

var manifestTypes = strings.Join([]string{
	string(types.OCIImageIndex), string(types.DockerManifestList),
	string(types.OCIManifestSchema1), string(types.DockerManifestSchema2),
}, ", ")

// Image describes a container image for one architecture.
type Image struct {
	// Digest identifies the index or manifest that the tag or pinned digest resolves to.
	Digest v1.Hash
	// Config is the raw, verified config file.
	Config []byte
	// Layers describes the image's layers. Download them with Client.Blob.
	Layers []v1.Descriptor
}

// Image downloads the manifest and config of an image for linux/arch. If the pin parameter is set,
// it overrides the digest or tag in ref.
func (c *Client) Image(ctx context.Context, ref string, pin digest.Digest, arch string) (image Image, err error) {
	parsed, err := c.parse(ref)
	if err != nil {
		return Image{}, err
	}
	id := parsed.Identifier()
	if _, ok := parsed.(name.Digest); ok && pin == "" {
		pin = digest.Digest(id)
	}
	if pin != "" {
		if err := pin.Validate(); err != nil {
			return Image{}, fmt.Errorf("invalid digest %q for %s: %w", pin, ref, err)
		}
		id = pin.String()
	}
	get := func(r repository) (err error) {
		image, err = r.image(ctx, ref, id, pin, arch)
		return err
	}
	err = c.eachRepository(ctx, parsed.Context(), get)
	if pin == "" || !errors.Is(err, statusError(http.StatusTooManyRequests)) {
		return image, err
	}
	// The pin makes any server safe. Docker Hub counts only manifests, so the layers still come
	// from there.
	if cache, ok := c.hubCache(parsed.Context()); ok && get(cache) == nil {
		return image, nil
	}
	return Image{}, err
}

// Blob is like File, but downloads one layer of an image to path.
func (c *Client) Blob(ctx context.Context, ref string, layer v1.Descriptor, path string, progress Progress) error {
	parsed, err := c.parse(ref)
	if err != nil {
		return err
	}
	id := layer.Digest.String()
	return c.eachRepository(ctx, parsed.Context(), func(r repository) error {
		return c.save(ctx, r.source("blobs", id, ""), digest.Digest(id), layer.Size, path, progress)
	})
}

func (c *Client) parse(ref string) (name.Reference, error) {
	parsed, err := name.ParseReference(ref)
	if err != nil {
		return nil, fmt.Errorf("invalid image reference %q", ref)
	}
	return parsed, c.begin(ref)
}

// manifest has the fields of both an index and an image manifest.
type manifest struct {
	Manifests []v1.Descriptor `json:"manifests"`
	Config    v1.Descriptor   `json:"config"`
	Layers    []v1.Descriptor `json:"layers"`
	digest    digest.Digest
}

func (r repository) manifest(ctx context.Context, id string, want digest.Digest) (manifest, error) {
	from := r.source("manifests", id, manifestTypes)
	data, err := r.c.read(ctx, from, manifestLimit, want)
	if err != nil {
		return manifest{}, err
	}
	m := manifest{digest: digest.FromBytes(data)}
	if json.Unmarshal(data, &m) != nil || m.Manifests == nil && m.Config.Digest.Hex == "" {
		return manifest{}, fmt.Errorf("%s is not an image manifest or index", from.name)
	}
	return m, nil
}

func (r repository) image(ctx context.Context, ref, id string, pin digest.Digest, arch string) (Image, error) {
	top, err := r.manifest(ctx, id, pin)
	if err != nil {
		return Image{}, err
	}
	otherArch := unavailable{error: fmt.Errorf("%s has no image for linux/%s", ref, arch)}
	m := top
	for m.Manifests != nil {
		i := slices.IndexFunc(m.Manifests, func(d v1.Descriptor) bool {
			return d.Platform != nil && d.Platform.OS == "linux" && d.Platform.Architecture == arch
		})
		if i < 0 {
			return Image{}, otherArch
		}
		child := m.Manifests[i].Digest.String()
		if m, err = r.manifest(ctx, child, digest.Digest(child)); err != nil {
			return Image{}, err
		}
	}
	blob := m.Config.Digest.String()
	config, err := r.c.read(ctx, r.source("blobs", blob, ""), manifestLimit, digest.Digest(blob))
	if err != nil {
		return Image{}, err
	}
	var platform v1.Platform
	if err := json.Unmarshal(config, &platform); err != nil {
		return Image{}, fmt.Errorf("invalid config in %s: %w", ref, err)
	}
	// Trust the platform in the image index if there is one. Use the config only as a fallback,
	// because a cross-built image's config often has the build machine's architecture.
	if top.Manifests == nil && (platform.OS != "linux" || platform.Architecture != arch) {
		return Image{}, otherArch
	}
	return Image{Digest: v1.Hash{Algorithm: "sha256", Hex: top.digest.Encoded()}, Config: config, Layers: m.Layers}, nil
}
