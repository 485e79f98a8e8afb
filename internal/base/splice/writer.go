package splice

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"
	"time"
)

const (
	// bufferSize is the size of the buffer that batches small pieces. Batching helps because a pipe
	// has a fixed number of slots, and even a small write can use up a whole slot.
	bufferSize = 256 << 10
	// minSplice is the minimum size of a file range to splice. Smaller ranges are not worth a separate
	// system call.
	minSplice = 64 << 10
	// maxSplice limits a single splice, so that progress is reported even if the pipe never fills.
	maxSplice = 4 << 20
	// fullPause is how long to sleep when the pipe is full; the reader drains a few hundred kB
	// meanwhile. Sleeping uses less CPU than a blocking write, which wakes each time the reader frees
	// a page (about 100,000 times a second for three nodes).
	fullPause = 2 * time.Millisecond
)

var (
	// errPipe is a permanent write failure. errFull is temporary.
	errPipe = errors.New("cannot write to the pipe")
	errFull = errors.New("the pipe is full")
)

// writer writes in-memory data and file ranges to an io.Writer, using splice(2) where possible.
type writer struct {
	to io.Writer
	// pipe is the destination's raw connection, or nil if it does not support splice.
	pipe syscall.RawConn
	// checkAborted is called before each write, and an error from it aborts the write. onProgress
	// is called after each write with the number of bytes written.
	checkAborted func() error
	onProgress   func(n int64)

	buf    []byte
	sum    int64
	failed error // error from the destination or from checkAborted
}

func newWriter(to io.Writer, checkAborted func() error, onProgress func(n int64)) *writer {
	return &writer{to: to, pipe: pipeOf(to), checkAborted: checkAborted, onProgress: onProgress, buf: make([]byte, 0, bufferSize)}
}

// pipeOf returns the raw connection of a non-blocking pipe, or nil for any other writer.
func pipeOf(to io.Writer) syscall.RawConn {
	f, ok := to.(*os.File)
	if !ok {
		return nil
	}
	if info, err := f.Stat(); err != nil || info.Mode().Type() != fs.ModeNamedPipe {
		return nil
	}
	// A file that does not support deadlines is in blocking mode, so use ordinary writes.
	if err := f.SetWriteDeadline(time.Time{}); err != nil {
		return nil
	}
	conn, err := f.SyscallConn()
	if err != nil {
		return nil
	}
	return conn
}

func (w *writer) put(p Piece) error {
	if p.File != nil && w.pipe != nil && p.Size >= minSplice {
		if err := w.flush(); err != nil {
			return err
		}
		if err := w.splice(&p); err != nil {
			return err
		}
	}
	return w.copy(&p) // copy the part that was not spliced
}

// copy reads a piece into the buffer, flushing as needed.
func (w *writer) copy(p *Piece) error {
	for len(p.Text) > 0 || p.Size > 0 {
		if len(w.buf) == cap(w.buf) {
			if err := w.flush(); err != nil {
				return err
			}
		}
		n, err := p.take(w.buf[len(w.buf):cap(w.buf)])
		if err != nil {
			return err
		}
		w.buf = w.buf[:len(w.buf)+n]
	}
	return nil
}

func (w *writer) flush() error {
	if len(w.buf) == 0 {
		return nil
	}
	w.failed = w.checkAborted()
	if w.failed != nil {
		return w.failed
	}
	n, err := w.to.Write(w.buf)
	w.buf = w.buf[:0]
	return w.wrote(int64(n), err)
}

// wrote records the result of a write and returns err.
func (w *writer) wrote(n int64, err error) error {
	w.sum += n
	w.onProgress(n)
	w.failed = err
	return err
}

// splice moves a piece into the pipe. If splicing is unsupported, it leaves the remainder in p.
func (w *writer) splice(p *Piece) error {
	for p.Size > 0 {
		w.failed = w.checkAborted()
		if w.failed != nil {
			return w.failed
		}
		n, err := splice(w.pipe, p)
		switch {
		case errors.Is(err, errFull):
			time.Sleep(fullPause)
			continue
		case unsupported(err):
			w.pipe = nil
			return nil
		case errors.Is(err, errPipe):
			return w.wrote(0, err)
		case err != nil:
			return fmt.Errorf("reading %s: %w", p.File.Name(), err)
		case n == 0:
			return p.short()
		}
		p.Offset, p.Size = p.Offset+n, p.Size-n
		_ = w.wrote(n, nil) // cannot fail when passed a nil error
	}
	return nil
}
