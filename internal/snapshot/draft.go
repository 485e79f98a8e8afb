package snapshot

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/klauspost/compress/gzip"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/encode"
	"github.com/kluster-project/kluster/internal/host"
)

// Draft collects the layers of a snapshot, in files that go when it is closed or the process ends.
type Draft struct {
	dir   string
	mu    sync.Mutex
	blobs sections
}

// NewDraft begins one on the disk of a folder.
func NewDraft(dir string) *Draft {
	return &Draft{dir: dir, blobs: sections{parts: map[v1.Hash]*io.SectionReader{}}}
}

// Add makes a layer of what write writes. Several may be added at once.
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

// AddBytes is Add of what is in memory.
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
	packed, _ := gzip.NewWriterLevel(buffered, gzip.BestSpeed) // the level is valid
	if err := cmp.Or(write(packed), packed.Close(), buffered.Flush()); err != nil {
		return Blob{}, err
	}
	size, err := f.Seek(0, io.SeekCurrent)
	return Blob{v1.Hash{Algorithm: "sha256", Hex: sum.Digest().Encoded()}, size}, err
}

// Finish makes a snapshot of the layers, which can be read until the draft is closed.
func (d *Draft) Finish(c Content, setup Setup) (s *Snapshot, err error) {
	c.Version = Version
	c.Setup, err = d.AddBytes(encode.JSON(setup))
	return &Snapshot{Content: c, Setup: setup, source: &d.blobs}, err
}

// Close removes the layers.
func (d *Draft) Close() error { return d.blobs.Close() }

// chunk is how many bytes are read or written at once.
const chunk = 1 << 20

// sections is a Source of parts of open files.
type sections struct {
	parts map[v1.Hash]*io.SectionReader
	files []*os.File
}

func (s *sections) Copy(ctx context.Context, b Blob, w io.Writer) error {
	part := s.parts[b.Digest]
	if part == nil || part.Size() != b.Size {
		return fmt.Errorf("%w: it lacks %s", ErrDamaged, b.Digest)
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
	var errs []error
	for _, f := range s.files {
		errs = append(errs, f.Close())
	}
	return errors.Join(errs...)
}
