package cluster

import (
	"archive/tar"
	"bytes"
	"path"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// TarOf returns a tar archive of files and their parent directories (mode 0755), all owned by root.
func TarOf(files []nodespec.File, at time.Time) (*bytes.Reader, error) {
	var buf bytes.Buffer
	w := tar.NewWriter(&buf)
	dirs := map[string]bool{".": true, "/": true}
	for _, f := range files {
		if err := addParents(w, f.Path, dirs, at); err != nil {
			return nil, err
		}
		h := &tar.Header{Name: strings.TrimPrefix(f.Path, "/"), Mode: int64(f.Mode), ModTime: at, Typeflag: tar.TypeReg, Size: int64(len(f.Data))}
		if f.Link != "" {
			h.Typeflag, h.Linkname, h.Size = tar.TypeSymlink, f.Link, 0
		}
		if err := w.WriteHeader(h); err != nil {
			return nil, err
		}
		if _, err := w.Write(f.Data); err != nil {
			return nil, err
		}
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return bytes.NewReader(buf.Bytes()), nil
}

func addParents(w *tar.Writer, file string, have map[string]bool, at time.Time) error {
	dir := path.Dir(file)
	if have[dir] {
		return nil
	}
	if err := addParents(w, dir, have, at); err != nil {
		return err
	}
	have[dir] = true
	return w.WriteHeader(&tar.Header{Name: strings.TrimPrefix(dir, "/") + "/", Mode: 0o755, ModTime: at, Typeflag: tar.TypeDir})
}
