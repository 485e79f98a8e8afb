// Package tarstream iterates over the entries of tar archives.
package tarstream

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"strings"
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

// Drain is like Each, but then reads the archive's padding, so that the writer of a pipe does not block.
func Drain(r io.Reader, visit func(*tar.Header, io.Reader) error) error {
	if err := Each(r, visit); err != nil {
		return err
	}
	_, err := io.Copy(io.Discard, r)
	return err
}

// NoOffset is the offset of content that cannot be read in place, because it is sparse or the archive
// cannot seek.
const NoOffset = -1

// Index is like Each, but also passes the offset of each entry's content in r.
func Index(r io.Reader, visit func(h *tar.Header, offset int64, content io.Reader) error) error {
	seeker, canSeek := r.(io.Seeker)
	return Each(r, func(h *tar.Header, content io.Reader) error {
		if !canSeek || isSparse(h) {
			return visit(h, NoOffset, content)
		}
		offset, err := seeker.Seek(0, io.SeekCurrent) // tar.Reader does not read ahead
		if err != nil {
			return err
		}
		return visit(h, offset, content)
	})
}

func isSparse(h *tar.Header) bool {
	for key := range h.PAXRecords {
		if strings.HasPrefix(key, "GNU.sparse.") {
			return true
		}
	}
	return h.Typeflag == tar.TypeGNUSparse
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
