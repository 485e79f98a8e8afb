// Package imagestream reads container images from archives and OCI layouts, determines which layers
// a node is missing, and writes a stream that contains only those layers.
package imagestream

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/distribution/reference"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/opencontainers/go-digest"
)

// Image is an image for one platform.
type Image struct {
	// Names are fully qualified ("docker.io/library/app:dev").
	Names []string
	// Digests are the image's other names, of the form REPOSITORY@DIGEST. A Stream omits them.
	Digests []string `json:"-"`
	// ID is the digest of Config. Runtimes identify the image by this digest.
	ID     v1.Hash
	Config []byte
	// Manifest is the original manifest, or nil if the source has none. Media is its media type.
	Manifest []byte
	Media    types.MediaType
	// Layers are ordered from the base layer up.
	Layers []Layer
}

// Layer is a layer of an image.
type Layer struct {
	// DiffID is the digest of the uncompressed layer.
	DiffID v1.Hash
	// Digest, Size (in bytes) and Media describe the layer as the source stores it, which may be
	// compressed. Size is -1 until it is known.
	Digest v1.Hash
	Size   int64
	Media  types.MediaType
}

// Source provides images.
type Source interface {
	// Images returns the images. Some sources fill in the config and the layer sizes only when Read
	// is called.
	Images() []*Image
	// Read calls put() once for each layer whose digest is in the wanted set, in any order. Use the
	// digests that Images returned. A corrupt layer's reader returns an error instead of io.EOF. Read
	// also fills in any missing image configs and layer sizes.
	Read(ctx context.Context, wanted map[v1.Hash]bool, put func(l Layer, r io.Reader) error) error
}

// Bytes returns the total size of the distinct wanted layers, and whether every size is known.
func Bytes(all []*Image, wanted map[v1.Hash]bool) (sum int64, known bool) {
	known = true
	for _, l := range layersOf(all, wanted) {
		sum, known = sum+max(l.Size, 0), known && l.Size >= 0
	}
	return sum, known
}

// Chain returns a layer's chain ID. A chain ID identifies a layer together with all layers below
// it. The first argument is the parent's chain ID, or "" for the base layer.
func Chain(below string, diffID v1.Hash) string {
	if below == "" {
		return diffID.String()
	}
	return digest.FromString(below + " " + diffID.String()).String()
}

// setConfig validates and sets the image's config. The config must match the image's layers. It
// must also match img.ID and the wanted platform, if those are set.
func (img *Image) setConfig(text []byte, want *v1.Platform) error {
	got := hashOf(text)
	img.ID = cmp.Or(img.ID, got)
	if got != img.ID {
		return fmt.Errorf("config has digest %s, expected %s", got, img.ID)
	}
	file, err := v1.ParseConfigFile(bytes.NewReader(text))
	if err != nil {
		return fmt.Errorf("parsing config: %w", err)
	}
	if len(file.RootFS.DiffIDs) != len(img.Layers) {
		return fmt.Errorf("image has %d layers, but its config lists %d", len(img.Layers), len(file.RootFS.DiffIDs))
	}
	for i, id := range file.RootFS.DiffIDs {
		if err := digest.Digest(id.String()).Validate(); err != nil {
			return fmt.Errorf("parsing config: layer %q: %w", id, err)
		}
		if img.Layers[i].DiffID != (v1.Hash{}) && img.Layers[i].DiffID != id {
			return fmt.Errorf("layer %d is %s, but the config lists %s", i+1, img.Layers[i].DiffID, id)
		}
		img.Layers[i].DiffID = id
	}
	img.Config = text
	if want == nil {
		return nil
	}
	return CheckPlatform(img.label(), v1.Platform{OS: file.OS, Architecture: file.Architecture, Variant: file.Variant}, *want)
}

func hashOf(text []byte) v1.Hash {
	return v1.Hash{Algorithm: "sha256", Hex: digest.FromBytes(text).Encoded()}
}

// PlatformError reports an image that does not match the nodes' platform.
type PlatformError struct {
	Name string
	Want string   // "linux/amd64"
	Have []string // the image's platforms
}

func (e *PlatformError) Error() string {
	return fmt.Sprintf("image %s is built for %s, but the nodes run %s", e.Name, strings.Join(e.Have, ", "), e.Want)
}

// Hint suggests the --platform flag for the nodes' platform.
func (e *PlatformError) Hint() string {
	return "build or pull the image with --platform " + e.Want
}

