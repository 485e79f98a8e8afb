package bundlefmt

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/klauspost/compress/zstd"

	"github.com/kluster-project/kluster/internal/base/encode"
)

// Writer writes a bundle. It must not be used after an error.
type Writer struct {
	tar     *tar.Writer
	tmp     string
	index   v1.IndexManifest
	sums    strings.Builder
	have    map[string]bool          // members already written
	layers  map[string]v1.Descriptor // by diff ID
	written int64
}

// NewWriter starts writing a bundle to w. contents describes the bundle, binary is the path of the
// kluster binary, and tmp is a directory for temporary files.
func NewWriter(w io.Writer, tmp string, contents Contents, binary string) (*Writer, error) {
	b := &Writer{
		tmp: tmp, have: map[string]bool{}, layers: map[string]v1.Descriptor{},
		index: v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex, Manifests: []v1.Descriptor{}},
	}
	b.tar = tar.NewWriter(io.MultiWriter(w, sizeWriter(func(n int64) { b.written += n })))
	contents.Format = Format
	if err := b.text(contentsFile, append(encode.Indented(contents), '\n')); err != nil {
		return nil, err
	}
	if err := b.binary(binaryFile, binary); err != nil {
		return nil, err
	}
	return b, b.text(layoutFile, []byte(layoutText))
}

// Is reports whether r starts with the header of a bundle.
func Is(r io.Reader) bool {
	first, err := tar.NewReader(r).Next()
	return err == nil && first.Name == contentsFile
}

// sizeWriter is a writer that discards the data and reports the size of each write.
type sizeWriter func(n int64)

func (report sizeWriter) Write(p []byte) (int, error) {
	if report != nil {
		report(int64(len(p)))
	}
	return len(p), nil
}

// Size returns the number of bytes written so far.
func (b *Writer) Size() int64 { return b.written }

func (b *Writer) binary(name, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("reading %s: %w", name, err)
	}
	return b.member(name, 0o755, info.Size(), f)
}

// member writes a file to the archive and records its checksum.
func (b *Writer) member(name string, mode, size int64, r io.Reader) error {
	h := sha256.New()
	err := b.tar.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: name, Mode: mode, Size: size})
	if err == nil {
		_, err = io.Copy(io.MultiWriter(b.tar, h), r)
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	b.have[name] = true
	fmt.Fprintf(&b.sums, "%x  %s\n", h.Sum(nil), name)
	return nil
}

func (b *Writer) text(name string, data []byte) error {
	return b.member(name, 0o644, int64(len(data)), bytes.NewReader(data))
}

// blob writes a small blob unless it was already written.
func (b *Writer) blob(media types.MediaType, data []byte) (v1.Descriptor, error) {
	sum := sha256.Sum256(data)
	d := v1.Descriptor{MediaType: media, Size: int64(len(data)), Digest: v1.Hash{Algorithm: "sha256", Hex: hex.EncodeToString(sum[:])}}
	if b.have[blobName(d.Digest)] {
		return d, nil
	}
	return d, b.text(blobName(d.Digest), data)
}

