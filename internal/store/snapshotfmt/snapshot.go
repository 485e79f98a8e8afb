package snapshotfmt

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/klauspost/compress/gzip"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/limit"
)

// Source provides the blobs of a snapshot. Copy may be called concurrently.
type Source interface {
	// Copy writes a blob to w without decompressing or verifying it.
	Copy(ctx context.Context, b Blob, w io.Writer) error
	io.Closer
}

// Snapshot is an open snapshot. It is readable until it is closed.
type Snapshot struct {
	Content Content
	Setup   Setup
	// Stored is true if the snapshot is stored in the container engine.
	Stored bool
	source Source
}

// maxDocument is the maximum size of a manifest or config, in bytes.
const maxDocument = 16 << 20

// Open reads a snapshot from a source. Closing the returned snapshot also closes the source.
func Open(ctx context.Context, c Content, from Source) (*Snapshot, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	s := &Snapshot{Content: c, source: from}
	text, err := s.Read(ctx, c.Setup)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(text, &s.Setup); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	return s, nil
}

// openArtifact opens the snapshot described by an OCI manifest.
func openArtifact(ctx context.Context, manifest []byte, from Source) (*Snapshot, error) {
	m, err := v1.ParseManifest(bytes.NewReader(manifest))
	if err != nil || m.Config.MediaType != contentType {
		return nil, ErrForeign
	}
	text, err := readDocument(ctx, from, m.Config)
	if err != nil {
		return nil, err
	}
	var c Content
	if err := json.Unmarshal(text, &c); err != nil {
		if err := c.check(); err != nil { // a newer format explains more than ErrForeign
			return nil, err
		}
		return nil, ErrForeign
	}
	return Open(ctx, c, from)
}

func readDocument(ctx context.Context, from Source, d v1.Descriptor) ([]byte, error) {
	if d.Size > maxDocument {
		return nil, ErrForeign
	}
	var text bytes.Buffer
	err := copyChecked(ctx, from, Blob{d.Digest, d.Size}, &text)
	if err != nil {
		return nil, err
	}
	return text.Bytes(), limit.CheckJSON(text.Bytes())
}

// Close closes the source. It does nothing on a nil snapshot.
func (s *Snapshot) Close() error {
	if s == nil {
		return nil
	}
	return s.source.Close()
}

// Copy writes a blob to w without decompressing it, and then verifies its digest.
func (s *Snapshot) Copy(ctx context.Context, b Blob, w io.Writer) error {
	return copyChecked(ctx, s.source, b, w)
}

func copyChecked(ctx context.Context, from Source, b Blob, w io.Writer) error {
	sum := digest.Canonical.Digester()
	if err := from.Copy(ctx, b, io.MultiWriter(sum.Hash(), w)); err != nil {
		return err
	}
	if sum.Digest().String() != b.Digest.String() {
		return fmt.Errorf("%w: blob %s does not match its digest", ErrDamaged, b.Digest)
	}
	return nil
}

// Unpack passes the decompressed content of a layer to the read function.
func (s *Snapshot) Unpack(ctx context.Context, b Blob, read func(io.Reader) error) error {
	return Pipe(func(w io.Writer) error { return s.Copy(ctx, b, w) }, func(r io.Reader) error {
		plain, err := gzip.NewReader(r)
		if err == nil {
			err = read(plain)
		}
		_, _ = io.Copy(io.Discard, r) // drain r to run the digest check, whose error takes precedence
		return err
	})
}

// Read decompresses a JSON document into memory.
func (s *Snapshot) Read(ctx context.Context, b Blob) (data []byte, err error) {
	err = s.Unpack(ctx, b, func(r io.Reader) (err error) {
		data, err = limit.ReadAll(r, maxDocument)
		if err != nil {
			return err
		}
		return limit.CheckJSON(data)
	})
	return data, err
}

// Pipe connects the output of write() to the input of read(). It returns the error of the function
// that failed first.
func Pipe(write func(io.Writer) error, read func(io.Reader) error) error {
	r, w := io.Pipe()
	written := make(chan error)
	go func() {
		err := write(w)
		w.CloseWithError(err)
		written <- err
	}()
	err := read(r)
	r.Close()
	if cause := <-written; cause != nil && (err == nil || !errors.Is(cause, io.ErrClosedPipe)) {
		return cause
	}
	return err
}
