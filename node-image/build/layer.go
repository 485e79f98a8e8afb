package build

import (
	"archive/tar"
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/types"

	"github.com/kluster-project/kluster/internal/encode"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// fileLayer is an uncompressed image layer that lies in a file; its digest is
// therefore its diff ID.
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

// openLayer opens the layer that writeLayer made in dir.
func openLayer(dir string) (*fileLayer, error) {
	data, err := os.ReadFile(filepath.Join(dir, metaFile))
	if err != nil {
		return nil, err
	}
	l := &fileLayer{path: filepath.Join(dir, layerFile)}
	if err := json.Unmarshal(data, &l.meta); err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	info, err := os.Stat(l.path)
	if err == nil && info.Size() != l.meta.Size {
		err = fmt.Errorf("%s has %d bytes, not %d: remove its folder", l.path, info.Size(), l.meta.Size)
	}
	return l, err
}

// writeLayer makes dir/layer.tar with what fill writes.
func writeLayer(dir string, fill func(*layerWriter)) error {
	_, err := storeLayerFile(dir, tarOf(fill))
	return err
}

// tarOf returns a function that writes the tar stream that fill describes.
func tarOf(fill func(*layerWriter)) func(io.Writer) error {
	return func(to io.Writer) error {
		w := newLayerWriter(to)
		fill(w)
		return w.close()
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
	return meta.DiffID, os.WriteFile(filepath.Join(dir, metaFile), encode.JSON(meta), 0o644)
}

// layerWriter writes a tar archive that depends on nothing but its content:
// root owns everything, all files are of one time, parents come first.
type layerWriter struct {
	tar  *tar.Writer
	seen map[string]bool
	err  error // the first; nothing is written after it
}

func newLayerWriter(w io.Writer) *layerWriter {
	return &layerWriter{tar: tar.NewWriter(w), seen: map[string]bool{}}
}

// fail ends the writing with an error, if err is one.
func (w *layerWriter) fail(err error) {
	if w.err == nil {
		w.err = err
	}
}

// close ends the archive, and gives the first error.
func (w *layerWriter) close() error {
	if w.err == nil {
		w.err = w.tar.Close()
	}
	return w.err
}

// entry copies an entry of another archive under name, with its owner, mode
// and extended attributes.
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
	for k := range out.PAXRecords {
		if !strings.HasPrefix(k, "SCHILY.xattr.") {
			delete(out.PAXRecords, k)
		}
	}
	w.seen[name] = true
	if err := w.tar.WriteHeader(&out); err != nil {
		w.err = fmt.Errorf("%s: %w", name, err)
	} else if h.Typeflag == tar.TypeReg {
		_, w.err = io.Copy(w.tar, r)
	}
}

// add adds an entry of root's, after the folders that it lies in.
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

// hardLink gives a file of this layer, named without a leading slash, another name.
func (w *layerWriter) hardLink(name, target string) {
	if !w.seen[target] {
		w.fail(fmt.Errorf("%s: there is no %s in this layer for it to be a name of", name, target))
	}
	w.add(name, &tar.Header{Typeflag: tar.TypeLink, Mode: 0o755, Linkname: target}, nil)
}

// hostFile puts in a file of the host.
func (w *layerWriter) hostFile(name string, mode int64, from string) {
	w.hostFileAs(name, tar.Header{Mode: mode}, from)
}

// netBindService is the extended attribute that "setcap cap_net_bind_service=+ep" writes.
func netBindService() map[string]string {
	const revision2Effective, bit = 0x02000001, 10
	data := make([]byte, 20) // struct vfs_cap_data
	binary.LittleEndian.PutUint32(data, revision2Effective)
	binary.LittleEndian.PutUint32(data[4:], 1<<bit)
	return map[string]string{"SCHILY.xattr.security.capability": string(data)}
}

// hostFileAs is hostFile with a header's mode and extended attributes.
func (w *layerWriter) hostFileAs(name string, h tar.Header, from string) {
	f, err := os.Open(from)
	if err != nil {
		w.fail(err)
		return
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		w.fail(err)
		return
	}
	h.Typeflag, h.Size = tar.TypeReg, info.Size()
	w.add(name, &h, f)
}

// member copies a file of another archive.
func (w *layerWriter) member(name, archive, from string) {
	data, mode, err := readMember(archive, from)
	w.fail(err)
	w.text(name, mode, string(data))
}
