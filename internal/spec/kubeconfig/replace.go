package kubeconfig

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/rogpeppe/go-internal/robustio"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
)

// content is a file's data and the metadata to preserve when replacing it.
type content struct {
	data []byte
	mode fs.FileMode
	// uid and gid identify the file's owner. The "owned" field is false if they are unknown,
	// because the file does not exist or the OS has no numeric user IDs.
	uid, gid int
	owned    bool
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
	data, err := robustio.ReadFile(path)
	if err != nil {
		return content{}, err
	}
	c := content{data: data, mode: info.Mode().Perm()}
	c.uid, c.gid, c.owned = host.Owner(info)
	return c, nil
}

// Save writes a standalone kubeconfig with mode 0600, replacing the file at path or its symlink
// target. Special files such as /dev/stdout are written to directly.
func Save(path string, conf []byte) error {
	if err := save(path, conf); err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	return nil
}

func save(path string, conf []byte) error {
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return writeTo(path, conf)
	}
	target, err := host.Resolve(path)
	if err != nil {
		return err
	}
	return replace(target, content{data: conf, mode: 0o600})
}

// writeTo writes to a device or a pipe.
func writeTo(path string, conf []byte) error {
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.Write(conf)
	return errors.Join(err, f.Close())
}

// replace atomically replaces the file at path by writing a temporary file and renaming it. Even a
// power failure leaves either the old or the new file. The temporary file can have a fixed name,
// because the lock excludes other writers. A temporary file left by a killed process is removed.
func replace(path string, c content) (err error) {
	dir := filepath.Dir(path)
	name := filepath.Join(dir, "."+filepath.Base(path)+".kluster")
	if err := os.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	tmp, err := os.OpenFile(name, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(name))
		}
	}()
	if err := errors.Join(fill(tmp, c), tmp.Close()); err != nil {
		return noSpace(fmt.Errorf("writing temporary file: %w", err), dir, len(c.data))
	}
	// On Windows, this retries while another process reads the file.
	if err := robustio.Rename(name, path); err != nil {
		return err
	}
	// The new file is in place, so ignore further errors.
	if d, err := os.Open(dir); err == nil {
		_ = d.Sync()
		_ = d.Close()
	}
	return nil
}

// noSpace adds the required space to err as a hint, if err means that the disk is full.
func noSpace(err error, dir string, bytes int) error {
	if !host.DiskFull(err) {
		return err
	}
	return failure.With(err, failure.Exit(failure.CodeHost),
		failure.Hint("free up %d bytes in %s and try again; the file was not changed", bytes, dir))
}

func fill(f *os.File, c content) error {
	if _, err := f.Write(c.data); err != nil {
		return err
	}
	// Preserve the file's owner, in case a user runs kluster with sudo.
	if c.owned && os.Geteuid() == 0 {
		if err := f.Chown(c.uid, c.gid); err != nil {
			return err
		}
	}
	if err := f.Chmod(c.mode); err != nil {
		return err
	}
	return f.Sync()
}
