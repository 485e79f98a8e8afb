package docker

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/image"
	"github.com/docker/docker/api/types/system"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/provider"
)

// maxMetadataSize limits the size of the metadata files that are read into memory.
const maxMetadataSize = 4 << 20

// ReadImage implements provider.ImageStore. It reads layers directly from Docker's data root if it
// has access. Otherwise it exports the whole image and discards the unwanted layers.
func (p *Provider) ReadImage(
	ctx context.Context, ref string, wanted map[string]bool, put func(provider.ImageLayer, io.Reader) error,
) (provider.ImageContent, error) {
	info, held, err := p.inspect(ctx, ref)
	if err != nil {
		return provider.ImageContent{}, err
	}
	content, err := p.readImage(ctx, ref, info, held, wanted, put)
	if err != nil {
		return provider.ImageContent{}, fmt.Errorf("reading image %q: %w", ref, err)
	}
	return content, nil
}

func (p *Provider) readImage(
	ctx context.Context, ref string, info system.Info, held image.InspectResponse, wanted map[string]bool, put func(provider.ImageLayer, io.Reader) error,
) (provider.ImageContent, error) {
	if disk, err := p.disk(info, held, wanted); err == nil {
		return disk.Content(), disk.read(ctx, wanted, put)
	}
	s := &saved{
		id: held.ID, diffIDs: held.RootFS.Layers, wanted: wanted, put: put,
		files: map[string]provider.ImageLayer{}, read: map[string]provider.ImageLayer{},
	}
	// The containerd store names blobs by compressed digest, so a first pass must find the
	// manifest.
	if containerdStore(info) {
		if err := p.save(ctx, ref, s.collectMetadata); err != nil {
			return provider.ImageContent{}, err
		}
		if err := s.findManifest(); err != nil {
			return provider.ImageContent{}, err
		}
	}
	if err := p.save(ctx, ref, s.file); err != nil {
		return provider.ImageContent{}, err
	}
	return s.content()
}

// inspect returns the daemon's system info and the details of an image.
func (p *Provider) inspect(ctx context.Context, ref string) (system.Info, image.InspectResponse, error) {
	held, err := p.api.ImageInspect(ctx, ref)
	if err != nil {
		return system.Info{}, held, fmt.Errorf("looking up image %q: %w", ref, explain(err))
	}
	info, err := p.info(ctx)
	if err != nil {
		return info, held, fmt.Errorf("reading image %q: %w", ref, explain(err))
	}
	return info, held, nil
}

// OpenImage implements provider.ImageStore. It requires read access to Docker's data root.
func (p *Provider) OpenImage(ctx context.Context, ref string, wanted map[string]bool) (provider.ImageFiles, error) {
	info, held, err := p.inspect(ctx, ref)
	if err != nil {
		return nil, err
	}
	disk, err := p.disk(info, held, wanted)
	if err != nil {
		return nil, fmt.Errorf("opening image %q: %w: %w", ref, errors.ErrUnsupported, err)
	}
	return disk, nil
}

// save calls the given function for each regular file in the "docker save" archive of ref.
func (p *Provider) save(ctx context.Context, ref string, do func(h *tar.Header, r io.Reader) error) error {
	stream, err := p.api.ImageSave(ctx, []string{ref})
	if err != nil {
		return explain(err)
	}
	defer stream.Close()
	return tarstream.Each(stream, func(h *tar.Header, r io.Reader) error {
		if h.Typeflag != tar.TypeReg {
			return nil
		}
		h.Name = path.Clean(h.Name)
		return do(h, r)
	})
}

// saved holds the parser state for a "docker save" archive.
type saved struct {
	id      string
	diffIDs []string
	wanted  map[string]bool
	put     func(provider.ImageLayer, io.Reader) error

	files  map[string]provider.ImageLayer // layers identified so far, by file name
	read   map[string]provider.ImageLayer // by diff ID
	config []byte
	texts  map[string][]byte // small files read by collectMetadata
}

// file processes one file of the "docker save" archive.
func (s *saved) file(h *tar.Header, r io.Reader) error {
	if l, ok := s.layerOf(h.Name); ok {
		return s.layer(l, h.Size, r)
	}
	if h.Size > maxMetadataSize {
		return nil
	}
	var err error
	switch dir, base := path.Split(h.Name); {
	case base == legacyMetadata && dir != "":
		var text []byte
		if text, err = io.ReadAll(r); err == nil {
			s.files[dir+legacyLayer], err = s.legacy(path.Clean(dir), text)
		}
	case s.config == nil && strings.TrimSuffix(base, ".json") == strings.TrimPrefix(s.id, "sha256:"):
		s.config, err = io.ReadAll(r)
	}
	return err
}

func (s *saved) layer(l provider.ImageLayer, size int64, r io.Reader) error {
	if _, had := s.read[l.DiffID]; had {
		return nil
	}
	l.Size = size
	s.read[l.DiffID] = l
	if !s.wanted[l.DiffID] {
		return nil
	}
	return s.put(l, checkLayer(r, l))
}

// layerOf returns the layer that a file contains, if any. Podman, and Docker 25 and newer, name files
// by content digest.
func (s *saved) layerOf(name string) (provider.ImageLayer, bool) {
	if l, ok := s.files[name]; ok {
		return l, true
	}
	if hex := strings.TrimSuffix(strings.TrimPrefix(name, "blobs/sha256/"), ".tar"); slices.Contains(s.diffIDs, "sha256:"+hex) {
		return plainLayer("sha256:" + hex), true
	}
	return provider.ImageLayer{}, false
}

