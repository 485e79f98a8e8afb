package imagestream

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/moby/go-archive/compression"
	"github.com/opencontainers/go-digest"
)

// files is a Source that reads images from an archive or a directory.
type files struct {
	tree   tree
	images []*Image
	// layer maps layer digests to file names.
	layer map[v1.Hash]string
}

// Archive opens a "docker save" archive or a tar file of an OCI image layout, optionally compressed
// with gzip. For a multi-platform image, it selects the given platform. If the image has no name,
// it gets the given name.
func Archive(ctx context.Context, file, name string, want v1.Platform) (Source, error) {
	if info, err := os.Stat(file); err == nil && info.IsDir() {
		return nil, fmt.Errorf("reading archive %s: is a directory; use --oci-layout for an OCI layout", file)
	}
	t, err := openArchive(ctx, file)
	if err != nil {
		return nil, err
	}
	s, err := sourceOf(ctx, t, name, want)
	if err != nil {
		return nil, fmt.Errorf("reading archive %s: %w", file, err)
	}
	return s, nil
}

// Layout is like Archive, for an OCI image layout directory.
func Layout(ctx context.Context, dir, name string, want v1.Platform) (Source, error) {
	if _, err := os.ReadDir(dir); err != nil {
		return nil, fmt.Errorf("reading OCI layout %s: %w", dir, err)
	}
	t := dirTree(dir)
	if _, ok := t.size(indexFile); !ok {
		return nil, fmt.Errorf("reading OCI layout %s: %s not found", dir, indexFile)
	}
	s, err := sourceOf(ctx, t, name, want)
	if err != nil {
		return nil, fmt.Errorf("reading OCI layout %s: %w", dir, err)
	}
	return s, nil
}

func sourceOf(ctx context.Context, t tree, name string, want v1.Platform) (*files, error) {
	s := &files{tree: t, layer: map[v1.Hash]string{}}
	_, oci := t.size(indexFile)
	_, docker := t.size(ManifestFile)
	var err error
	switch {
	case oci:
		err = s.readIndex(want)
	case docker:
		err = s.readDocker(ctx, want)
	default:
		err = errors.New(`not an OCI layout or a "docker save" archive`)
	}
	if err == nil && docker {
		s.addDockerNames()
	}
	if err == nil {
		err = s.name(name)
	}
	return s, err
}

func (s *files) Images() []*Image { return s.images }

func (s *files) Read(ctx context.Context, wanted map[v1.Hash]bool, put func(l Layer, r io.Reader) error) error {
	names, layers := map[string]bool{}, map[string]Layer{}
	for _, l := range layersOf(s.images, wanted) {
		names[s.layer[l.Digest]], layers[s.layer[l.Digest]] = true, l
	}
	return s.tree.read(ctx, names, func(name string, r io.Reader) error {
		if err := put(layers[name], Verify(r, layers[name])); err != nil {
			return fmt.Errorf("layer %s: %w", layers[name].Digest, err)
		}
		return nil
	})
}

// name sets the image's name if the source holds a single, unnamed image. It returns an error if
// any image remains unnamed.
func (s *files) name(name string) error {
	if len(s.images) == 0 {
		return errors.New("no images found")
	}
	for _, img := range s.images {
		if len(img.Names) > 0 {
			continue
		}
		if name == "" {
			return fmt.Errorf("image %s has no name; set one by using --name together with --archive or --oci-layout", img.ID)
		}
		if len(s.images) > 1 {
			return errors.New("cannot apply one name to multiple images")
		}
		whole, err := QualifiedName(name)
		if err != nil {
			return err
		}
		img.Names = []string{whole}
	}
	return nil
}

// add adds an image, or merges its names into an identical image that was added earlier.
func (s *files) add(img *Image) {
	i := slices.IndexFunc(s.images, func(o *Image) bool {
		return o.ID == img.ID && bytes.Equal(o.Manifest, img.Manifest)
	})
	if i < 0 {
		s.images = append(s.images, img)
		return
	}
	s.images[i].Digests = append(s.images[i].Digests, img.Digests...)
	for _, n := range img.Names {
		if !slices.Contains(s.images[i].Names, n) {
			s.images[i].Names = append(s.images[i].Names, n)
		}
	}
}

// readDocker reads manifest.json.
func (s *files) readDocker(ctx context.Context, want v1.Platform) error {
	entries, err := s.entries()
	if err != nil {
		return err
	}
	for _, e := range entries {
		if err := s.readEntry(ctx, e, want); err != nil {
			return fmt.Errorf("image %s: %w", cmp.Or(cmp.Or(e.RepoTags...), e.Config), err)
		}
	}
	return nil
}

func (s *files) entries() (list []entry, err error) {
	text, err := s.tree.text(ManifestFile)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, fmt.Errorf("%s: %w", ManifestFile, err)
	}
	return list, nil
}

func (s *files) readEntry(ctx context.Context, e entry, want v1.Platform) error {
	config, err := s.tree.text(e.Config)
	if err != nil {
		return fmt.Errorf("reading config: %w", err)
	}
	img := &Image{Layers: make([]Layer, len(e.Layers))}
	if img.Names, err = qualifiedNames(e.RepoTags); err != nil {
		return err
	}
	if err := img.setConfig(config, &want); err != nil {
		return err
	}
	for i, name := range e.Layers {
		if err := s.dockerLayer(ctx, &img.Layers[i], name); err != nil {
			return fmt.Errorf("layer %d: %w", i+1, err)
		}
	}
	s.add(img)
	return nil
}

// dockerLayer determines a layer's digest, size and media type, which a Docker archive does not
// record.
func (s *files) dockerLayer(ctx context.Context, l *Layer, name string) error {
	head, err := s.tree.head(name)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	l.Size, _ = s.tree.size(name)
	switch c := compression.Detect(head); c {
	case compression.None:
		l.Digest, l.Media = l.DiffID, types.DockerUncompressedLayer
	case compression.Gzip:
		l.Media = types.DockerLayer
		if l.Digest, err = s.hash(ctx, name, l.DiffID); err != nil {
			return err
		}
	default:
		return fmt.Errorf("%s is a %s, but a layer must be a tar or a tar.gz", name, c.Extension())
	}
	s.layer[l.Digest] = name
	return nil
}

// hash returns the digest of a gzip-compressed layer and verifies its diff ID.
func (s *files) hash(ctx context.Context, name string, diffID v1.Hash) (v1.Hash, error) {
	packed, plain := digest.Canonical.Digester(), digest.Canonical.Digester()
	err := s.tree.read(ctx, map[string]bool{name: true}, func(_ string, r io.Reader) error {
		all := io.TeeReader(r, packed.Hash())
		unzip, err := gzip.NewReader(all)
		if err == nil {
			_, err = io.Copy(plain.Hash(), unzip)
		}
		if err == nil {
			_, err = io.Copy(io.Discard, all)
		}
		return err
	})
	if err != nil || plain.Digest().String() != diffID.String() {
		return v1.Hash{}, errors.Join(fmt.Errorf("%s: %w", name, errDigest), err)
	}
	return v1.NewHash(packed.Digest().String())
}

// addDockerNames names the unnamed images of an OCI layout, using Docker's manifest.json.
func (s *files) addDockerNames() {
	entries, err := s.entries()
	if err != nil {
		return
	}
	for _, img := range s.images {
		for _, e := range entries {
			text, err := s.tree.text(e.Config)
			if err != nil || len(img.Names) > 0 || hashOf(text) != img.ID {
				continue
			}
			img.Names, _ = qualifiedNames(e.RepoTags)
		}
	}
}
