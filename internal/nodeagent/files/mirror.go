package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Mirror makes a file or symlink equal to another, or removes it if the other does not exist. It is atomic,
// and never writes through a symlink.
func Mirror(from, to string) error {
	info, err := os.Lstat(from)
	if errors.Is(err, fs.ErrNotExist) {
		return Remove(to)
	}
	if err != nil {
		return err
	}
	return Replace(to, func(staged string) error { return copyEntry(from, staged, info.Mode()) })
}

// Replace atomically replaces a file or symlink with the one that create puts at another path.
func Replace(path string, create func(staged string) error) error {
	staged := filepath.Join(filepath.Dir(path), ".kluster-new") // the kubelet ignores a hidden manifest
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o755), Remove(staged)); err != nil {
		return err
	}
	if err := create(staged); err != nil {
		return err
	}
	return os.Rename(staged, path)
}

func copyEntry(from, to string, mode fs.FileMode) error {
	if mode.Type() == fs.ModeSymlink {
		target, err := os.Readlink(from)
		if err != nil {
			return err
		}
		return os.Symlink(target, to)
	}
	data, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	return os.WriteFile(to, data, mode.Perm())
}
