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

	"github.com/kluster-project/kluster/internal/base/failure"
)

// WriteAtomic creates the named file atomically, and only if the write function succeeds. It does
// not use package atomicwriter, which commits the file even after a partial write.
func WriteAtomic(name string, mode os.FileMode, write func(io.Writer) error) (err error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return failure.With(fmt.Errorf("%s exists and is not a regular file", name), failure.Exit(failure.CodeUsage))
	}
	var f *os.File
	var link func() error
	target, err := Resolve(name)
	temp := fmt.Sprintf("%s%d-%s", tempPrefix(target), os.Getpid(), rand.Text())
	if err == nil {
		removeStale(target)
		f, link, err = createHidden(temp)
	}
	if err != nil {
		return failure.With(fmt.Errorf("creating %s: %w", name, err), failure.Exit(failure.CodeUsage))
	}
	defer os.Remove(temp)
	if err = errors.Join(write(f), f.Chmod(mode), f.Sync()); err == nil {
		err = link()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	if err := os.Rename(temp, target); err != nil {
		return fmt.Errorf("renaming temporary file: %w", err)
	}
	return nil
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

func createNamed(name string) (f *os.File, link func() error, err error) {
	f, err = os.OpenFile(name, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	return f, func() error { return nil }, err
}

// Scratch creates a temporary file on the filesystem of dir. The file is deleted when it is closed,
// even if the process is killed.
func Scratch(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return openScratch(filepath.Join(dir, ".scratch-"+rand.Text()))
}
