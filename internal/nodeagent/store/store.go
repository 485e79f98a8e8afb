// Package store makes the node image's preloaded container images available to a new node without
// copying them. Only the runtime's databases are copied. Layers and blobs are symlinks into the
// node image, which is read-only and shared by all nodes on a host.
//
// A symlinked layer works as a container's lower layer. The runtime deletes it by removing the
// symlink, so garbage collection works as usual.
//
// Layers on a FUSE file system (the fuse-overlayfs storage driver) are copied, because linking them
// can deadlock. On a container's first write to a directory, overlayfs holds the rename lock of the
// upper layer's file system while it looks up the linked directory. The FUSE daemon that must
// answer may be waiting for the same lock. The deadlock is permanent and blocks all renames on the
// host.
package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Dir returns the directory of a runtime's preloaded images in a node image.
func Dir(runtime cri.Runtime) string { return filepath.Join(nodespec.StoreDir, runtime.Name) }

// OfSnapshot returns the directory of container images restored from a snapshot, or "" if the node
// has none. The root argument is the node's root directory.
func OfSnapshot(root string, runtime cri.Runtime) string {
	dir := filepath.Join(nodespec.SnapshotStoreDir, runtime.Name)
	if whole, _ := exists(filepath.Join(root, dir, nodespec.SnapshotStoreMark)); !whole {
		return ""
	}
	return dir
}

// Source returns the image directory to pass to Link. It prefers the directory restored from a
// snapshot, which includes the preloaded images too.
func Source(root string, runtime cri.Runtime) string {
	if runtime.Store.InPlace {
		return Dir(runtime)
	}
	return cmp.Or(OfSnapshot(root, runtime), Dir(runtime))
}

// Link populates the runtime state directory dst from the preloaded store src. It does nothing if
// src does not exist or dst already has state. An interrupted Link can be rerun, because the images
// only become visible to the runtime with the final rename.
//
// The runtime must be stopped.
func Link(ctx context.Context, form cri.Store, src, dst string, log *slog.Logger) error {
	fuse, err := onFUSE(src)
	if err != nil {
		return err
	}
	if !fuse && form.InPlace {
		return nil
	}
	s := filler{form: form, src: src, dst: dst, fuse: fuse}
	if fuse {
		log.Warn("preloaded images are on a FUSE file system; copying their layers", "store", src)
	}
	return s.fill(ctx)
}

// mark is the marker file that Link writes to a runtime's state directory. A directory without it
// may hold another runtime's state.
const mark = ".kluster-store"

// Reclaim deletes the data that another runtime left in the state directory dst, to make room for
// the preloaded images. It does nothing if Link has already populated dst. The other runtime must
// be stopped, and its containers must no longer be needed.
func Reclaim(form cri.Store, src, dst string) error {
	for path, want := range map[string]bool{filepath.Join(dst, mark): false, src: true} {
		if have, err := exists(path); err != nil || have != want {
			return err
		}
	}
	for _, part := range form.Parts {
		if err := os.RemoveAll(filepath.Join(dst, part)); err != nil {
			return fmt.Errorf("removing another runtime's state: %w", err)
		}
	}
	return nil
}

type filler struct {
	form     cri.Store
	src, dst string
	fuse     bool // src is on a FUSE file system
}

func (s *filler) fill(ctx context.Context) error {
	last := s.form.Copied[len(s.form.Copied)-1]
	have, err := exists(filepath.Join(s.dst, last))
	if err != nil || have {
		return err
	}
	preloaded, err := exists(filepath.Join(s.src, last))
	if err != nil || !preloaded {
		return err
	}
	if err := s.addLayers(ctx); err != nil {
		return fmt.Errorf("linking or copying preloaded image layers: %w", err)
	}
	if err := s.linkEntries(s.form.Blobs, linkEntry); err != nil {
		return fmt.Errorf("linking preloaded images: %w", err)
	}
	for _, name := range s.form.Copied {
		if err := s.copyEntry(ctx, name); err != nil {
			return fmt.Errorf("copying the preloaded image database: %w", err)
		}
	}
	if err := os.WriteFile(filepath.Join(s.dst, mark), nil, 0o644); err != nil {
		return fmt.Errorf("writing the image store marker file: %w", err)
	}
	return nil
}

