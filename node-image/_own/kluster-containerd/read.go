package main

import (
	"archive/tar"
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strings"

	"github.com/containerd/containerd/v2/pkg/archive"
	"github.com/containerd/containerd/v2/pkg/archive/compression"
	"github.com/opencontainers/go-digest"
)

const (
	// planFile is the tar entry that lists each image's layers in order.
	planFile = "layers.json"
	// layerMark is the owner name (Uname) that marks a tar entry as an image layer.
	layerMark = "layer"
	// maxTexts limits the total size of the archive's metadata files, which are kept in memory.
	maxTexts = 64 << 20
)

// content holds the layers and metadata files read from the image archive.
type content struct {
	texts  []text
	layers map[string]*layer // by entry name
}

// text is a metadata file, such as a manifest or image config.
type text struct {
	name string
	data []byte
}

// layer is an unpacked layer.
type layer struct {
	dir    string // holds the files; "" once they are moved to a snapshot
	diffID string
	// implied lists the parent directories that have no tar entry of their own, outermost first.
	// They inherit their attributes from lower layers.
	implied []string
}

// read unpacks the layers of an image archive into subdirectories of dir.
func read(ctx context.Context, r io.Reader, dir string) (*content, error) {
	c := &content{layers: map[string]*layer{}}
	left := int64(maxTexts)
	for files := tar.NewReader(bufio.NewReaderSize(r, 1<<20)); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return c, nil
		}
		if err != nil {
			return nil, fmt.Errorf("reading the stream: %w", err)
		}
		name := path.Clean(h.Name)
		if h.Uname == layerMark {
			l := &layer{dir: filepath.Join(dir, path.Base(name))}
			if err := l.unpack(ctx, files); err != nil {
				return nil, fmt.Errorf("unpacking layer %s: %w", path.Base(name), err)
			}
			c.layers[name] = l
			continue
		}
		if name == planFile {
			continue // the layer order is read from manifest.json instead
		}
		if left -= h.Size; left < 0 {
			return nil, errors.New("reading the stream: metadata files exceed the size limit")
		}
		data, err := io.ReadAll(files)
		if err != nil {
			return nil, fmt.Errorf("reading the stream: %w", err)
		}
		c.texts = append(c.texts, text{name, data})
	}
}

// unpack extracts a layer into a new directory, in the format of an overlayfs upper directory.
func (l *layer) unpack(ctx context.Context, r io.Reader) error {
	if err := os.MkdirAll(l.dir, 0o755); err != nil {
		return err
	}
	plain, err := compression.DecompressStream(r)
	if err != nil {
		return err
	}
	defer plain.Close()
	sum := digest.Canonical.Digester()
	all := io.TeeReader(plain, sum.Hash())
	_, err = archive.Apply(ctx, l.dir, all,
		archive.WithConvertWhiteout(archive.OverlayConvertWhiteout), archive.WithFilter(l.noteImplied(map[string]bool{".": true})))
	if err == nil {
		_, err = io.Copy(io.Discard, all) // hash the padding after the end of the archive
	}
	l.diffID = sum.Digest().String()
	return err
}

// noteImplied returns a tar filter that collects implicit directories in l.implied. For example,
// "a" is implicit if the archive has "a/b" without an earlier entry for "a".
func (l *layer) noteImplied(named map[string]bool) archive.Filter {
	return func(h *tar.Header) (bool, error) {
		name := path.Clean(strings.TrimPrefix(path.Clean("/"+h.Name), "/"))
		if h.Typeflag == tar.TypeDir {
			named[name] = true
		}
		var missing []string
		for dir := path.Dir(name); !named[dir]; dir = path.Dir(dir) {
			named[dir] = true
			missing = append([]string{dir}, missing...)
		}
		l.implied = append(l.implied, missing...)
		return true, nil
	}
}

func (c *content) text(name string) []byte {
	for _, t := range c.texts {
		if t.name == path.Clean(name) {
			return t.data
		}
	}
	return nil
}

// The "name" method registers the images in containerd by importing their metadata with ctr.
func (c *content) name(ctx context.Context) error {
	var stream bytes.Buffer
	out := tar.NewWriter(&stream)
	for _, t := range c.texts {
		if err := out.WriteHeader(&tar.Header{Name: t.name, Mode: 0o644, Size: int64(len(t.data))}); err != nil {
			return err
		}
		if _, err := out.Write(t.data); err != nil {
			return err
		}
	}
	if err := out.Close(); err != nil {
		return err
	}
	cmd := exec.CommandContext(ctx, "ctr", "--namespace", namespace, "images", "import", "--snapshotter", snapshotter, "-")
	cmd.Stdin = &stream
	if said, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("importing image metadata: %w: %s", err, bytes.TrimSpace(said))
	}
	return nil
}
