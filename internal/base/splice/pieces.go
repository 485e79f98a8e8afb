// Package splice reads streams that consist of in-memory data and file ranges. Where possible, file
// ranges are moved into a pipe with splice(2), which references the page cache instead of copying.
// Several consumers can therefore read the same files, each at its own pace, for little more than
// the cost of one.
package splice

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"os"
	"sync"
)

// Piece is a part of a stream. It is either in-memory data (Text) or a file range (File, Offset and
// Size). A Piece is valid until the next one is requested.
type Piece struct {
	Text []byte

	File         *os.File
	Offset, Size int64
}

// Seq is a stream of pieces. It ends after the first error.
type Seq = iter.Seq2[Piece, error]

// Fail returns a stream that yields only err.
func Fail(err error) Seq {
	return func(yield func(Piece, error) bool) { yield(Piece{}, err) }
}

// errClosed is returned by a closed Reader.
var errClosed = errors.New("the stream was closed")

// Reader reads a Seq. Its Read method reads incrementally. Its WriteTo method copies the whole
// stream, and needs only a few system calls if the destination is a pipe.
type Reader struct {
	ctx context.Context
	end context.CancelCauseFunc // cancels ctx
	seq Seq
	// onProgress is called with the size of each read or write.
	onProgress func(n int64)

	mu  sync.Mutex // held during Read and WriteTo
	err error

	next func() (Piece, error, bool) // used by Read
	stop func()
	now  Piece
}

// NewReader returns a Reader that reads seq until ctx is canceled. onProgress, if not nil, is
// called with the size of each read or write.
func NewReader(ctx context.Context, seq Seq, onProgress func(n int64)) *Reader {
	if onProgress == nil {
		onProgress = func(int64) {}
	}
	ctx, end := context.WithCancelCause(ctx)
	return &Reader{ctx: ctx, end: end, seq: seq, onProgress: onProgress, stop: func() {}}
}

// Err returns the error from reading the stream, if any. It excludes errors from writing to the
// destination.
func (r *Reader) Err() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.err
}

// Close cancels a running WriteTo at its next write and waits for it to return. Later reads fail.
func (r *Reader) Close() error {
	r.end(errClosed)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.stop()
	return nil
}

// WriteTo implements io.WriterTo.
func (r *Reader) WriteTo(w io.Writer) (int64, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.checkAborted(); err != nil {
		return 0, err
	}
	to := newWriter(w, r.checkAborted, r.onProgress)
	for p, err := range r.seq {
		if err == nil {
			err = to.put(p)
		}
		if err != nil {
			return to.sum, r.failed(err, to.failed)
		}
	}
	err := to.flush()
	return to.sum, r.failed(err, to.failed)
}

// checkAborted returns an error if the stream has failed or was canceled.
func (r *Reader) checkAborted() error {
	if r.err != nil {
		return r.err
	}
	return context.Cause(r.ctx)
}

// failed returns err. It also saves err for the Err method, unless a write caused the failure.
func (r *Reader) failed(err, written error) error {
	if written == nil {
		r.err = err
	}
	return err
}

// Read implements io.Reader.
func (r *Reader) Read(p []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.checkAborted(); err != nil {
		return 0, err
	}
	if r.next == nil {
		r.next, r.stop = iter.Pull2(r.seq)
	}
	for len(r.now.Text) == 0 && r.now.Size == 0 {
		now, err, more := r.next()
		if !more {
			return 0, io.EOF
		}
		if err != nil {
			return 0, r.failed(err, nil)
		}
		r.now = now
	}
	n, err := r.now.take(p)
	r.onProgress(int64(n))
	return n, r.failed(err, nil)
}

// take consumes bytes from the start of p and copies them into the buffer.
func (p *Piece) take(to []byte) (int, error) {
	if p.File == nil {
		n := copy(to, p.Text)
		p.Text = p.Text[n:]
		return n, nil
	}
	n, err := p.File.ReadAt(to[:min(int64(len(to)), p.Size)], p.Offset)
	p.Offset, p.Size = p.Offset+int64(n), p.Size-int64(n)
	switch {
	case n > 0 || len(to) == 0:
		return n, nil
	case errors.Is(err, io.EOF):
		err = p.short()
	}
	return n, err
}

func (p *Piece) short() error {
	return fmt.Errorf("%s is truncated by %d bytes: %w", p.File.Name(), p.Size, io.ErrUnexpectedEOF)
}