func (s *filler) addLayers(ctx context.Context) error {
	switch {
	case s.fuse && s.form.Layers != "":
		return copyTree(ctx, filepath.Join(s.src, s.form.Layers), filepath.Join(s.dst, s.form.Layers))
	case s.form.Inner != "":
		return s.linkEntries(s.form.Layers, s.linkInner)
	}
	return s.linkEntries(s.form.Layers, func(from, to string) error { return s.addLayer(ctx, from, to) })
}

// addLayer symlinks a layer, or copies it if it has one of the Unlinked files.
func (s *filler) addLayer(ctx context.Context, from, to string) error {
	for _, name := range s.form.Unlinked {
		if _, err := os.Lstat(filepath.Join(from, name)); err == nil {
			return copyTree(ctx, from, to)
		}
	}
	return linkEntry(from, to)
}

// linkEntries calls link() for each entry of dir, except those that must be copied.
func (s *filler) linkEntries(dir string, link func(from, to string) error) error {
	entries, err := os.ReadDir(filepath.Join(s.src, dir))
	if dir == "" || errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(s.dst, dir), 0o710); err != nil {
		return err
	}
	for _, e := range entries {
		name := filepath.Join(dir, e.Name())
		if slices.Contains(s.form.Copied, name) {
			continue
		}
		if err := link(filepath.Join(s.src, name), filepath.Join(s.dst, name)); err != nil {
			return err
		}
	}
	return nil
}

// linkEntry creates a symlink. It accepts an existing one, left by an earlier attempt.
func linkEntry(from, to string) error {
	if err := os.Symlink(from, to); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil
}

// linkInner recreates a layer directory. It symlinks the subdirectory with the layer's contents,
// and copies the metadata files next to it.
func (s *filler) linkInner(from, to string) error {
	entries, err := os.ReadDir(from)
	if errors.Is(err, unix.ENOTDIR) {
		return nil // earlier releases packed the device backingFsBlockDev, which dockerd creates on XFS
	}
	if err != nil {
		return err
	}
	if err := os.MkdirAll(to, 0o710); err != nil {
		return err
	}
	for _, e := range entries {
		from, to := filepath.Join(from, e.Name()), filepath.Join(to, e.Name())
		switch {
		case e.Name() == s.form.Inner:
			err = linkEntry(from, to)
		case e.IsDir():
			err = os.MkdirAll(to, 0o700)
		default:
			err = copySmall(from, to)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// copyEntry copies a file or directory from the store, if it exists.
func (s *filler) copyEntry(ctx context.Context, name string) error {
	src, dst := filepath.Join(s.src, name), filepath.Join(s.dst, name)
	info, err := os.Stat(src)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.IsDir() {
		return copyTree(ctx, src, dst)
	}
	return copyFile(src, dst)
}

func exists(path string) (bool, error) {
	_, err := os.Stat(path)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	return err == nil, err
}

// copyTree copies a directory, preserving owners, modes, links and attributes. The copy appears
// atomically, and a partial copy from an earlier attempt is discarded.
func copyTree(ctx context.Context, src, dst string) error {
	for _, path := range []string{src, dst} {
		if have, err := exists(path); err != nil || have == (path == dst) {
			return err
		}
	}
	temp := dst + ".new"
	if err := os.RemoveAll(temp); err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(dst), 0o700); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "cp", "-a", src, temp).CombinedOutput(); err != nil {
		return fmt.Errorf("copying %s: %w: %s", src, err, strings.TrimSpace(string(out)))
	}
	return os.Rename(temp, dst)
}

// onFUSE reports whether path, if it exists, is on a FUSE file system.
func onFUSE(path string) (bool, error) {
	var st unix.Statfs_t
	err := unix.Statfs(path, &st)
	if errors.Is(err, unix.ENOENT) {
		return false, nil
	}
	if err != nil {
		return false, fmt.Errorf("getting the file system type of %s: %w", path, err)
	}
	return st.Type == unix.FUSE_SUPER_MAGIC, nil
}

// copySmall copies a file without fsync. That is safe because the runtime ignores the file until
// its image database is copied, which happens last.
func copySmall(src, dst string) error {
	text, err := os.ReadFile(src)
	if err != nil {
		return err
	}
	return os.WriteFile(dst, text, 0o644)
}

// copyFile copies a file atomically and durably.
func copyFile(src, dst string) error {
	if err := os.MkdirAll(filepath.Dir(dst), 0o700); err != nil {
		return err
	}
	temp := dst + ".new"
	if err := copySmall(src, temp); err != nil {
		return err
	}
	if err := files.Sync(temp); err != nil {
		return err
	}
	return files.Rename(temp, dst)
}
