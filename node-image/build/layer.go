package build

import (
	"archive/tar"
	"bufio"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// fileLayer is an uncompressed image layer stored in a file, so its digest equals its diff ID.
type fileLayer struct {
	path string
	meta layerMeta
}

type layerMeta struct {
	DiffID v1.Hash `json:"diffID"`
	Size   int64   `json:"size"`
}

func (l *fileLayer) Digest() (v1.Hash, error) { return l.meta.DiffID, nil }
func (l *fileLayer) DiffID() (v1.Hash, error) { return l.meta.DiffID, nil }
func (l *fileLayer) Size() (int64, error)     { return l.meta.Size, nil }

func (l *fileLayer) Compressed() (io.ReadCloser, error)   { return os.Open(l.path) }
func (l *fileLayer) Uncompressed() (io.ReadCloser, error) { return os.Open(l.path) }

func (l *fileLayer) MediaType() (types.MediaType, error) { return types.OCIUncompressedLayer, nil }

const (
	layerFile = "layer.tar"
	metaFile  = "layer.json"
)

// layer returns a cached image layer. On a cache miss, it calls fill to write the layer's files.
func (j *job) layer(ctx context.Context, step string, inputs any, fill func(*layerWriter)) (*fileLayer, error) {
	dir, err := j.step(ctx, step, inputs, func(dir string) error { return writeLayer(dir, fill) })
	if err != nil {
		return nil, err
	}
	return openLayer(dir)
}

// openLayer opens the layer that writeLayer stored in dir.
func openLayer(dir string) (*fileLayer, error) {
	l := &fileLayer{path: filepath.Join(dir, layerFile)}
	if err := readJSON(filepath.Join(dir, metaFile), &l.meta); err != nil {
		return nil, err
	}
	info, err := os.Stat(l.path)
	if err == nil && info.Size() != l.meta.Size {
		err = fmt.Errorf("%s has %d bytes, expected %d: remove its directory and try again", l.path, info.Size(), l.meta.Size)
	}
	return l, err
}

// writeLayer creates dir/layer.tar, calling fill to add the entries.
func writeLayer(dir string, fill func(*layerWriter)) error {
	_, err := storeLayerFile(dir, tarOf(fill))
	return err
}

// tarOf returns a function that writes a tar stream, calling fill to add the entries.
func tarOf(fill func(*layerWriter)) func(io.Writer) error {
	return func(to io.Writer) error {
		w := &layerWriter{tar: tar.NewWriter(to), seen: map[string]bool{}}
		if fill(w); w.err != nil {
			return w.err
		}
		return w.tar.Close()
	}
}

// storeLayerFile stores a tar stream as the layer in dir, and returns its diff ID.
func storeLayerFile(dir string, write func(io.Writer) error) (diffID v1.Hash, err error) {
	f, err := os.Create(filepath.Join(dir, layerFile))
	if err != nil {
		return diffID, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	h, count := sha256.New(), &nodeimage.Counter{}
	buf := bufio.NewWriterSize(io.MultiWriter(f, h, count), 1<<20)
	if err := errors.Join(write(buf), buf.Flush()); err != nil {
		return diffID, err
	}
	meta := layerMeta{DiffID: v1.Hash{Algorithm: "sha256", Hex: hex.EncodeToString(h.Sum(nil))}, Size: count.N}
	return meta.DiffID, writeJSON(filepath.Join(dir, metaFile), meta)
}

// layerWriter writes a reproducible tar archive: new entries are owned by root, all entries have
// the same timestamp, and parent directories come first.
type layerWriter struct {
	tar  *tar.Writer
	seen map[string]bool
	err  error // first error; later writes are skipped
}

func (w *layerWriter) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// entry copies a tar entry into the layer at the given path, keeping its owner, mode and xattrs.
func (w *layerWriter) entry(h *tar.Header, name string, r io.Reader) {
	if w.err != nil {
		return
	}
	out := *h
	out.Name = name
	if h.Typeflag == tar.TypeDir {
		out.Name += "/"
	}
	out.ModTime, out.AccessTime, out.ChangeTime = time.Unix(sourceDate, 0), time.Time{}, time.Time{}
	out.Uname, out.Gname, out.Format = "", "", tar.FormatPAX
	maps.DeleteFunc(out.PAXRecords, func(key, _ string) bool { return !strings.HasPrefix(key, "SCHILY.xattr.") })
	w.seen[name] = true
	if err := w.tar.WriteHeader(&out); err != nil {
		w.err = fmt.Errorf("%s: %w", name, err)
	} else if h.Typeflag == tar.TypeReg {
		_, w.err = io.Copy(w.tar, r)
	}
}

// add writes a root-owned entry, after any missing parent directories.
func (w *layerWriter) add(name string, h *tar.Header, r io.Reader) {
	name = strings.Trim(name, "/")
	if parent := path.Dir(name); parent != "." && !w.seen[parent] {
		w.dir(parent, 0o755)
	}
	w.entry(h, name, r)
}

func (w *layerWriter) dir(name string, mode int64) {
	w.add(name, &tar.Header{Typeflag: tar.TypeDir, Mode: mode}, nil)
}

func (w *layerWriter) text(name string, mode int64, text string) {
	w.add(name, &tar.Header{Typeflag: tar.TypeReg, Mode: mode, Size: int64(len(text))}, strings.NewReader(text))
}

func (w *layerWriter) link(name, target string) {
	w.add(name, &tar.Header{Typeflag: tar.TypeSymlink, Mode: 0o777, Linkname: target}, nil)
}

// hardLink adds a hard link. The target must be a file in this layer, and its path must not start
// with a slash.
func (w *layerWriter) hardLink(name, target string) {
	if !w.seen[target] {
		w.fail(fmt.Errorf("hard link %s: target %s is not in this layer", name, target))
	}
	w.add(name, &tar.Header{Typeflag: tar.TypeLink, Mode: 0o755, Linkname: target}, nil)
}

// netBindService returns the extended attribute that "setcap cap_net_bind_service=+ep" writes.
func netBindService() map[string]string {
	const revision2Effective, bit = 0x02000001, 10
	data := make([]byte, 20) // struct vfs_cap_data
	binary.LittleEndian.PutUint32(data, revision2Effective)
	binary.LittleEndian.PutUint32(data[4:], 1<<bit)
	return map[string]string{"SCHILY.xattr.security.capability": string(data)}
}

// hostFile adds a file from the host, with the mode and extended attributes in h.
func (w *layerWriter) hostFile(name string, h tar.Header, from string) {
	f, err := os.Open(from)
	var info fs.FileInfo
	if err == nil {
		defer f.Close()
		info, err = f.Stat()
	}
	if err != nil {
		w.fail(err)
		return
	}
	h.Typeflag, h.Size = tar.TypeReg, info.Size()
	w.add(name, &h, f)
}

// member copies one file from another archive into the layer.
func (w *layerWriter) member(name, archive, from string) {
	data, mode, err := readMember(archive, from)
	w.fail(err)
	w.text(name, mode, string(data))
}
