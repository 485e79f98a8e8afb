package main

import (
	"archive/tar"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"

	"github.com/opencontainers/go-digest"
	"go.podman.io/storage"
)

const (
	// planFile is the first file in the tar stream. It lists each image's layers, lowest first.
	planFile = "layers.json"
	// layerMark marks a tar entry as an image layer. It is stored in the header's Uname field.
	layerMark = "layer"
	// maxPlan is the maximum size of layers.json in bytes.
	maxPlan = 4 << 20
)

// planned is one layer's entry in layers.json.
type planned struct {
	File   string        `json:"file"`
	DiffID digest.Digest `json:"diffID"`
}

// importLayered imports images from a tar stream. Each layer is written directly to the image store
// if its parent layer is already there. All other files are written to dir, which is then imported
// as an OCI layout.
func importLayered(ctx context.Context, store storage.Store, r io.Reader, dir string) (err error) {
	s := &stream{store: store, dir: dir, layers: map[string]place{}}
	defer func() {
		if err != nil {
			s.undo()
		}
	}()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	if s.root, err = os.OpenRoot(dir); err != nil {
		return err
	}
	defer s.root.Close()
	for files := tar.NewReader(r); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		if err == nil {
			err = ctx.Err()
		}
		if err == nil {
			err = s.file(h, files)
		}
		if err != nil {
			return fmt.Errorf("reading the stream: %w", err)
		}
	}
	return importFolder(ctx, store, dir)
}

type stream struct {
	store  storage.Store
	dir    string
	root   *os.Root
	layers map[string]place // by entry name
	made   []string         // IDs of the layers created
}

// place identifies a layer's position in the store.
type place struct {
	id, parent string
	diffID     digest.Digest
}

func (s *stream) file(h *tar.Header, r io.Reader) error {
	name := path.Clean(h.Name)
	switch l, known := s.layers[name]; {
	case name == planFile:
		return s.plan(r)
	case known && s.store.Exists(l.id):
		// The image store already has this layer, but compressed differently. Write the file to disk
		// anyway, because the import needs it to recognize the existing layer.
	case h.Uname == layerMark && known && (l.parent == "" || s.store.Exists(l.parent)):
		return s.put(l, digest.Digest("sha256:"+path.Base(name)), h.Size, r)
	case h.Typeflag != tar.TypeReg:
		return nil
	}
	if err := s.root.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := s.root.Create(name)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, r)
	return errors.Join(err, f.Close())
}

// plan parses layers.json and computes the ID that each layer will have in the image store.
func (s *stream) plan(r io.Reader) error {
	var images [][]planned
	if err := json.NewDecoder(io.LimitReader(r, maxPlan)).Decode(&images); err != nil {
		return fmt.Errorf("parsing layers.json: %w", err)
	}
	for _, layers := range images {
		parent := ""
		for _, l := range layers {
			if err := l.DiffID.Validate(); err != nil {
				return fmt.Errorf("invalid diff ID in layers.json: %w", err)
			}
			id := layerID(parent, l.DiffID)
			s.layers[path.Clean(l.File)] = place{id, parent, l.DiffID}
			parent = id
		}
	}
	return nil
}

// layerID returns the ID that a pull gives a layer.
func layerID(parent string, diffID digest.Digest) string {
	if parent == "" {
		return diffID.Encoded()
	}
	return digest.Canonical.FromString(parent + "+" + diffID.Encoded()).Encoded()
}

// put creates a layer in the store and verifies its digests.
func (s *stream) put(l place, blob digest.Digest, size int64, r io.Reader) error {
	sum := digest.Canonical.Digester()
	all := io.TeeReader(r, sum.Hash())
	options := &storage.LayerOptions{OriginalDigest: blob, OriginalSize: &size}
	if blob == l.diffID {
		options.UncompressedDigest = blob // verified below
	}
	layer, _, err := s.store.PutLayer(l.id, l.parent, nil, "", false, options, all)
	if errors.Is(err, storage.ErrDuplicateID) {
		_, err = io.Copy(io.Discard, r)
		return err
	}
	if err != nil {
		return fmt.Errorf("layer %s: %w", l.diffID, err)
	}
	s.made = append(s.made, l.id)
	if _, err := io.Copy(io.Discard, all); err != nil {
		return fmt.Errorf("layer %s: %w", l.diffID, err)
	}
	if sum.Digest() != blob || layer.UncompressedDigest != l.diffID {
		return fmt.Errorf("layer %s: digest mismatch, got %s", l.diffID, layer.UncompressedDigest)
	}
	return nil
}

// undo deletes the layers that this import created, unless an image uses them.
func (s *stream) undo() {
	for i := len(s.made) - 1; i >= 0; i-- {
		_ = s.store.DeleteLayer(s.made[i]) // fails if an image uses the layer
	}
}
