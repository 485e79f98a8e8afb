// Package files changes files atomically, so that neither concurrent readers nor a crash of this
// process can expose a partial change.
package files

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Write atomically creates or replaces a file, creating parent directories as needed.
func Write(path string, text []byte, mode fs.FileMode) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	temp := path + ".new"
	if err := os.WriteFile(temp, text, mode); err != nil {
		return err
	}
	if err := os.Chmod(temp, mode); err != nil { // override the umask
		return err
	}
	return os.Rename(temp, path)
}

// Remove removes a file if it exists.
func Remove(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// Rename renames a file and syncs the affected directories to disk.
func Rename(from, to string) error {
	if err := os.Rename(from, to); err != nil {
		return err
	}
	err := Sync(filepath.Dir(to))
	if filepath.Dir(from) != filepath.Dir(to) {
		err = errors.Join(err, Sync(filepath.Dir(from)))
	}
	return err
}

// Sync flushes a file, or a directory's entries, to disk.
func Sync(path string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	return errors.Join(file.Sync(), file.Close())
}
