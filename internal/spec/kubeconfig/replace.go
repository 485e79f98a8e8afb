package kubeconfig

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/input"
)

// content is a file's data and its mode.
type content struct {
	data []byte
	mode fs.FileMode
}

// read reads the file at path. A missing file is treated as empty, with mode 0600.
func read(path string) (content, error) {
	info, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return content{mode: 0o600}, nil
	}
	if err != nil {
		return content{}, err
	}
	if !info.Mode().IsRegular() {
		return content{}, errors.New("not a regular file")
	}
	data, err := input.Kubeconfig.ReadFile(path)
	return content{data: data, mode: info.Mode().Perm()}, err
}

// Save writes a standalone kubeconfig with mode 0600, replacing the file at path or its symlink
// target. Special files such as /dev/stdout are written to directly.
func Save(path string, conf []byte) error {
	info, err := os.Stat(path)
	if err == nil && !info.Mode().IsRegular() {
		err = os.WriteFile(path, conf, 0o600)
	} else {
		err = replace(path, content{data: conf, mode: 0o600})
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

// replace leaves either the old or the new file, even after a power failure.
func replace(path string, c content) error {
	err := host.WriteAtomic(path, c.mode, func(w io.Writer) error {
		_, err := w.Write(c.data)
		return err
	})
	if !host.DiskFull(err) {
		return err
	}
	return failure.With(err, failure.Exit(failure.CodeHost),
		failure.Hint("free up %d bytes in %s and try again; the file was not changed", len(c.data), filepath.Dir(path)))
}