// CheckPlatform returns an error if the image's platform (have) does not match the nodes' platform
// (want). Like containerd, it accepts an image that declares no platform.
func CheckPlatform(name string, have, want v1.Platform) error {
	if have.OS+have.Architecture == "" || have.Satisfies(v1.Platform{OS: want.OS, Architecture: want.Architecture}) {
		return nil
	}
	return &PlatformError{Name: name, Want: formatPlatform(want), Have: []string{formatPlatform(have)}}
}

func formatPlatform(p v1.Platform) string {
	return strings.TrimSuffix(p.OS+"/"+p.Architecture+"/"+p.Variant, "/")
}

// QualifiedName returns the fully qualified form of an image name ("app" becomes
// "docker.io/library/app:latest"). As in container runtimes, a digest replaces the tag.
func QualifiedName(name string) (string, error) {
	named, err := reference.ParseDockerRef(name)
	if err == nil && digest.Digest(name).Validate() == nil {
		err = errors.New("must be a name, not an image ID")
	}
	if err != nil {
		return "", fmt.Errorf("invalid image name %q: %w", name, err)
	}
	return named.String(), nil
}

// LatestWarning is the format of the warning about an image that nodes have under the tag "latest".
const LatestWarning = "WARNING: pods will try to pull %s from a registry, because imagePullPolicy defaults to Always " +
	"for the tag \"latest\"; use another tag, or set imagePullPolicy: IfNotPresent"

// qualifiedNames qualifies names and removes duplicates.
func qualifiedNames(names []string) ([]string, error) {
	var all []string
	for _, n := range names {
		whole, err := QualifiedName(n)
		if err != nil {
			return nil, err
		}
		if !slices.Contains(all, whole) {
			all = append(all, whole)
		}
	}
	return all, nil
}

// label returns the name to use for the image in errors.
func (img *Image) label() string {
	if len(img.Names) > 0 {
		return img.Names[0]
	}
	return img.ID.String()
}

// New returns an Image from a container engine's metadata. The id argument is the config digest, or
// "" if it is not known yet. diffIDs is ordered from the base layer up.
func New(name, id string, diffIDs []string) (*Image, error) {
	whole, err := QualifiedName(name)
	if err != nil {
		return nil, err
	}
	img := &Image{Names: []string{whole}}
	if id != "" {
		if img.ID, err = v1.NewHash(id); err != nil {
			return nil, fmt.Errorf("image %s: %w", whole, err)
		}
	}
	for _, text := range diffIDs {
		h, err := v1.NewHash(text)
		if err != nil {
			return nil, fmt.Errorf("image %s: %w", whole, err)
		}
		img.Layers = append(img.Layers, Layer{DiffID: h, Digest: h, Size: -1, Media: types.DockerUncompressedLayer})
	}
	if len(img.Layers) == 0 {
		return nil, fmt.Errorf("image %s has no layers", whole)
	}
	return img, nil
}

// Complete adds the config and the layer details to an Image that was created by New.
func (img *Image) Complete(config []byte, layers []Layer) error {
	for _, l := range layers {
		for i := range img.Layers {
			if img.Layers[i].DiffID == l.DiffID {
				img.Layers[i] = l
			}
		}
	}
	if i := slices.IndexFunc(img.Layers, func(l Layer) bool { return l.Size < 0 }); i >= 0 {
		return fmt.Errorf("image %s: size of layer %s is unknown", img.label(), img.Layers[i].DiffID)
	}
	if err := img.setConfig(config, nil); err != nil {
		return fmt.Errorf("image %s: %w", img.label(), err)
	}
	return nil
}

// errDigest reports content that does not match its digest or size.
var errDigest = errors.New("content is corrupt: digest mismatch")

// verified is the reader returned by Verify.
type verified struct {
	r    io.Reader
	sum  digest.Verifier
	left int64
}

// Verify wraps r so that it returns an error instead of io.EOF if the content does not match the
// layer's digest and size.
func Verify(r io.Reader, l Layer) io.Reader {
	sum := digest.Digest(l.Digest.String()).Verifier()
	return &verified{r: io.TeeReader(r, sum), sum: sum, left: l.Size}
}

func (v *verified) Read(p []byte) (int, error) {
	n, err := v.r.Read(p)
	v.left -= int64(n)
	if errors.Is(err, io.EOF) && (v.left != 0 || !v.sum.Verified()) {
		return n, errDigest
	}
	return n, err
}
