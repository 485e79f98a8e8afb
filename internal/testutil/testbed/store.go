// Package testbed is a fake download server and image registry for tests, with fault injection. It
// serves https://HOST/PATH at /HOST/PATH, which is where kluster looks when KLUSTER_UPSTREAM is set
// to the server's URL.
package testbed

import (
	"archive/tar"
	"bytes"
	_ "crypto/sha256" // go-digest only uses hashes that are linked in
	"errors"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/klauspost/compress/gzip"
	"github.com/opencontainers/go-digest"
)

// Store is the directory that holds the files and images to serve. Its layout is files/HOST/PATH,
// blobs/SHA256 and tags/HOST/REPOSITORY/_TAG.
type Store string

// Path returns the file that is served for an upstream URL.
func (s Store) Path(address string) (string, error) {
	u, err := url.Parse(address)
	if err != nil {
		return "", err
	}
	return s.path("files", u.Host, u.Path), nil
}

func (s Store) path(elem ...string) string {
	return filepath.Join(string(s), filepath.Join(elem...))
}

// AddFile publishes data at an upstream URL and returns its digest.
func (s Store) AddFile(address string, data []byte) (digest.Digest, error) {
	return s.AddStream(address, bytesOf(data))
}

// AddStream publishes the output of the write function at an upstream URL and returns its digest.
func (s Store) AddStream(address string, write func(io.Writer) error) (digest.Digest, error) {
	file, err := s.Path(address)
	if err != nil {
		return "", err
	}
	sum := digest.Canonical.Digester()
	err = create(file, func(w io.Writer) error { return write(io.MultiWriter(w, sum.Hash())) })
	return sum.Digest(), err
}

// AddTarGz publishes an archive and returns its digest. members maps file names to contents; all
// files are executable.
func (s Store) AddTarGz(address string, members map[string][]byte) (digest.Digest, error) {
	return s.AddStream(address, func(w io.Writer) error {
		zw, err := gzip.NewWriterLevel(w, gzip.BestSpeed)
		if err != nil {
			return err
		}
		tw := tar.NewWriter(zw)
		for _, member := range slices.Sorted(maps.Keys(members)) {
			if err := tw.WriteHeader(&tar.Header{Name: member, Mode: 0o755, Size: int64(len(members[member]))}); err != nil {
				return err
			}
			if _, err := tw.Write(members[member]); err != nil {
				return err
			}
		}
		return errors.Join(tw.Close(), zw.Close())
	})
}

// AddImage publishes a multi-architecture index of images under a tag and returns its digest.
func (s Store) AddImage(ref string, images ...v1.Image) (digest.Digest, error) {
	var index v1.ImageIndex = empty.Index
	for _, image := range images {
		config, err := image.ConfigFile()
		if err != nil {
			return "", err
		}
		if _, err := s.addManifest(image); err != nil {
			return "", err
		}
		index = mutate.AppendManifests(index, mutate.IndexAddendum{Add: image, Descriptor: v1.Descriptor{Platform: config.Platform()}})
	}
	sum, err := s.addRaw(index.RawManifest)
	if err != nil {
		return "", err
	}
	return sum, s.tag(ref, sum)
}

// AddSingleImage publishes an image without an index and returns the digest of its manifest.
func (s Store) AddSingleImage(ref string, image v1.Image) (digest.Digest, error) {
	sum, err := s.addManifest(image)
	if err != nil {
		return "", err
	}
	return sum, s.tag(ref, sum)
}

func (s Store) addManifest(image v1.Image) (digest.Digest, error) {
	layers, err := image.Layers()
	if err != nil {
		return "", err
	}
	for _, layer := range layers {
		if err := s.addLayer(layer); err != nil {
			return "", err
		}
	}
	if _, err := s.addRaw(image.RawConfigFile); err != nil {
		return "", err
	}
	return s.addRaw(image.RawManifest)
}

func (s Store) addLayer(layer v1.Layer) error {
	sum, err := layer.Digest()
	if err != nil {
		return err
	}
	r, err := layer.Compressed()
	if err != nil {
		return err
	}
	defer r.Close()
	return create(s.path("blobs", sum.Hex), func(w io.Writer) error {
		_, err := io.Copy(w, r)
		return err
	})
}

func (s Store) addRaw(raw func() ([]byte, error)) (digest.Digest, error) {
	data, err := raw()
	if err != nil {
		return "", err
	}
	sum := digest.FromBytes(data)
	return sum, create(s.path("blobs", sum.Encoded()), bytesOf(data))
}

// Tagged returns the digest that a tag points to.
func (s Store) Tagged(ref string) (digest.Digest, error) {
	file, err := s.tagFile(ref)
	if err != nil {
		return "", err
	}
	sum, err := os.ReadFile(file)
	return digest.Digest(sum), err
}

func (s Store) tag(ref string, sum digest.Digest) error {
	file, err := s.tagFile(ref)
	if err != nil {
		return err
	}
	return create(file, bytesOf([]byte(sum)))
}

func (s Store) tagFile(ref string) (string, error) {
	tag, err := name.NewTag(ref)
	if err != nil {
		return "", err
	}
	host := tag.RegistryStr()
	if host == name.DefaultRegistry {
		host = "docker.io"
	}
	return s.path("tags", host, tag.RepositoryStr(), "_"+tag.TagStr()), nil
}

func bytesOf(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := io.Copy(w, bytes.NewReader(data))
		return err
	}
}

// create writes a file atomically, because a server may be reading the store.
func create(file string, write func(io.Writer) error) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(file), ".new-")
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if err := errors.Join(write(f), f.Close()); err != nil {
		return err
	}
	return os.Rename(f.Name(), file)
}
