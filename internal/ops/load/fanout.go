package load

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// sendAll reads the source once, verifies the layers, and streams them to all nodes.
func (l *loader) sendAll(ctx context.Context, targets []*target) error {
	all := l.src.Images()
	reading, stop := context.WithCancel(ctx)
	defer stop()
	f := &fanOut{targets: targets, stopReading: stop}
	var importing sync.WaitGroup
	for _, t := range targets {
		t.err, t.feed = nil, newFeed(t.step)
		t.feed.total, _ = imagestream.Bytes(all, t.missing)
		t.stream = imagestream.NewStream(t.feed, all)
		importing.Go(func() {
			t.err = l.run(ctx, t, t.feed)
			t.feed.leave()
		})
	}
	err := l.src.Read(reading, missing(targets), func(layer imagestream.Layer, r io.Reader) error { return f.layer(reading, layer, r) })
	if f.allExited() {
		err = nil // all nodes have failed; their errors are reported instead
	}
	if err == nil {
		err = context.Cause(ctx) // if canceled, do not send the manifest that completes the import
	}
	for _, t := range targets {
		if err == nil {
			// Close fails only if the node's import command has exited. That command's error is
			// reported separately.
			t.feed.end(t.stream.Close(all))
		} else {
			t.feed.end(err)
		}
	}
	importing.Wait()
	return err
}

// fanOut copies each layer to all nodes that need it, at the speed of the slowest node.
type fanOut struct {
	targets     []*target
	stopReading context.CancelFunc // called when all nodes have stopped reading
}

// layer copies one layer to the nodes, stopping if ctx is canceled.
func (f *fanOut) layer(ctx context.Context, l imagestream.Layer, r io.Reader) error {
	var to []io.Writer
	for _, t := range f.targets {
		if t.feed.left() || !t.missing[l.Digest] && !t.missing[l.DiffID] {
			continue
		}
		// Skip a node that has failed. Its error is reported separately.
		if w, err := t.stream.Layer(l); err == nil {
			to = append(to, w)
		}
	}
	for {
		buf := make([]byte, chunkSize) // not reused, because feed.Write retains it
		n, err := io.ReadFull(r, buf)
		to = slices.DeleteFunc(to, func(w io.Writer) bool {
			_, err := w.Write(buf[:n])
			return err != nil
		})
		switch {
		case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
			return nil
		case err != nil:
			return err
		case f.allExited():
			f.stopReading()
			return errImportExited
		case ctx.Err() != nil:
			return context.Cause(ctx)
		}
	}
}

// allExited reports whether every node has stopped reading.
func (f *fanOut) allExited() bool {
	return !slices.ContainsFunc(f.targets, func(t *target) bool { return !t.feed.left() })
}

const (
	// chunkSize is the size of one read, and feedChunks is the number of chunks buffered per node.
	chunkSize  = 256 << 10
	feedChunks = 16
)

// errImportExited is returned when writing to a node that has stopped reading.
var errImportExited = errors.New("the node's import command has exited")

// feed is a buffered pipe, so that nodes need not read in lockstep.
type feed struct {
	chunks chan []byte
	gone   chan struct{} // closed when the reader is done
	leave  func()
	err    error // the reader's final result, set before chunks is closed
	rest   []byte
	progress
}

// progress reports the number of bytes sent to a node.
type progress struct {
	step  status.Step
	done  int64
	total int64 // bytes, or 0 if unknown
}

func (p *progress) add(n int64) {
	p.done += n
	if p.step.Detail(status.Size(p.done)); p.total > 0 {
		p.step.Progress(min(p.done, p.total), p.total)
	}
}

func newFeed(step status.Step) *feed {
	f := &feed{chunks: make(chan []byte, feedChunks), gone: make(chan struct{}), progress: progress{step: step}}
	f.leave = sync.OnceFunc(func() { close(f.gone) })
	return f
}

// left reports whether the reading side of the pipe has finished.
func (f *feed) left() bool {
	select {
	case <-f.gone:
		return true
	default:
		return false
	}
}

// Write queues p for the reader. The caller must not modify p afterwards, because large buffers are
// not copied.
func (f *feed) Write(p []byte) (int, error) {
	chunk := p
	if len(p) < chunkSize {
		chunk = slices.Clone(p)
	}
	select {
	case f.chunks <- chunk:
	case <-f.gone:
		return 0, errImportExited
	}
	f.add(int64(len(p)))
	return len(p), nil
}

// end closes the stream. The reader gets err, or io.EOF if err is nil. Write must not be called
// afterwards.
func (f *feed) end(err error) {
	if err == nil {
		err = io.EOF
	}
	f.err = err
	close(f.chunks)
}

func (f *feed) Read(p []byte) (int, error) {
	if err := f.next(); err != nil {
		return 0, err
	}
	n := copy(p, f.rest)
	f.rest = f.rest[n:]
	return n, nil
}

// WriteTo implements io.WriterTo to avoid a copy.
func (f *feed) WriteTo(w io.Writer) (sum int64, err error) {
	for {
		if err := f.next(); err != nil {
			if errors.Is(err, io.EOF) {
				err = nil
			}
			return sum, err
		}
		n, err := w.Write(f.rest)
		sum, f.rest = sum+int64(n), f.rest[n:]
		if err != nil {
			return sum, err
		}
	}
}

// next waits for the next chunk once the current one is consumed.
func (f *feed) next() error {
	if len(f.rest) > 0 {
		return nil
	}
	chunk, ok := <-f.chunks
	if !ok {
		return f.err
	}
	f.rest = chunk
	return nil
}
