package dockerload

import (
	"archive/tar"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strconv"
	"time"

	"github.com/gofrs/flock"
	"github.com/opencontainers/go-digest"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/spec/imagestream"
)

const (
	// poll is how often to check whether Docker has opened the next layer's pipe. Docker may skip
	// layers, so all remaining pipes are checked at the longer interval poll*allPolls.
	poll     = 4 * time.Millisecond
	allPolls = 8
	// abortTimeout is how long to wait for an aborted load to finish.
	abortTimeout = 5 * time.Second
	// markPrefix is the name prefix of the lock file that a process holds while loading an image. If
	// the file is unlocked and older than orphanAge, the process was killed.
	markPrefix = "kluster-load-"
	orphanAge  = time.Minute
)

// badGzip is a truncated gzip header.
var badGzip = []byte{0x1f, 0x8b, 0x08}

// session is one "docker load" request for an image whose layers are named pipes. A dummy top layer
// keeps the request open: Docker blocks on that pipe until session.end aborts the load by writing
// invalid data.
type session struct {
	temp, mark string
	// dir is the directory where Docker extracted the archive, or "" until it is found.
	dir string
	// lock is a file lock that tells other processes that this load is still in progress.
	lock *flock.Flock
	// pipes lists the pipes that Docker has not opened yet, in layer order. The last one is the
	// dummy top layer, which keeps the load from finishing.
	pipes  []string
	first  int // layer index of pipes[0]
	top    *os.File
	result <-chan error
}

// layerRequest is a layer that Docker is waiting for.
type layerRequest struct {
	place int
	file  string
	dir   string
	pipe  *os.File
}

// runSessions starts a "docker load" for each image in turn. Whenever Docker needs a layer,
// runSessions sends a request to l.requests.
func (l *load) runSessions(ctx context.Context, plan [][]imagestream.Planned) {
	var all []*session
	defer func() {
		close(l.requests)
		<-ctx.Done()
		for _, s := range all {
			s.end()
		}
	}()
	at := 0
	for _, layers := range plan {
		s, err := l.engine.begin(context.WithoutCancel(ctx), layers)
		if err != nil {
			l.failed = err
			return
		}
		all = append(all, s)
		l.failed = l.serve(ctx, s, at)
		if l.failed != nil {
			return
		}
		at += len(layers)
	}
}

// serve sends a request to l.requests for each layer pipe that Docker opens, until Docker reaches
// the dummy top layer. The image's first layer is l.places[at].
func (l *load) serve(ctx context.Context, s *session, at int) error {
	for {
		i, pipe, err := s.next(ctx)
		if err != nil {
			return err
		}
		if len(s.pipes) == 0 {
			s.top = pipe
			return nil
		}
		select {
		case l.requests <- &layerRequest{at + i, l.places[at+i].file, s.dir, pipe}:
		case <-ctx.Done():
			pipe.Close()
			return context.Cause(ctx)
		}
	}
}

// begin starts a "docker load" of one image in the background.
func (e Engine) begin(ctx context.Context, layers []imagestream.Planned) (*session, error) {
	s := &session{temp: e.Temp, mark: markPrefix + rand.Text()}
	for i := range len(layers) + 1 {
		s.pipes = append(s.pipes, strconv.Itoa(i))
	}
	archive, err := s.archive(layers)
	if err != nil {
		return nil, err
	}
	result := make(chan error, 1)
	s.result = result
	go func() { result <- e.post(ctx, archive) }()
	return s, nil
}

// archive returns an image archive whose layers are named pipes. Its last entry is a marker file,
// which appears on disk once Docker has extracted everything else.
func (s *session) archive(layers []imagestream.Planned) ([]byte, error) {
	var ids []string
	for _, l := range layers {
		ids = append(ids, l.DiffID.String())
	}
	config := encode.JSON(map[string]any{
		"os": "linux", "architecture": runtime.GOARCH,
		"rootfs": map[string]any{"type": "layers", "diff_ids": append(ids, digest.FromString(s.mark).String())},
	})
	manifest := encode.JSON([]map[string]any{{"Config": "config.json", "Layers": s.pipes}})
	var entries []entry
	for _, name := range s.pipes {
		entries = append(entries, entry{header: tar.Header{Typeflag: tar.TypeFifo, Name: name, Mode: 0o600}})
	}
	file := func(name string, data []byte) entry {
		return entry{tar.Header{Name: name, Mode: 0o600, ModTime: time.Now()}, data}
	}
	return tarOf(append(entries, file("config.json", config), file(imagestream.ManifestFile, manifest), file(s.mark, nil)))
}

