package imagestream

import (
	"archive/tar"
	"io"
	"path"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// OCI layout file names, and the index annotations for an image's full name and tag.
const (
	layoutFile = "oci-layout"
	indexFile  = "index.json"
	nameKey    = "io.containerd.image.name"
	tagKey     = "org.opencontainers.image.ref.name"
	layoutText = `{"imageLayoutVersion":"1.0.0"}`
)

// PlanFile is the first file in a stream, unless the stream has no layers. ManifestFile is always
// the last file.
const (
	PlanFile     = "layers.json"
	ManifestFile = "manifest.json"
)

// LayerMark is stored as the owner name in the tar header of every layer file, so that a receiver
// can recognize layers before the manifests arrive.
const LayerMark = "layer"

// Stream writes images to a tar stream for a node. The stream is both an OCI image layout and a
// Docker archive, except that layers may be omitted. The manifests come last, so that a truncated
// stream cannot be imported.
type Stream struct {
	w    io.Writer
	plan []*Image
	done map[string]bool
	rest int64 // padding still to be written after the previous file
}

// NewStream starts a stream of images. Their configs are not needed until Close.
func NewStream(w io.Writer, all []*Image) *Stream {
	return &Stream{w: w, plan: all, done: map[string]bool{}}
}

// Planned is an entry in PlanFile. That file lists each image's layers from the base layer up, so
// that the receiver knows the parent of each layer.
type Planned struct {
	File   string  `json:"file"`
	DiffID v1.Hash `json:"diffID"`
}

func (s *Stream) writePlan() error {
	var plan [][]Planned
	for _, img := range s.plan {
		var layers []Planned
		for _, l := range img.Layers {
			layers = append(layers, Planned{blob(l.Digest), l.DiffID})
		}
		plan = append(plan, layers)
	}
	return s.once(PlanFile, encode.JSON(plan))
}

// Layer writes a layer's header and returns the underlying writer. The caller must then write
// exactly l.Size bytes to it.
func (s *Stream) Layer(l Layer) (io.Writer, error) {
	if !s.done[PlanFile] {
		if err := s.writePlan(); err != nil {
			return nil, err
		}
	}
	s.done[blob(l.Digest)] = true
	return s.w, s.header(blob(l.Digest), l.Size, LayerMark)
}

// Close writes the configs, manifests and index, and ends the stream.
func (s *Stream) Close(all []*Image) error {
	index := v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex}
	var entries []entry
	for _, img := range all {
		manifest, media := img.manifest()
		hash := hashOf(manifest)
		for h, text := range map[v1.Hash][]byte{hash: manifest, img.ID: img.Config} {
			if err := s.once(blob(h), text); err != nil {
				return err
			}
		}
		for _, name := range img.Names {
			index.Manifests = append(index.Manifests, v1.Descriptor{
				MediaType: media, Size: int64(len(manifest)), Digest: hash,
				Annotations: map[string]string{nameKey: name, tagKey: name[strings.LastIndexByte(name, ':')+1:]},
			})
		}
		entries = append(entries, img.entry())
	}
	if err := s.once(layoutFile, []byte(layoutText)); err != nil {
		return err
	}
	if err := s.once(indexFile, encode.JSON(index)); err != nil {
		return err
	}
	if err := s.once(ManifestFile, encode.JSON(entries)); err != nil {
		return err
	}
	return s.fill(2 * tarBlock)
}

// entry is an image in Docker's manifest.json.
type entry struct {
	Config   string
	RepoTags []string
	Layers   []string
}

func (img *Image) entry() entry {
	e := entry{Config: blob(img.ID), RepoTags: img.Names}
	for _, l := range img.Layers {
		e.Layers = append(e.Layers, blob(l.Digest))
	}
	return e
}

// manifest returns the image's original manifest, or generates one from its layers.
func (img *Image) manifest() ([]byte, types.MediaType) {
	if img.Manifest != nil {
		return img.Manifest, img.Media
	}
	m := v1.Manifest{SchemaVersion: 2, MediaType: types.DockerManifestSchema2, Config: v1.Descriptor{
		MediaType: types.DockerConfigJSON, Size: int64(len(img.Config)), Digest: img.ID,
	}}
	for _, l := range img.Layers {
		m.Layers = append(m.Layers, v1.Descriptor{MediaType: l.Media, Size: l.Size, Digest: l.Digest})
	}
	return encode.JSON(m), m.MediaType
}

// once writes a file to the stream, skipping duplicates.
func (s *Stream) once(name string, text []byte) error {
	if s.done[name] {
		return nil
	}
	s.done[name] = true
	if err := s.header(name, int64(len(text)), ""); err != nil {
		return err
	}
	_, err := s.w.Write(text)
	return err
}

func (s *Stream) header(name string, size int64, owner string) error {
	if err := s.fill(0); err != nil {
		return err
	}
	s.rest = padding(size)
	// Use a new tar.Writer for each header, because the file content is written directly to s.w.
	return tar.NewWriter(s.w).WriteHeader(&tar.Header{
		Typeflag: tar.TypeReg, Name: name, Mode: 0o644, Size: size, ModTime: time.Unix(0, 0), Uname: owner,
	})
}

// fill writes the previous file's padding, plus the given number of zero bytes.
func (s *Stream) fill(more int64) error {
	if s.rest+more == 0 {
		return nil
	}
	_, err := s.w.Write(make([]byte, s.rest+more))
	s.rest = 0
	return err
}

// blob returns the path of a digest in an OCI layout.
func blob(h v1.Hash) string { return path.Join("blobs", h.Algorithm, h.Hex) }
