package snapshotfmt

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/limit"
	"github.com/kluster-project/kluster/internal/base/tarstream"
)

// A snapshot file is a tar archive of an OCI image layout, optionally encrypted with age.
const (
	layoutFile = "oci-layout"
	indexFile  = "index.json"
	blobDir    = "blobs/sha256/"
)

// WriteArchive writes the OCI layout, including only the given layers. The index is written last.
func (s *Snapshot) WriteArchive(ctx context.Context, w io.Writer, layers []Blob) error {
	manifest, content := s.Content.manifest(), encode.JSON(s.Content)
	entry := blobOf(manifest).as(types.OCIManifestSchema1)
	entry.Annotations = map[string]string{"org.opencontainers.image.ref.name": s.Content.Name}

	a := archive{to: tar.NewWriter(w)}
	a.text(layoutFile, []byte(`{"imageLayoutVersion":"1.0.0"}`))
	for _, b := range layers {
		a.file(blobDir+b.Digest.Hex, b.Size, func(w io.Writer) error { return s.source.Copy(ctx, b, w) })
	}
	a.text(blobDir+blobOf(content).Digest.Hex, content)
	a.text(blobDir+entry.Digest.Hex, manifest)
	a.text(indexFile, encode.JSON(v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex, Manifests: []v1.Descriptor{entry}}))
	if a.err != nil {
		return a.err
	}
	return a.to.Close()
}

// archive is a tar writer that stops at the first error.
type archive struct {
	to  *tar.Writer
	err error
}

func (a *archive) file(name string, size int64, write func(io.Writer) error) {
	if a.err == nil {
		a.err = a.to.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: size})
	}
	if a.err == nil {
		a.err = write(a.to)
	}
}

func (a *archive) text(name string, data []byte) { a.file(name, int64(len(data)), writes(data)) }

// CheckFile returns an error if the file already exists or its directory is not writable.
func CheckFile(name string) error {
	if _, err := os.Lstat(name); err == nil {
		return failure.New(name+" already exists", failure.Exit(failure.CodeUsage), failure.Hint("choose another file name, or remove the file"))
	}
	if err := host.MayWrite(filepath.Dir(name)); err != nil {
		return failure.With(fmt.Errorf("checking the directory of %s: %w", name, err), failure.Exit(failure.CodeUsage))
	}
	return nil
}

// WriteFile writes the snapshot to a new file with mode 0600, encrypted if there are recipients.
func (s *Snapshot) WriteFile(ctx context.Context, name string, to []Recipient) error {
	return host.WriteAtomic(name, 0o600, func(w io.Writer) error {
		if err := encrypt(w, to, func(w io.Writer) error { return s.WriteArchive(ctx, w, s.Content.Blobs()) }); err != nil {
			return err
		}
		return CheckFile(name) // the file may have been created in the meantime
	})
}

// OpenFile opens a snapshot file and verifies the digests of all its blobs.
func OpenFile(ctx context.Context, name string, keys Keys) (*Snapshot, error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, failure.With(errors.Unwrap(err), failure.Exit(failure.CodeUsage))
	}
	if !info.Mode().IsRegular() {
		return nil, failure.New("not a regular file", failure.Exit(failure.CodeUsage))
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, failure.With(errors.Unwrap(err), failure.Exit(failure.CodeUsage))
	}
	s, err := openArchive(ctx, f, info.Size(), keys)
	if err != nil {
		f.Close()
	}
	return s, err
}

func openArchive(ctx context.Context, f *os.File, size int64, keys Keys) (*Snapshot, error) {
	plain, err := keys.decrypt(io.NewSectionReader(f, 0, size))
	if err != nil {
		return nil, err
	}
	from := &sections{parts: map[v1.Hash]*io.SectionReader{}, files: []*os.File{f}}
	index, err := scan(plain, from.parts)
	if err != nil {
		return nil, err
	}
	manifest, err := readDocument(ctx, from, index.Manifests[0])
	if err != nil {
		return nil, err
	}
	s, err := openArtifact(ctx, manifest, from)
	if err != nil {
		return nil, err
	}
	for _, b := range s.Content.Blobs() {
		if err := s.Copy(ctx, b, io.Discard); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// scan records the position of each blob in an OCI layout and returns the index, which must have
// exactly one entry.
func scan(from *io.SectionReader, blobs map[v1.Hash]*io.SectionReader) (index *v1.IndexManifest, err error) {
	isLayout := false
	err = tarstream.Index(from, func(h *tar.Header, at int64, content io.Reader) (err error) {
		switch name := path.Clean(h.Name); {
		case name == layoutFile:
			isLayout = true
		case name == indexFile:
			index, err = readIndex(content)
		case strings.HasPrefix(name, blobDir) && at != tarstream.NoOffset:
			blobs[v1.Hash{Algorithm: "sha256", Hex: path.Base(name)}] = io.NewSectionReader(from, at, h.Size)
		}
		return err
	})
	switch {
	case !isLayout:
		return nil, ErrForeign
	case err != nil:
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	case index == nil:
		return nil, fmt.Errorf("%w: %s is missing", ErrDamaged, indexFile)
	case len(index.Manifests) != 1:
		return nil, ErrForeign
	}
	return index, nil
}

func readIndex(r io.Reader) (*v1.IndexManifest, error) {
	text, err := limit.ReadAll(r, maxDocument)
	if err != nil {
		return nil, err
	}
	if err := limit.CheckJSON(text); err != nil {
		return nil, err
	}
	return v1.ParseIndexManifest(bytes.NewReader(text))
}