// next waits until Docker opens a pipe, and returns the layer's index and the write end.
func (s *session) next(ctx context.Context) (int, *os.File, error) {
	for round := 0; ; round++ {
		select {
		case err := <-s.result:
			s.result = nil
			return 0, nil, errors.Join(errors.New("the Docker daemon ended the load before reading all layers"), err)
		default:
		}
		i, pipe, err := s.open(round%allPolls == 0)
		if pipe != nil || err != nil {
			return i, pipe, err
		}
		if !wait.For(ctx, poll) {
			return 0, nil, context.Cause(ctx)
		}
	}
}

// open opens the pipe that Docker is waiting on. Normally it tries only the next pipe. If all is
// true, it tries every remaining pipe, because Docker skips the layers that it already has.
func (s *session) open(all bool) (int, *os.File, error) {
	if !s.found() {
		return 0, nil, nil
	}
	candidates := s.pipes
	if !all {
		candidates = candidates[:1]
	}
	for i, name := range candidates {
		pipe, err := openPipe(filepath.Join(s.dir, name))
		if errors.Is(err, unix.ENXIO) || errors.Is(err, fs.ErrNotExist) {
			continue // no reader yet, or the load has ended
		}
		if err != nil {
			return 0, nil, fmt.Errorf("opening a layer pipe: %w", err)
		}
		at := s.first + i
		s.pipes, s.first = s.pipes[i+1:], at+1
		return at, pipe, nil
	}
	return 0, nil, nil
}

// found reports whether Docker has extracted the archive.
func (s *session) found() bool {
	if s.dir != "" {
		return true
	}
	marks, err := filepath.Glob(filepath.Join(s.temp, "docker-import-*", s.mark))
	if err != nil || len(marks) == 0 {
		return false
	}
	s.lock = flock.New(marks[0], flock.SetFlag(os.O_RDONLY))
	if _, err := s.lock.TryLock(); err != nil { // the file is new, so no other process has locked it
		return false
	}
	s.dir = filepath.Dir(marks[0])
	return true
}

// end aborts the load and waits for Docker's response. Meanwhile it closes any pipe that Docker
// opens, so that Docker does not block on the pipe.
func (s *session) end() {
	if s.top != nil {
		// Abort with an invalid gzip header, which Docker rejects before it allocates storage.
		_, _ = s.top.Write(badGzip)
		s.top.Close()
	}
	if s.lock != nil {
		defer s.lock.Close()
	}
	if s.result == nil {
		return
	}
	for deadline := time.Now().Add(abortTimeout); time.Now().Before(deadline); {
		select {
		case <-s.result: //nolint:errcheck // an aborted load is expected to fail
			return
		case <-time.After(poll):
		}
		if len(s.pipes) == 0 {
			continue
		}
		if _, pipe, err := s.open(true); err == nil && pipe != nil {
			_ = pipe.Close() // the empty layer makes the load fail
		}
	}
}

// sweep aborts the image loads that killed processes left behind. Otherwise Docker could wait
// forever on a layer pipe that has no writer.
func (e Engine) sweep() {
	marks, _ := filepath.Glob(filepath.Join(e.Temp, "docker-import-*", markPrefix+"*")) // the pattern is valid
	for _, mark := range marks {
		if info, err := os.Stat(mark); err == nil && time.Since(info.ModTime()) > orphanAge {
			endOrphan(mark)
		}
	}
}

func endOrphan(mark string) {
	lock := flock.New(mark, flock.SetFlag(os.O_RDONLY))
	if isOrphan, _ := lock.TryLock(); !isOrphan {
		return
	}
	defer lock.Close()
	dir := filepath.Dir(mark)
	entries, err := os.ReadDir(dir)
	if err != nil {
		return
	}
	for _, entry := range entries {
		if entry.Type()&fs.ModeNamedPipe == 0 {
			continue
		}
		if pipe, err := openPipe(filepath.Join(dir, entry.Name())); err == nil {
			pipe.Close()
		}
	}
}
