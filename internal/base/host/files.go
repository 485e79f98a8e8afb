package host

import (
	"cmp"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/rogpeppe/go-internal/robustio"

	"github.com/kluster-project/kluster/internal/base/failure"
)

// WriteAtomic creates or replaces the named file atomically, and only if the write function succeeds. It
// follows symlinks, and keeps the file's owner under sudo. Package atomicwriter does neither, and commits
// a stream that has failed halfway.
func WriteAtomic(name string, mode os.FileMode, write func(io.Writer) error) error {
	old, err := os.Stat(name)
	if err == nil && !old.Mode().IsRegular() {
		return failure.With(fmt.Errorf("%s exists and is not a regular file", name), failure.Exit(failure.CodeUsage))
	}
	target, f, err := createBeside(name)
	if err != nil {
		return failure.With(fmt.Errorf("creating %s: %w", name, err), failure.Exit(failure.CodeUsage))
	}
	defer os.Remove(f.Name())

	if err := errors.Join(write(f), keepOwner(f, old), f.Chmod(mode), f.Sync(), f.Close()); err != nil {
		return err
	}
	// On Windows, this retries while another process reads the file.
	if err := robustio.Rename(f.Name(), target); err != nil {
		return fmt.Errorf("renaming temporary file: %w", err)
	}
	return nil
}

// createBeside creates a temporary file next to the one that name resolves to.
func createBeside(name string) (target string, temp *os.File, err error) {
	target, err = Resolve(name)
	if err != nil {
		return "", nil, err
	}
	removeStale(target)

	path := fmt.Sprintf("%s%d-%s", tempPrefix(target), os.Getpid(), rand.Text())
	temp, err = os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	return target, temp, err
}

// keepOwner gives f the owner of the file that it replaces, if there is one. Only root may do that.
func keepOwner(f *os.File, old os.FileInfo) error {
	if old == nil || os.Geteuid() != 0 {
		return nil
	}
	uid, gid, isKnown := Owner(old)
	if !isKnown {
		return nil
	}
	return f.Chown(uid, gid)
}

func tempPrefix(target string) string {
	return filepath.Join(filepath.Dir(target), "."+filepath.Base(target)+".kluster-")
}

// removeStale removes temporary copies of the target file that killed processes left behind.
func removeStale(target string) {
	dir, prefix := filepath.Split(tempPrefix(target))
	entries, _ := os.ReadDir(cmp.Or(dir, ".")) // best effort
	for _, e := range entries {
		rest, ours := strings.CutPrefix(e.Name(), prefix)
		var pid int
		if _, err := fmt.Sscanf(rest, "%d-", &pid); !ours || err != nil {
			continue
		}
		if _, err := Started(pid); err != nil {
			os.Remove(dir + e.Name())
		}
	}
}

// Scratch creates a temporary file on the filesystem of dir. The file is deleted when it is closed,
// even if the process is killed.
func Scratch(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return openScratch(filepath.Join(dir, ".scratch-"+rand.Text()))
}
