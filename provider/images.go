package provider

import (
	"context"
	"io"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/kluster-project/kluster/internal/pieces"
)

// ImageStore holds images on this machine, or on the one of its engine.
type ImageStore interface {
	// Images lists the images whose labels match sel.
	Images(ctx context.Context, sel Selector) ([]Image, error)
	// Image describes one image by reference; ErrNotFound if it is not held.
	Image(ctx context.Context, ref string) (Image, error)
	// LoadImage brings img into the engine under ref, sending only what the
	// engine lacks where it can. The tag appears only when all is there; ErrNoSpace
	// says what was needed.
	// progress may be nil; it is told bytes sent and bytes in all.
	LoadImage(ctx context.Context, ref string, img v1.Image, progress func(done, total int64)) error
	// ReadImage gives put those layers of an image that are wanted, by diff ID
	// ("sha256:..."), each once and in any order; then all is returned that makes
	// it an image. ErrNotFound if it is not held.
	ReadImage(ctx context.Context, ref string, wanted map[string]bool, put func(ImageLayer, io.Reader) error) (ImageContent, error)
	// OpenImage opens an image whose layers lie in files of this machine, to be read by
	// several at once. It checks that the files of those that are wanted are there, but not
	// that they are what their digests say. errors.ErrUnsupported says that only ReadImage
	// can read them.
	OpenImage(ctx context.Context, ref string, wanted map[string]bool) (ImageFiles, error)
	// TagImage gives an image one more name; ErrNotFound if it is not held.
	TagImage(ctx context.Context, ref, name string) error
	// RemoveImage removes ref; no error if it is not held.
	RemoveImage(ctx context.Context, ref string) error
}

// Image is an image the engine holds.
type Image struct {
	ID string
	// Config is the digest of its configuration, by which everybody else knows it; "" where
	// the engine has another ID for it, and only who reads it learns that one.
	Config  string
	Refs    []string
	Labels  map[string]string
	Size    int64 // bytes
	Created time.Time
	// DiffIDs ("sha256:...") are its layers from the lowest up, and OS and Arch, as
	// Go names them, its platform. Images does not tell them.
	DiffIDs  []string
	OS, Arch string
	// Command is what its first process runs.
	Command []string
}

// ImageLayer is a layer of an image as the engine gives it out.
type ImageLayer struct {
	// DiffID is the digest of the plain layer; Digest and Size (bytes) are of what is
	// read, which is compressed as Compression says.
	DiffID, Digest string
	Size           int64
	Compression    Compression
}

// ImageContent is an image without the content of its layers.
type ImageContent struct {
	Config []byte // whose digest is Image.Config
	Layers []ImageLayer
}

// ImageFiles is an image whose layers lie in files.
type ImageFiles interface {
	Content() ImageContent
	// Layer reads one of the layers that were wanted, by diff ID, as long as ctx lasts.
	Layer(ctx context.Context, diffID string) pieces.Seq
}