// Before Docker 25, "docker save" writes one directory per layer, with files of these names.
const (
	legacyMetadata = "json"
	legacyLayer    = "layer.tar"
)

// legacy identifies the layer in a directory of a "docker save" archive from before Docker 25.
// Docker names each directory by hashing the layer's metadata, so legacy recomputes that hash for
// each layer until one matches. The top layer is hashed differently and is found by elimination.
func (s *saved) legacy(dir string, text []byte) (provider.ImageLayer, error) {
	var fields map[string]json.RawMessage
	if err := json.Unmarshal(text, &fields); err != nil {
		return provider.ImageLayer{}, fmt.Errorf("parsing metadata of saved layer %s: %w", dir, err)
	}
	for _, later := range []string{"id", "parent", "os"} { // Docker adds these after computing the digest
		delete(fields, later)
	}
	chain, below := "", ""
	for i, id := range s.diffIDs {
		if chain = chainID(chain, id); i == len(s.diffIDs)-1 {
			return plainLayer(id), nil
		}
		fields["layer_id"] = json.RawMessage(strconv.Quote(chain))
		if below != "" {
			fields["parent"] = json.RawMessage(strconv.Quote(below))
		}
		if below = digest.FromBytes(encode.JSON(fields)).String(); below == "sha256:"+dir {
			return plainLayer(id), nil
		}
	}
	return provider.ImageLayer{}, errors.New("the Docker daemon reports no layers for the image")
}

// chainID returns the OCI chain ID of a layer, given the chain ID of its parent.
func chainID(below, diffID string) string {
	if below == "" {
		return diffID
	}
	return digest.FromString(below + " " + diffID).String()
}

func plainLayer(diffID string) provider.ImageLayer {
	return provider.ImageLayer{DiffID: diffID, Digest: diffID}
}

func (s *saved) collectMetadata(h *tar.Header, r io.Reader) error {
	if h.Size > maxMetadataSize || len(s.texts) > 1000 {
		return nil
	}
	if s.texts == nil {
		s.texts = map[string][]byte{}
	}
	text, err := io.ReadAll(r)
	s.texts[h.Name] = text
	return err
}

// findManifest finds the image's manifest among the files that collectMetadata read.
func (s *saved) findManifest() error {
	for _, text := range s.texts {
		var m struct {
			Config struct{ Digest string }
			Layers []struct{ Digest, MediaType string }
		}
		if json.Unmarshal(text, &m) != nil || len(m.Layers) == 0 || len(m.Layers) != len(s.diffIDs) {
			continue
		}
		config := s.texts["blobs/sha256/"+strings.TrimPrefix(m.Config.Digest, "sha256:")]
		var file struct {
			RootFS struct {
				DiffIDs []string `json:"diff_ids"`
			}
		}
		if json.Unmarshal(config, &file) != nil || !slices.Equal(file.RootFS.DiffIDs, s.diffIDs) {
			continue
		}
		s.id, s.config = m.Config.Digest, config
		for i, l := range m.Layers {
			s.files["blobs/sha256/"+strings.TrimPrefix(l.Digest, "sha256:")] = provider.ImageLayer{
				DiffID: s.diffIDs[i], Digest: l.Digest, Compression: compressionOf(l.MediaType),
			}
		}
		return nil
	}
	return incomplete("has no manifest")
}

// incomplete explains an archive that lacks a part of its image.
func incomplete(problem string) error {
	return failure.New("saved image "+problem,
		failure.Hint("Docker's containerd image store may not download a layer that it has unpacked for another image "+
			"(https://github.com/moby/moby/issues/49473)"),
		failure.Hint("upgrade Docker, or let the nodes pull this image instead of loading it"))
}

// compressionOf derives the compression from the suffix of an OCI or Docker layer media type.
func compressionOf(mediaType string) provider.Compression {
	for _, c := range []provider.Compression{provider.Gzip, provider.Zstd} {
		if strings.HasSuffix(mediaType, string(c)) {
			return c
		}
	}
	return provider.Plain
}

// content returns the image's metadata after the whole archive has been read.
func (s *saved) content() (provider.ImageContent, error) {
	c := provider.ImageContent{Config: s.config}
	if s.config == nil {
		return c, errors.New("saved image has no config")
	}
	for _, id := range s.diffIDs {
		l, ok := s.read[id]
		if !ok {
			return c, incomplete("is missing layer " + id)
		}
		c.Layers = append(c.Layers, l)
	}
	return c, nil
}

// checked is a reader that returns an error instead of EOF if the digest does not match.
type checked struct {
	r    io.Reader
	sum  digest.Verifier
	name string
}

func checkLayer(r io.Reader, l provider.ImageLayer) *checked {
	return &checked{r: r, sum: digest.Digest(l.Digest).Verifier(), name: l.DiffID}
}

func (c *checked) Read(p []byte) (int, error) {
	n, err := c.r.Read(p)
	_, _ = c.sum.Write(p[:n])
	if errors.Is(err, io.EOF) && !c.sum.Verified() {
		return n, fmt.Errorf("digest mismatch for layer %s in Docker's image store", c.name)
	}
	return n, err
}
