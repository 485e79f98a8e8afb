// Package dockerload loads an imagestream.Stream into Docker Engine while the stream is still
// arriving.
//
// Normally Docker extracts a whole archive to disk and then reads the layers from disk. But a layer
// in the archive may be a named pipe. Docker opens the pipe when it reaches that layer, and only if
// it lacks the layer. With pipes, layers are unpacked as they arrive, and their data is copied far
// less often.
//
// For each image in the stream, this package sends Docker an archive of pipes with an extra top
// layer. Docker blocks on that layer (see the session type). The blocked load creates no image, but
// it protects its layers from garbage collection. Once all layers are unpacked, the rest of the
// stream is loaded unchanged. Docker already has every layer by then, so it only creates and tags
// the images. The blocked loads are then aborted. They also abort if this process dies, because its
// pipes close. Docker cleans up all temporary files itself.
package dockerload

import (
	"archive/tar"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

// maxMetadataSize limits the total size of the non-layer files.
const maxMetadataSize = 64 << 20

var errTruncated = errors.New("reading the stream: unexpected end of input")

// Load loads the images in a stream into Docker. The stream may omit layers that Docker already
// has. Either all images are created or none.
func (e Engine) Load(ctx context.Context, stream *os.File) error {
	l := &load{
		engine: e, in: stream, stream: imagestream.NewReceiver(stream),
		texts: map[string][]byte{}, saved: map[string]string{}, requests: make(chan *layerRequest),
	}
	e.sweep()
	defer l.end()
	if err := l.read(ctx); err != nil {
		return err
	}
	archive, err := tarOf(l.entries)
	if err != nil {
		return err
	}
	return e.post(ctx, archive)
}

type load struct {
	engine Engine
	in     *os.File
	stream *imagestream.Receiver
	// The stream's metadata files, in order of arrival and by name.
	entries []entry
	texts   map[string][]byte

	// places lists the layers of all images in the order in which Docker reads them.
	places []place
	// requests delivers Docker's layer requests. It is closed after the last request, or after an
	// error is stored in the "failed" field.
	requests     chan *layerRequest
	failed       error
	stopSessions func() // aborts the background "docker load" requests
	now          *layerRequest
	// saved holds the layers that arrived before Docker requested them. It maps each layer name to
	// a temporary file.
	saved map[string]string
}

// place is one occurrence of a layer in an image.
type place struct {
	file string
	// again is true if an earlier image has this layer on top of the same parent layers.
	again bool
}

func (l *load) read(ctx context.Context) error {
	for {
		f, err := l.stream.Next()
		if errors.Is(err, io.EOF) {
			return l.complete()
		}
		if err != nil {
			return err
		}
		switch {
		case f.Layer:
			err = l.layer(f)
		case f.Name == imagestream.PlanFile:
			err = l.begin(ctx, f)
		default:
			err = l.text(f)
		}
		if err != nil {
			return err
		}
	}
}

// The text method reads a non-layer file into memory.
func (l *load) text(f imagestream.Received) error {
	left := int64(maxMetadataSize) - f.Size
	for _, t := range l.texts {
		left -= int64(len(t))
	}
	if left < 0 {
		return errors.New("reading the stream: metadata files are too large")
	}
	text := make([]byte, f.Size)
	if _, err := io.ReadFull(l.in, text); err != nil {
		return errTruncated
	}
	l.texts[f.Name] = text
	l.entries = append(l.entries, entry{tar.Header{Name: f.Name, Mode: 0o644}, text})
	return nil
}

// begin reads layers.json, which lists each image's layers, and starts loading those images.
func (l *load) begin(ctx context.Context, f imagestream.Received) error {
	if err := l.text(f); err != nil {
		return err
	}
	plan, err := imagestream.ParsePlan(l.texts[f.Name])
	if err != nil {
		return err
	}
	had := map[string]bool{}
	for _, layers := range plan {
		chain := ""
		for _, layer := range layers {
			chain = imagestream.Chain(chain, layer.DiffID)
			l.places = append(l.places, place{layer.File, had[chain]})
			had[chain] = true
		}
	}
	ctx, cancel := context.WithCancel(ctx)
	ended := make(chan struct{})
	l.stopSessions = func() { cancel(); <-ended }
	go func() {
		defer close(ended)
		l.runSessions(ctx, plan)
	}()
	return nil
}

// The layer method passes a layer to Docker, or saves it until Docker requests it.
func (l *load) layer(f imagestream.Received) error {
	if l.stopSessions == nil {
		return errors.New("reading the stream: found a layer before the list of layers (layers.json)")
	}
	want, err := l.feed()
	if err != nil {
		return err
	}
	switch {
	case want == nil || !l.needed(f.Name, want.place):
		_, err = io.CopyN(io.Discard, l.in, f.Size) // Docker no longer needs this layer
		return err
	case want.file == f.Name && !l.needed(f.Name, want.place+1):
		return l.sendLayer(l.in, f.Size)
	}
	return l.save(f)
}

// feed sends Docker the layers that it requests, as long as they are buffered in temporary files.
// It returns the first request that it cannot serve, or nil if no requests remain.
func (l *load) feed() (*layerRequest, error) {
	for {
		if l.now == nil {
			l.now = <-l.requests
		}
		if l.now == nil {
			return nil, l.failed
		}
		file, ok := l.saved[l.now.file]
		if !ok {
			return l.now, nil
		}
		if err := l.sendSaved(file); err != nil {
			return nil, err
		}
	}
}

// needed reports whether Docker may request a layer file at or after the given index in l.places.
func (l *load) needed(file string, at int) bool {
	return slices.Contains(l.places[at:], place{file: file, again: false})
}

// save saves a layer to a file in Docker's import directory.
func (l *load) save(f imagestream.Received) error {
	file := filepath.Join(l.now.dir, "kept-"+filepath.Base(f.Name))
	w, err := os.Create(file)
	if err != nil {
		return fmt.Errorf("saving a layer to a temporary file: %w", err)
	}
	if _, err := io.CopyN(w, l.in, f.Size); err != nil {
		return errors.Join(fmt.Errorf("saving a layer to a temporary file: %w", err), w.Close())
	}
	l.saved[f.Name] = file
	return w.Close()
}

func (l *load) sendSaved(file string) error {
	f, err := os.Open(file)
	if err != nil {
		return fmt.Errorf("opening a saved layer: %w", err)
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	return l.sendLayer(f, info.Size())
}

// sendLayer writes a layer to the pipe that Docker is waiting on.
func (l *load) sendLayer(from *os.File, size int64) error {
	to := l.now.pipe
	l.now = nil
	err := errors.Join(sendLayer(to, from, size), to.Close())
	if !errors.Is(err, errReaderClosed) {
		return err
	}
	// Wait for Docker's error, which explains why it stopped reading.
	for d := range l.requests {
		d.pipe.Close()
	}
	return errors.Join(l.failed, err)
}

// complete checks that Docker received every layer that it requested.
func (l *load) complete() error {
	if l.texts[imagestream.ManifestFile] == nil {
		return errTruncated
	}
	if l.stopSessions == nil {
		return nil // the stream has no layers
	}
	want, err := l.feed()
	if err == nil && want != nil {
		err = fmt.Errorf("layer %s is missing from both Docker and the stream", filepath.Base(want.file))
	}
	return err
}

type entry struct {
	header tar.Header
	data   []byte
}

func tarOf(entries []entry) ([]byte, error) {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, e := range entries {
		e.header.Size = int64(len(e.data))
		if err := w.WriteHeader(&e.header); err != nil {
			return nil, err
		}
		if _, err := w.Write(e.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return archive.Bytes(), err
}

// end aborts the "docker load" requests that stayed open to prevent layer garbage collection.
func (l *load) end() {
	if l.now != nil {
		l.now.pipe.Close()
	}
	if l.stopSessions != nil {
		l.stopSessions()
	}
}
