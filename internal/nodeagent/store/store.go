// Package store gives a new node the container images that its node image
// holds, without copying them: the runtime's databases are copied, and the
// layers and blobs they speak of become links into the image, which is
// read-only and shared by all nodes of a host.
//
// A linked layer may be the lower layer of a container, and the runtime
// removes it by removing the link, so garbage collection works as ever.
//
// Layers on a FUSE file system (an engine whose storage driver is
// fuse-overlayfs) must not be linked. When a container first writes to a folder,
// the kernel's overlayfs holds the lock for renames of the file system that the
// container's own layer is on, and looks at the linked folder; the FUSE daemon
// that has to answer may at that moment be waiting for the same lock, to rename
// something on the same file system. Nothing ends that, and all renames on the
// host wait behind it. Such layers are copied.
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

	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodespec"
)

// Dir is where a node image keeps the preloaded images of a runtime.
func Dir(runtime cri.Runtime) string { return filepath.Join(nodespec.StoreDir, runtime.Name) }

// OfSnapshot is the folder with the images of the snapshot that the node below root was restored
// from, "" if there is none.
func OfSnapshot(root string, runtime cri.Runtime) string {
	dir := filepath.Join(nodespec.SnapshotStoreDir, runtime.Name)
	if whole, _ := exists(filepath.Join(root, dir, nodespec.SnapshotStoreMark)); !whole {
		return ""
	}
	return dir
}

// Source is the store to link: a snapshot's has links to all of the node image's.
func Source(root string, runtime cri.Runtime) string {
	if runtime.Store.InPlace {
		return Dir(runtime)
	}
	return cmp.Or(OfSnapshot(root, runtime), Dir(runtime))
}

// Link fills a runtime's state folder dst from the preloaded store src. It
// does nothing when there is no such store or dst has a state already. The
// part that makes the rest exist for the runtime comes last and by rename,
// so a Link that was cut short is done again from wherever it got to.
//
// It must not run while the runtime does.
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
		log.Warn("preloaded images lie on a FUSE file system; copying their layers", "store", src)
	}
	return s.fill(ctx)
}

// mark is a file in a state folder that was filled from a store. One without it may
// be of another runtime that keeps its state there too.
const mark = ".kluster-store"

// Reclaim readies a state folder for Link where only other runtimes have used it so
// far: what they keep in the place of the store's parts goes. They must not run, nor
// have containers that are still wanted.
func Reclaim(form cri.Store, src, dst string) error {
	for path, want := range map[string]bool{filepath.Join(dst, mark): false, src: true} {
		if have, err := exists(path); err != nil || have != want {
			return err
		}
	}
	for _, part := range form.Parts {
		if err := os.RemoveAll(filepath.Join(dst, part)); err != nil {
			return fmt.Errorf("removing what another runtime left: %w", err)
		}
	}
	return nil
}

// filler fills a state folder.
type filler struct {
	form     cri.Store
	src, dst string
	fuse     bool // src is on such a file system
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
	if err := s.bringLayers(ctx); err != nil {
		return fmt.Errorf("bringing over the layers of preloaded images: %w", err)
	}
	if err := s.linkEntries(s.form.Blobs, linkEntry); err != nil {
		return fmt.Errorf("linking preloaded images: %w", err)
	}
	for _, name := range s.form.Copied {
		if err := s.copied(ctx, name); err != nil {
			return fmt.Errorf("copying the database of preloaded images: %w", err)
		}
	}
	if err := os.WriteFile(filepath.Join(s.dst, mark), nil, 0o644); err != nil {
		return fmt.Errorf("marking the folder as filled: %w", err)
	}
	return nil
}

func (s *filler) bringLayers(ctx context.Context) error {
	switch {
	case s.fuse && s.form.Layers != "":
		return copyTree(ctx, filepath.Join(s.src, s.form.Layers), filepath.Join(s.dst, s.form.Layers))
	case s.form.Inner != "":
		return s.linkEntries(s.form.Layers, s.linkInner)
	}
	return s.linkEntries(s.form.Layers, linkEntry)
}

// linkEntries has each entry of a folder linked, but those that are copied by themselves.
func (s *filler) linkEntries(folder string, link func(from, to string) error) error {
	entries, err := os.ReadDir(filepath.Join(s.src, folder))
	if folder == "" || errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Join(s.dst, folder), 0o710); err != nil {
		return err
	}
	for _, e := range entries {
		name := filepath.Join(folder, e.Name())
		if slices.Contains(s.form.Copied, name) {
			continue
		}
		if err := link(filepath.Join(s.src, name), filepath.Join(s.dst, name)); err != nil {
			return err
		}
	}
	return nil
}

// linkEntry makes a link. One that is there already is of an earlier try.
func linkEntry(from, to string) error {
	if err := os.Symlink(from, to); !errors.Is(err, os.ErrExist) {
		return err
	}
	return nil
}

// linkInner makes a folder for a layer, with copies of its files and a link to the inner
// folder.
func (s *filler) linkInner(from, to string) error {
	entries, err := os.ReadDir(from)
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

// copied copies a file or a folder; a store may lack it.
func (s *filler) copied(ctx context.Context, name string) error {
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

// copyTree copies a folder with all owners, modes, links and attributes. The
// copy appears as a whole; one that was cut short is thrown away.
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
		return false, fmt.Errorf("asking for the file system of %s: %w", path, err)
	}
	return st.Type == unix.FUSE_SUPER_MAGIC, nil
}

// copySmall copies a file that need not survive a loss of power: what makes it count
// comes later.
func copySmall(src, dst string) error {
	text, err := os.ReadFile(src)
	if err != nil {
		return err
	}
	return os.WriteFile(dst, text, 0o644)
}

// copyFile puts a copy in place that is whole even after a loss of power.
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
