package provider

import (
	"context"
	"io"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/base/splice"
)

// ImageStore stores images on the machine that runs the container engine.
type ImageStore interface {
	// Images lists the images whose labels match sel.
	Images(ctx context.Context, sel Selector) ([]Image, error)
	// Image looks up an image by reference. It returns ErrNotFound if the image is not in the
	// store.
	Image(ctx context.Context, ref string) (Image, error)
	// LoadImage loads img into the store and tags it as ref. Where possible it sends only the
	// missing layers. The tag appears only after the whole image is loaded. If the disk is full,
	// the error wraps ErrNoSpace and reports the space required.
	//
	// If progress is not nil, it is called with the bytes sent so far and the total.
	LoadImage(ctx context.Context, ref string, img v1.Image, progress func(done, total int64)) error
	// ReadImage calls put once for each layer whose diff ID ("sha256:...") is a key of the wanted map.
	// The order of the calls is unspecified. ReadImage then returns the image's metadata, or
	// ErrNotFound if the image is not in the store.
	ReadImage(ctx context.Context, ref string, wanted map[string]bool, put func(ImageLayer, io.Reader) error) (ImageContent, error)
	// OpenImage opens an image whose layers are stored in local files, for concurrent reading. It
	// checks that the files of the wanted layers exist, but does not verify their digests. It
	// returns errors.ErrUnsupported if the files are not accessible; use ReadImage in that case.
	OpenImage(ctx context.Context, ref string, wanted map[string]bool) (ImageFiles, error)
	// TagImage adds a new tag (name) to an existing image (ref). It returns ErrNotFound if the
	// image is not in the store.
	TagImage(ctx context.Context, ref, name string) error
	// RemoveImage removes ref. It is not an error if the image is not in the store.
	RemoveImage(ctx context.Context, ref string) error
}

// Image describes a container image.
type Image struct {
	ID string
	// Config is the digest of the image config, which identifies the image across engines. It is
	// empty if the engine identifies images by another digest. In that case, call ReadImage to get
	// the config.
	Config  string
	Refs    []string
	Labels  map[string]string
	Size    int64 // bytes
	Created time.Time
	// DiffIDs ("sha256:...") lists the layers, base layer first. OS and Arch are the platform, as
	// GOOS and GOARCH values. ImageStore.Images may leave these three fields unset.
	DiffIDs  []string
	OS, Arch string
	// Digests are the image's names of the form REPOSITORY@DIGEST. ImageStore.Images may omit them.
	Digests []string
	// Command is the image's entrypoint followed by its default arguments.
	Command []string
	// Content is a digest of the layers and the run configuration. Unlike ID and Config, it survives a
	// rebuild that changes neither. Only ImageStore.Image sets it, and it may be empty.
	Content string
}

// ImageLayer describes an image layer as the engine exports it.
type ImageLayer struct {
	// DiffID is the digest of the uncompressed layer. Digest and Size (in bytes) describe the
	// exported data, which is in the format given by Compression.
	DiffID, Digest string
	Size           int64
	Compression    Compression
}

// ImageContent is an image's metadata: its config and layer descriptors, without layer data.
type ImageContent struct {
	Config []byte // raw JSON; its digest is Image.Config
	Layers []ImageLayer
}

// ImageFiles is an image whose layers are stored in local files.
type ImageFiles interface {
	Content() ImageContent
	// Layer streams the layer with the given diff ID. The layer must have been requested in the call
	// to OpenImage. The stream fails once ctx is done.
	Layer(ctx context.Context, diffID string) splice.Seq
}

// Compression is the compression format of an image layer.
type Compression string

// The layer compression formats that container engines use.
const (
	Plain Compression = ""
	Gzip  Compression = "gzip"
	Zstd  Compression = "zstd"
)
