package kubeconfig

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/base/host"
)

// Check tests whether Merge could add the named entry to the kubeconfig file at path. It does not
// try to write the file, so Merge can still fail.
func Check(path, name string) error {
	if err := check(path, name); err != nil {
		return fmt.Errorf("kubeconfig %s cannot be used: %w", path, err)
	}
	return nil
}

func check(path, name string) error {
	path, target, err := locate(path)
	if err != nil {
		return err
	}
	old, err := read(target)
	if err != nil {
		return err
	}
	if _, err := withEntry(old.data, Entry{Name: name}); err != nil {
		return err
	}
	// Merge creates a lock file next to both the symlink and its target, and writes the new
	// kubeconfig next to the target. Both directories must therefore be writable.
	for _, p := range []string{path, target} {
		if err := checkDir(filepath.Dir(p)); err != nil {
			return err
		}
	}
	return nil
}

// checkDir checks that dir, or its nearest existing ancestor, is a writable directory.
func checkDir(dir string) error {
	info, err := os.Stat(dir)
	if errors.Is(err, fs.ErrNotExist) && dir != filepath.Dir(dir) {
		return checkDir(filepath.Dir(dir))
	}
	if err != nil {
		return err
	}
	if !info.IsDir() {
		return fmt.Errorf("%s is not a directory", dir)
	}
	if err := host.MayWrite(dir); err != nil {
		return fmt.Errorf("cannot write to directory %s: %w", dir, err)
	}
	return nil
}
