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
	staged := filepath.Join(filepath.Dir(to), ".kluster-new") // the kubelet ignores a hidden manifest
	if err := errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), Remove(staged)); err != nil {
		return err
	}
	if err := copyEntry(from, staged, info.Mode()); err != nil {
		return err
	}
	return os.Rename(staged, to)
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
