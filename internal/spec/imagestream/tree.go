package imagestream

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"

	"github.com/moby/go-archive/compression"

	"github.com/kluster-project/kluster/internal/base/limit"
	"github.com/kluster-project/kluster/internal/base/tarstream"
)

// tree is an archive or directory that contains images.
type tree interface {
	// size returns the size of a file, or false if it does not exist.
	size(name string) (int64, bool)
	// The text method reads a whole small file. The head method reads the first bytes of any file.
	text(name string) ([]byte, error)
	head(name string) ([]byte, error)
	// read calls the do function once for each named file, in the most efficient order.
	read(ctx context.Context, names map[string]bool, do func(name string, r io.Reader) error) error
	// share opens the tree for concurrent reads. It returns errors.ErrUnsupported if the files can
	// only be read sequentially.
	share() (shared, error)
}

const (
	// maxText limits the size of a file that is read into memory, such as a manifest. maxTexts limits
	// the total size of such files in an archive.
	maxText  = 4 << 20
	maxTexts = 64 << 20
	// headSize is the number of bytes needed to detect a file's compression format.
	headSize = 8
	// maxLinks limits the length of a chain of links.
	maxLinks = 8
)

var errNoFile = errors.New("file not found")

// archiveTree is a tar file, optionally compressed. Its entries are indexed once, and
// layers are read in archive order.
type archiveTree struct {
	path  string
	files map[string]archived
	links map[string]string
	// The once field is true if the archive must be read sequentially, because it is compressed or
	// contains a sparse file.
	once bool
}

type archived struct {
	size int64
	at   int64  // offset of the content, if the archive is uncompressed
	text []byte // all of a small file, or the first bytes of a large one
}

func openArchive(ctx context.Context, file string) (*archiveTree, error) {
	t := &archiveTree{path: file, files: map[string]archived{}, links: map[string]string{}}
	const entryCost = 512 // a tar header
	kept, listed := int64(0), 0
	err := t.each(ctx, func(h *tar.Header, at int64, r io.Reader) error {
		name := path.Clean(h.Name)
		if listed += len(h.Name) + len(h.Linkname) + entryCost; listed > maxTexts {
			return limit.Exceeded("file list is larger than %d MiB", maxTexts>>20)
		}
		t.once = t.once || at == tarstream.NoOffset
		switch h.Typeflag {
		case tar.TypeSymlink:
			t.links[name] = path.Join(path.Dir(name), h.Linkname)
		case tar.TypeLink:
			t.links[name] = path.Clean(h.Linkname)
		case tar.TypeReg:
			keep := h.Size
			if keep > maxText || kept+keep > maxTexts {
				keep = min(headSize, keep)
			}
			kept += keep
			text, err := io.ReadAll(io.LimitReader(r, keep))
			t.files[name] = archived{h.Size, at, text}
			return err
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading archive %s: %w", file, err)
	}
	if len(t.files) == 0 {
		return nil, fmt.Errorf("reading archive %s: archive contains no files", file)
	}
	return t, nil
}

// each calls the do function for every tar entry. See tarstream.Index.
func (t *archiveTree) each(ctx context.Context, do func(h *tar.Header, at int64, r io.Reader) error) error {
	f, err := os.Open(t.path)
	if err != nil {
		return err
	}
	defer f.Close()
	head := make([]byte, headSize)
	n, err := f.ReadAt(head, 0)
	if n == 0 && errors.Is(err, io.EOF) {
		return errors.New("file is empty")
	}

	var content io.Reader = f // lets the reader seek past unwanted entries
	if compression.Detect(head) != compression.None {
		plain, err := compression.DecompressStream(f)
		if err != nil {
			return err
		}
		defer plain.Close()
		content = plain
	}
	return tarstream.Index(content, func(h *tar.Header, at int64, r io.Reader) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		return do(h, at, r)
	})
}

// real follows links in the archive and returns the name of the target file.
func (t *archiveTree) real(name string) string {
	name = path.Clean(name)
	for range maxLinks {
		to, linked := t.links[name]
		if !linked {
			break
		}
		name = to
	}
	return name
}

func (t *archiveTree) size(name string) (int64, bool) {
	f, ok := t.files[t.real(name)]
	return f.size, ok
}

func (t *archiveTree) text(name string) ([]byte, error) {
	f, ok := t.files[t.real(name)]
	if !ok {
		return nil, fmt.Errorf("%s: %w", name, errNoFile)
	}
	if int64(len(f.text)) != f.size {
		return nil, fmt.Errorf("%s is too large (%d bytes)", name, f.size)
	}
	return f.text, nil
}

func (t *archiveTree) head(name string) ([]byte, error) {
	f, ok := t.files[t.real(name)]
	if !ok {
		return nil, fmt.Errorf("%s: %w", name, errNoFile)
	}
	return f.text[:min(headSize, len(f.text))], nil
}

func (t *archiveTree) read(ctx context.Context, names map[string]bool, do func(name string, r io.Reader) error) error {
	wanted := map[string][]string{}
	for name := range names {
		wanted[t.real(name)] = append(wanted[t.real(name)], name)
	}
	return t.each(ctx, func(h *tar.Header, _ int64, r io.Reader) error {
		name := path.Clean(h.Name)
		if h.Typeflag != tar.TypeReg || len(wanted[name]) == 0 {
			return nil
		}
		as := wanted[name][0] // links to the same file are read only once
		delete(wanted, name)
		return do(as, r)
	})
}

// dirTree reads images from a directory. It follows symlinks even outside the directory, because
// Bazel writes OCI layouts that consist of symlinks. This is safe because the content must match
// the digests in the layout.
type dirTree string

func (t dirTree) path(name string) string {
	return filepath.Join(string(t), filepath.FromSlash(path.Clean("/"+name)))
}

func (t dirTree) size(name string) (int64, bool) {
	info, err := os.Stat(t.path(name))
	if err != nil || !info.Mode().IsRegular() {
		return 0, false
	}
	return info.Size(), true
}

func (t dirTree) text(name string) ([]byte, error) {
	if size, _ := t.size(name); size > maxText {
		return nil, fmt.Errorf("%s is too large (%d bytes)", name, size)
	}
	return t.first(name, maxText)
}

func (t dirTree) head(name string) ([]byte, error) { return t.first(name, headSize) }

func (t dirTree) first(name string, n int64) ([]byte, error) {
	f, err := t.open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return io.ReadAll(io.LimitReader(f, n))
}

func (t dirTree) open(name string) (*os.File, error) {
	f, err := os.Open(t.path(name))
	if errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%s: %w", name, errNoFile)
	}
	return f, err
}

func (t dirTree) read(ctx context.Context, names map[string]bool, do func(name string, r io.Reader) error) error {
	for name := range names {
		if err := ctx.Err(); err != nil {
			return err
		}
		f, err := t.open(name)
		if err != nil {
			return err
		}
		err = do(name, f)
		f.Close()
		if err != nil {
			return err
		}
	}
	return nil
}
