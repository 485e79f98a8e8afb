package host

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/failure"
)

// WriteWhole has a file written that gets its name when it is whole. Package atomicwriter would also
// name it when write gives up half-way.
func WriteWhole(name string, mode os.FileMode, write func(io.Writer) error) (err error) {
	if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
		return failure.With(fmt.Errorf("%s is there, and is no file", name), failure.Exit(failure.CodeUsage))
	}
	var f *os.File
	target, err := Resolve(name)
	if err == nil {
		f, err = os.CreateTemp(filepath.Dir(target), "."+filepath.Base(target)+".")
	}
	if err != nil {
		return failure.With(fmt.Errorf("creating %s: %w", name, err), failure.Exit(failure.CodeUsage))
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, os.Remove(f.Name()))
		}
	}()
	if err := errors.Join(write(f), f.Chmod(mode), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), target); err != nil {
		return fmt.Errorf("naming what was written: %w", err)
	}
	return nil
}

// Scratch makes a file on the disk of dir that goes when it is closed, however the process ends.
func Scratch(dir string) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	return openScratch(filepath.Join(dir, ".scratch-"+rand.Text()))
}