// compressed writes r as a compressed blob, and also returns the uncompressed size. It uses a
// temporary file, because the tar header needs the compressed size in advance.
func (b *Writer) compressed(media types.MediaType, r io.Reader) (d v1.Descriptor, size int64, err error) {
	f, err := os.CreateTemp(b.tmp, "bundle-")
	if err != nil {
		return d, 0, fmt.Errorf("creating a temporary file: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	sum := sha256.New()
	z, err := zstd.NewWriter(io.MultiWriter(f, sum, sizeWriter(func(n int64) { d.Size += n })))
	if err != nil {
		return d, 0, fmt.Errorf("compressing: %w", err)
	}
	size, err = io.Copy(z, r)
	if err = errors.Join(err, z.Close()); err != nil {
		return d, 0, fmt.Errorf("compressing: %w", err)
	}
	d.MediaType, d.Digest = media, v1.Hash{Algorithm: "sha256", Hex: hex.EncodeToString(sum.Sum(nil))}
	if b.have[blobName(d.Digest)] {
		return d, size, nil
	}
	return d, size, b.member(blobName(d.Digest), 0o644, d.Size, io.NewSectionReader(f, 0, d.Size))
}

// HasLayer reports whether the layer with this diff ID has been written.
func (b *Writer) HasLayer(diffID string) bool {
	_, ok := b.layers[diffID]
	return ok
}

// Layer writes a layer. r is the uncompressed content and must match diffID.
func (b *Writer) Layer(diffID string, r io.Reader) error {
	if b.HasLayer(diffID) {
		return nil
	}
	sum := sha256.New()
	d, size, err := b.compressed(types.OCILayerZStd, io.TeeReader(r, sum))
	if err != nil {
		return fmt.Errorf("layer %s: %w", diffID, err)
	}
	if got := "sha256:" + hex.EncodeToString(sum.Sum(nil)); got != diffID {
		return fmt.Errorf("layer %s has unexpected digest %s", diffID, got)
	}
	d.Annotations = map[string]string{sizeKey: strconv.FormatInt(size, 10)}
	b.layers[diffID] = d
	return nil
}

// Image adds an image with the given config. All its layers must already be written.
func (b *Writer) Image(ref string, config []byte) error {
	file, err := v1.ParseConfigFile(bytes.NewReader(config))
	if err != nil {
		return fmt.Errorf("image %s: reading config: %w", ref, err)
	}
	m := v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1}
	if m.Config, err = b.blob(types.OCIConfigJSON, config); err != nil {
		return err
	}
	for _, id := range file.RootFS.DiffIDs {
		d, ok := b.layers[id.String()]
		if !ok {
			return fmt.Errorf("image %s: layer %s has not been written", ref, id)
		}
		m.Layers = append(m.Layers, d)
	}
	return b.manifest(m, map[string]string{refKey: ref}, &v1.Platform{OS: file.OS, Architecture: file.Architecture})
}

// manifest writes a manifest and adds it to the index.
func (b *Writer) manifest(m v1.Manifest, annotations map[string]string, platform *v1.Platform) error {
	d, err := b.blob(m.MediaType, encode.JSON(m))
	d.Annotations, d.Platform, d.ArtifactType = annotations, platform, m.ArtifactType
	b.index.Manifests = append(b.index.Manifests, d)
	return err
}

// Output adds a build cache directory to the bundle. It calls progress with the size of each read.
func (b *Writer) Output(name, dir string, progress func(n int64)) error {
	if !outputPattern.MatchString(name) {
		return fmt.Errorf("invalid cache entry name %q", name)
	}
	m := v1.Manifest{SchemaVersion: 2, MediaType: types.OCIManifestSchema1, ArtifactType: string(outputType)}
	var err error
	if m.Config, err = b.blob(emptyType, []byte("{}")); err != nil {
		return err
	}
	err = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		rel, err := filepath.Rel(dir, path)
		if err != nil {
			return err
		}
		d, err := b.file(path, filepath.ToSlash(rel), progress)
		m.Layers = append(m.Layers, d)
		return err
	})
	if err != nil {
		return fmt.Errorf("cache entry %s: %w", name, err)
	}
	return b.manifest(m, map[string]string{outputKey: name}, nil)
}

func (b *Writer) file(path, title string, progress func(n int64)) (v1.Descriptor, error) {
	f, err := os.Open(path)
	if err != nil {
		return v1.Descriptor{}, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return v1.Descriptor{}, err
	}
	if !info.Mode().IsRegular() {
		return v1.Descriptor{}, fmt.Errorf("%s is not a regular file", title)
	}
	d, _, err := b.compressed(fileType, WithProgress(f, progress))
	d.Annotations = map[string]string{
		titleKey: title, modeKey: strconv.FormatUint(uint64(info.Mode().Perm()), 8), sizeKey: strconv.FormatInt(info.Size(), 10),
	}
	return d, err
}

// WithProgress wraps r and calls progress with the size of each read. progress may be nil.
func WithProgress(r io.Reader, progress func(n int64)) io.Reader {
	return io.TeeReader(r, sizeWriter(progress))
}

// Close writes the index and the checksums. It does not close the underlying writer.
func (b *Writer) Close() error {
	if err := b.text(indexFile, encode.JSON(b.index)); err != nil {
		return err
	}
	sums := b.sums.String() // SHA256SUMS does not list itself
	if err := b.text(sumsFile, []byte(sums)); err != nil {
		return err
	}
	if err := b.tar.Close(); err != nil {
		return fmt.Errorf("writing the bundle: %w", err)
	}
	return nil
}
