package podagent

import (
	"archive/tar"
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/tarstream"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// serialFile records the newest revision extracted from the pod's Secret. Each file in the Secret
// has a revision number, and a restarted pod extracts only newer ones.
const serialFile = "/.kluster/serial"

// errDiskLost stops a control plane node from restarting with an empty disk. Otherwise, losing all
// control plane disks would silently create a new, empty cluster.
var errDiskLost = errors.New("this control plane has lost its disk and cannot rejoin etcd; replace it with \"kluster node remove\" and \"kluster node add\"")

// restore extracts the tar archive from the pod's Secret into the root directory of the node. It
// skips files that were already extracted.
func restore(root string, archive []byte, voted bool) error {
	mark := filepath.Join(root, serialFile)
	empty, had := !files.Exists(mark), number(mark, "")
	if empty && voted {
		return errDiskLost
	}
	last := had
	err := unpack(bytes.NewReader(archive), root, func(h *tar.Header) bool {
		serial, _ := strconv.ParseInt(h.PAXRecords[nodespec.PodSerial], 10, 64) // 0 if the file has no revision
		last = max(last, serial)
		return empty || serial > had
	})
	if err != nil {
		return err
	}
	return files.Write(mark, strconv.AppendInt(nil, last, 10), 0o644)
}

func missing(path string) error {
	return failure.New("no such file: "+path, failure.Exit(nodespec.PodNotFound))
}

// unpack extracts a tar stream into dir. The optional "wanted" function selects the files.
func unpack(stream io.Reader, dir string, wanted func(*tar.Header) bool) error {
	if !files.Exists(dir) {
		return missing(dir)
	}
	return tarstream.Each(stream, func(h *tar.Header, content io.Reader) error {
		if wanted != nil && !wanted(h) {
			return nil
		}
		return put(filepath.Join(dir, filepath.Join("/", h.Name)), h, content)
	})
}

// put creates one file atomically.
func put(path string, h *tar.Header, content io.Reader) error {
	own := func(path string) error {
		return errors.Join(os.Chown(path, h.Uid, h.Gid), os.Chmod(path, h.FileInfo().Mode()))
	}
	if h.Typeflag == tar.TypeDir {
		if err := os.MkdirAll(path, 0o700); err != nil {
			return err
		}
		return own(path)
	}
	err := os.MkdirAll(filepath.Dir(path), 0o755)
	if err != nil {
		return err
	}
	temp := filepath.Join(filepath.Dir(path), "."+rand.Text())
	defer os.Remove(temp)
	switch h.Typeflag {
	case tar.TypeSymlink:
		err = os.Symlink(h.Linkname, temp)
	case tar.TypeReg:
		err = writeNew(temp, content)
		if err == nil {
			err = own(temp)
		}
	default:
		err = errors.New("not a regular file, directory or symlink")
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return os.Rename(temp, path)
}

func writeNew(path string, content io.Reader) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return errors.Join(err, f.Close())
}

// pack writes the named files and directories in dir as a tar stream. At least one of them must
// exist.
func pack(stream io.Writer, dir string, names []string) error {
	found := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !files.Exists(filepath.Join(dir, name)) })
	if len(found) == 0 {
		return missing(filepath.Join(dir, names[0]))
	}
	w := tar.NewWriter(stream)
	for _, name := range found {
		err := filepath.Walk(filepath.Join(dir, name), func(path string, info fs.FileInfo, err error) error {
			if err == nil && info.Mode().Type()&^(fs.ModeDir|fs.ModeSymlink) == 0 {
				err = add(w, strings.TrimPrefix(path[len(filepath.Clean(dir)):], "/"), path, info)
			}
			return err
		})
		if err != nil {
			return err
		}
	}
	return w.Close()
}

func add(w *tar.Writer, name, path string, info fs.FileInfo) error {
	link, _ := os.Readlink(path) // "" if not a symlink
	h, err := tar.FileInfoHeader(info, link)
	if err != nil {
		return err
	}
	h.Name = name
	if info.IsDir() {
		h.Name += "/"
	}
	if err := w.WriteHeader(h); err != nil || h.Size == 0 {
		return err
	}
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.CopyN(w, f, h.Size) // a log file may have grown since the stat
	return err
}
