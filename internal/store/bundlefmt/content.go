package bundlefmt

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/partial"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/klauspost/compress/zstd"

	"github.com/kluster-project/kluster/internal/base/limit"
)

// Image is a container image in a bundle.
type Image struct {
	Ref string
	v1.Image
}

// Output is a directory of the build cache.
type Output struct {
	Name  string
	files []file
	raw   []byte // the manifest
	from  blobOpener
}

type file struct {
	title string
	mode  fs.FileMode
	size  int64
	blob  v1.Hash
}

// blobOpener opens a layer or file in a bundle or a registry.
type blobOpener func(digest v1.Hash) (io.ReadCloser, error)

func (b *Bundle) blob(digest v1.Hash) (io.ReadCloser, error) {
	r, err := b.open(blobName(digest))
	if err != nil {
		return nil, err
	}
	return io.NopCloser(r), nil
}

func (b *Bundle) readIndex() error {
	text, err := b.text(indexFile)
	if err != nil {
		return err
	}
	index, err := v1.ParseIndexManifest(bytes.NewReader(text))
	if err != nil {
		return damaged("%s: %v", indexFile, err)
	}
	for _, d := range index.Manifests {
		text, err := b.text(blobName(d.Digest))
		if err != nil {
			return err
		}
		m, err := v1.ParseManifest(bytes.NewReader(text))
		if err != nil {
			return damaged("manifest %s: %v", d.Digest, err)
		}
		for _, l := range m.Layers { // check that all layers exist
			if _, err := b.open(blobName(l.Digest)); err != nil {
				return err
			}
		}
		if name := d.Annotations[outputKey]; name != "" {
			out, err := newOutput(name, m, text, b.blob)
			if err != nil {
				return err
			}
			b.Outputs = append(b.Outputs, out)
			continue
		}
		config, err := b.text(blobName(m.Config.Digest))
		if err != nil {
			return err
		}
		img, err := newImage(d.Annotations[refKey], m, text, config, b.blob)
		if err != nil {
			return err
		}
		b.Images = append(b.Images, img)
	}
	return nil
}

func newOutput(name string, m *v1.Manifest, raw []byte, from blobOpener) (Output, error) {
	out := Output{Name: name, raw: raw, from: from}
	if !outputPattern.MatchString(name) {
		return out, damaged("invalid cache entry name %q", name)
	}
	for _, d := range m.Layers {
		f := file{title: d.Annotations[titleKey], blob: d.Digest}
		mode, err := strconv.ParseUint(d.Annotations[modeKey], 8, 32)
		if err != nil || fs.FileMode(mode).Perm() != fs.FileMode(mode) {
			return out, damaged("cache entry %s: invalid file mode %q", name, d.Annotations[modeKey])
		}
		f.mode = fs.FileMode(mode)
		f.size, err = strconv.ParseInt(d.Annotations[sizeKey], 10, 64)
		if err != nil || f.size < 0 {
			return out, damaged("cache entry %s: invalid file size %q", name, d.Annotations[sizeKey])
		}
		if !filepath.IsLocal(filepath.FromSlash(f.title)) {
			return out, damaged("cache entry %s: invalid file name %q", name, f.title)
		}
		out.files = append(out.files, f)
	}
	return out, nil
}

func newImage(ref string, m *v1.Manifest, raw, config []byte, from blobOpener) (Image, error) {
	if ref == "" {
		return Image{}, damaged("an image has no name")
	}
	file, err := v1.ParseConfigFile(bytes.NewReader(config))
	if err != nil {
		return Image{}, damaged("image %s: invalid config: %v", ref, err)
	}
	if len(file.RootFS.DiffIDs) != len(m.Layers) {
		return Image{}, damaged("image %s: the manifest lists %d layers, but the config lists %d", ref, len(m.Layers), len(file.RootFS.DiffIDs))
	}
	img := image{raw: raw, config: config, layers: map[v1.Hash]layer{}}
	for i, d := range m.Layers {
		l := layer{d: d, diffID: file.RootFS.DiffIDs[i], from: from}
		l.plain, err = strconv.ParseInt(d.Annotations[sizeKey], 10, 64)
		if err != nil || d.MediaType != types.OCILayerZStd {
			return Image{}, damaged("image %s: layer %s must be zstd-compressed and have a size annotation", ref, d.Digest)
		}
		img.layers[d.Digest] = l
	}
	whole, err := partial.CompressedToImage(img)
	if err != nil {
		return Image{}, fmt.Errorf("image %s: %w", ref, err)
	}
	return Image{ref, whole}, nil
}

// image implements partial.CompressedImageCore.
type image struct {
	raw, config []byte
	layers      map[v1.Hash]layer
}

func (i image) RawManifest() ([]byte, error)        { return i.raw, nil }
func (i image) RawConfigFile() ([]byte, error)      { return i.config, nil }
func (i image) MediaType() (types.MediaType, error) { return types.OCIManifestSchema1, nil }
func (i image) LayerByDigest(h v1.Hash) (partial.CompressedLayer, error) {
	l, ok := i.layers[h]
	if !ok {
		return nil, fmt.Errorf("the image has no layer %s", h)
	}
	return l, nil
}

type layer struct {
	d      v1.Descriptor
	diffID v1.Hash
	plain  int64
	from   blobOpener
}

func (l layer) Digest() (v1.Hash, error)            { return l.d.Digest, nil }
func (l layer) DiffID() (v1.Hash, error)            { return l.diffID, nil }
func (l layer) Size() (int64, error)                { return l.d.Size, nil }
func (l layer) MediaType() (types.MediaType, error) { return l.d.MediaType, nil }

// UncompressedSize returns the recorded size, so that the "partial" package need not decompress the
// layer to measure it.
func (l layer) UncompressedSize() (int64, error) { return l.plain, nil }

func (l layer) Compressed() (io.ReadCloser, error) { return l.from(l.d.Digest) }

// Size returns the total uncompressed size of o's files in bytes.
func (o Output) Size() (bytes int64) {
	for _, f := range o.files {
		bytes += f.size
	}
	return bytes
}

// Unpack extracts the files into dir. It calls progress with the size of each write.
func (o Output) Unpack(ctx context.Context, dir string, progress func(n int64)) error {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return fmt.Errorf("cache entry %s: %w", o.Name, err)
	}
	defer root.Close()
	for _, f := range o.files {
		if err := o.unpack(ctx, root, f, progress); err != nil {
			return fmt.Errorf("cache entry %s: %s: %w", o.Name, f.title, err)
		}
	}
	return nil
}

func (o Output) unpack(ctx context.Context, root *os.Root, f file, progress func(n int64)) (err error) {
	r, err := o.from(f.blob)
	if err != nil {
		return err
	}
	defer r.Close()
	name := filepath.FromSlash(f.title)
	if err := root.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	out, err := root.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, out.Close()) }()
	if err := out.Chmod(f.mode); err != nil { // override the umask
		return err
	}
	z, err := zstd.NewReader(limit.UntilDone(ctx, r), zstd.WithDecoderMaxWindow(limit.ZstdWindow))
	if err != nil {
		return err
	}
	defer z.Close()
	n, err := io.Copy(out, io.LimitReader(WithProgress(z, progress), f.size+1))
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err == nil && n != f.size {
		err = damaged("file size is not the expected %d bytes", f.size)
	}
	return err
}
