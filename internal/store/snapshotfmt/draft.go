package snapshotfmt

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/klauspost/compress/gzip"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Draft collects the layers of a snapshot in temporary files, which are removed when the draft is
// closed or the process exits.
type Draft struct {
	dir   string
	mu    sync.Mutex
	blobs sections
}

// NewDraft returns a draft that stores its layers on the file system of dir.
func NewDraft(dir string) *Draft {
	return &Draft{dir: dir, blobs: sections{parts: map[v1.Hash]*io.SectionReader{}}}
}

// Add stores the output of write() as a snapshot layer. It is safe for concurrent use.
func (d *Draft) Add(write func(io.Writer) error) (Blob, error) {
	f, err := host.Scratch(d.dir)
	if err != nil {
		return Blob{}, err
	}
	b, err := compress(f, write)
	if err != nil {
		return Blob{}, errors.Join(err, f.Close())
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.blobs.parts[b.Digest], d.blobs.files = io.NewSectionReader(f, 0, b.Size), append(d.blobs.files, f)
	return b, nil
}

// AddBytes stores data as a layer.
func (d *Draft) AddBytes(data []byte) (Blob, error) { return d.Add(writes(data)) }

func writes(data []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(data)
		return err
	}
}

func compress(f *os.File, write func(io.Writer) error) (Blob, error) {
	sum := digest.Canonical.Digester()
	buffered := bufio.NewWriterSize(io.MultiWriter(f, sum.Hash()), chunk)
	packed, _ := gzip.NewWriterLevel(buffered, gzip.BestSpeed) // cannot fail with a valid level
	if err := write(packed); err != nil {
		return Blob{}, err
	}
	if err := packed.Close(); err != nil {
		return Blob{}, err
	}
	if err := buffered.Flush(); err != nil {
		return Blob{}, err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	return Blob{v1.Hash{Algorithm: "sha256", Hex: sum.Digest().Encoded()}, size}, err
}

// Finish assembles the added layers into a snapshot, which is readable until d is closed.
func (d *Draft) Finish(c Content, setup Setup) (s *Snapshot, err error) {
	c.Version = Version
	c.Setup, err = d.AddBytes(encode.JSON(setup))
	return &Snapshot{Content: c, Setup: setup, source: &d.blobs}, err
}

// Close removes the draft's temporary files.
func (d *Draft) Close() error { return d.blobs.Close() }

// chunk is the I/O buffer size in bytes.
const chunk = 1 << 20

// sections is a Source whose blobs are byte ranges of open files.
type sections struct {
	parts map[v1.Hash]*io.SectionReader
	files []*os.File
}

func (s *sections) Copy(ctx context.Context, b Blob, w io.Writer) error {
	part := s.parts[b.Digest]
	if part == nil || part.Size() != b.Size {
		return fmt.Errorf("%w: blob %s is missing", ErrDamaged, b.Digest)
	}
	buf := make([]byte, min(chunk, b.Size))
	for at := int64(0); at < b.Size && ctx.Err() == nil; at += chunk {
		buf = buf[:min(chunk, b.Size-at)]
		if n, err := part.ReadAt(buf, at); n < len(buf) {
			return fmt.Errorf("%w: %w", ErrDamaged, err)
		}
		if _, err := w.Write(buf); err != nil {
			return err
		}
	}
	return context.Cause(ctx)
}

func (s *sections) Close() error {
	return errors.Join(xslices.Map(s.files, (*os.File).Close)...)
}
