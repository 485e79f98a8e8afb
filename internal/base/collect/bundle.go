// Package collect writes failure diagnostics to a directory. It never writes outside the directory,
// redacts secrets (see package redact) and enforces size limits.
package collect

import (
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/kluster-project/kluster/internal/base/redact"
)

// Dir is an open output directory. Dir and Share are both safe for concurrent use.
type Dir struct {
	root *os.Root
	mode os.FileMode

	mu    sync.Mutex
	files []File

	redactor *redact.Redactor
}

// File describes a written file.
type File struct {
	Name string `json:"name"` // slash-separated, relative to the directory
	Size int    `json:"size"` // bytes
	// Cut is set if the file was truncated.
	Cut bool `json:"cut,omitempty"`
}

// Open opens an existing directory. New files are created with the given mode, such as 0600. New
// subdirectories get the same mode plus the matching execute bits.
func Open(dir string, mode os.FileMode) (*Dir, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("opening output directory: %w", err)
	}
	return &Dir{root: root, mode: mode, redactor: &redact.Redactor{}}, nil
}

// Close closes the directory.
func (f *Dir) Close() error { return f.root.Close() }

// Files returns the files written so far, sorted by name.
func (f *Dir) Files() []File {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.SortedFunc(slices.Values(f.files), func(a, b File) int { return strings.Compare(a.Name, b.Name) })
}

// ReadFile returns the content of a file that was written.
func (f *Dir) ReadFile(name string) ([]byte, error) { return f.root.ReadFile(f.Path(name)) }

// Path returns the name under which a file is stored. A pod's name may contain a hidden value.
func (f *Dir) Path(name string) string { return f.redactor.Name(name) }

// Redact returns text as it would be written.
func (f *Dir) Redact(text []byte) []byte { return f.redactor.Text(text) }

// Use applies a redactor to all files, including those that are already written. Nothing else may use
// the directory meanwhile.
func (f *Dir) Use(redactor *redact.Redactor) error {
	before := f.redactor
	f.redactor = redactor
	hidesMore := redactor.HidesMoreThan(before)
	var errs []error
	for _, file := range f.Files() {
		if stored := before.Name(file.Name); hidesMore || stored != f.Path(file.Name) {
			errs = append(errs, f.rewrite(file, stored))
		}
	}
	return errors.Join(errs...)
}

func (f *Dir) rewrite(file File, stored string) error {
	data, err := f.root.ReadFile(stored)
	for stored != "." && f.root.Remove(stored) == nil { // and the directories that become empty
		stored = path.Dir(stored)
	}
	if err != nil {
		return err
	}
	return f.write(file.Name, f.redactor.File(file.Name, data), f.mode, file.Cut)
}

// Share returns a handle for writing files to the directory, up to limit bytes in total.
func (f *Dir) Share(limit int) *Share { return &Share{out: f, left: limit} }

func (f *Dir) write(name string, data []byte, mode os.FileMode, cut bool) error {
	if !filepath.IsLocal(filepath.FromSlash(name)) {
		return fmt.Errorf("%q is outside the output directory", name)
	}
	stored := f.Path(name)
	if dir := path.Dir(stored); dir != "." {
		if err := f.root.MkdirAll(dir, f.mode|f.mode&0o444>>2); err != nil {
			return fmt.Errorf("creating directory for %s: %w", name, err)
		}
	}
	if err := f.root.WriteFile(stored, data, mode); err != nil {
		return fmt.Errorf("writing %s: %w", name, err)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.files = append(slices.DeleteFunc(f.files, func(old File) bool { return old.Name == name }), File{name, len(data), cut})
	return nil
}

// Share writes files to a Dir within a size quota.
type Share struct {
	out *Dir

	mu   sync.Mutex
	left int
	full []string // files skipped because the quota was used up
	errs []error
}

// Put redacts and truncates data, writes it to a file, and returns the bytes written. The maximum
// size is the limit argument or the remaining quota, whichever is smaller. Empty files are skipped.
func (s *Share) Put(name string, data []byte, limit int, keep Part) []byte {
	data = s.out.redactor.File(name, data)
	if len(data) == 0 {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	whole := len(data)
	data = Cut(data, min(limit, s.left), keep)
	if len(data) == 0 {
		s.full = append(s.full, name)
		return nil
	}
	s.left -= len(data)
	if err := s.out.write(name, data, s.out.mode, len(data) < whole); err != nil {
		s.errs = append(s.errs, err)
	}
	return data
}

// maxRequiredFileSize limits the size of each file that is exempt from the quota (see Share.Must).
const maxRequiredFileSize = 32 << 20

// Must writes a file with its secrets redacted, even if the size quota is used up.
func (s *Share) Must(name, text string, mode os.FileMode) {
	s.mu.Lock()
	defer s.mu.Unlock()
	data := Cut(s.out.redactor.File(name, []byte(text)), maxRequiredFileSize, Head)
	if err := s.out.write(name, data, mode, false); err != nil {
		s.errs = append(s.errs, err)
	}
}

// Err returns an error for the failed writes and skipped files so far, or nil.
func (s *Share) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	errs := slices.Clone(s.errs)
	if n := len(s.full); n > 0 {
		errs = append(errs, fmt.Errorf("size limit reached: skipped %d file(s), including %s", n, strings.Join(s.full[:min(n, 3)], ", ")))
	}
	return errors.Join(errs...)
}
