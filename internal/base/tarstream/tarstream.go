// Package tarstream iterates over the entries of tar archives.
package tarstream

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
)

// Each calls the visit function with the header and content of each entry in r, and stops at the
// first error. The function can return fs.SkipAll to stop without an error.
func Each(r io.Reader, visit func(*tar.Header, io.Reader) error) error {
	for entries := tar.NewReader(r); ; {
		h, err := entries.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return fmt.Errorf("reading tar archive: %w", err)
		}
		if err := visit(h, entries); errors.Is(err, fs.SkipAll) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// EachInFile is like Each for an uncompressed tar file. It seeks past unread content.
func EachInFile(name string, visit func(*tar.Header, io.Reader) error) error {
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	defer f.Close()
	return Each(f, visit)
}
