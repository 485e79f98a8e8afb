package runner

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"sync"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
)

// evidenceTimeout limits the time spent collecting diagnostics for a failed spec. It must be under
// a minute, because the spec waits only that long before it cleans up.
const evidenceTimeout = 55 * time.Second

// listener receives events from the suite's processes.
type listener struct {
	*run
	socket net.Listener
	cancel context.CancelFunc
	group  sync.WaitGroup
	// accepted is closed when the accept loop exits.
	accepted chan struct{}

	mu   sync.Mutex
	errs []error
}

// listen opens the socket. The listener ignores the cancellation of ctx so that it still receives
// events while interrupted specs clean up.
func (r *run) listen(ctx context.Context, path string) (*listener, error) {
	socket, err := net.Listen("unix", path) //nolint:noctx // it does not block
	if err != nil {
		return nil, fmt.Errorf("opening the suite's socket: %w", err)
	}
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l := &listener{run: r, socket: socket, cancel: cancel, accepted: make(chan struct{})}
	l.group.Go(func() { l.accept(ctx) })
	return l, nil
}

// accept serves connections from the suite's processes until l.close is called.
func (l *listener) accept(ctx context.Context) {
	defer close(l.accepted)
	for {
		conn, err := l.socket.Accept()
		if err != nil {
			return // closed
		}
		if conn.RemoteAddr().String() == l.last() {
			conn.Close()
			return
		}
		l.streaming.Store(true)
		l.guard.watches()
		l.group.Go(func() { l.serve(ctx, conn) })
	}
}

// last returns a sentinel client address. A connection from this address stops the accept loop.
func (l *listener) last() string { return l.socket.Addr().String() + ".last" }

// close shuts down the listener after the suite's processes have exited, and returns any errors.
// Connections with unread events may still be in the accept queue. To drain the queue, close
// connects to the socket itself and waits until its own connection is accepted.
func (l *listener) close() error {
	last, err := net.DialUnix("unix", &net.UnixAddr{Name: l.last(), Net: "unix"}, &net.UnixAddr{Name: l.socket.Addr().String(), Net: "unix"})
	if err == nil {
		<-l.accepted
		last.Close()
	}
	l.socket.Close()
	l.cancel()
	l.group.Wait()
	return errors.Join(l.errs...)
}

func (l *listener) fail(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.errs = append(l.errs, err)
}

// serve reads events from one suite process until it disconnects.
func (l *listener) serve(ctx context.Context, conn net.Conn) {
	defer conn.Close()
	var running event.Event // Spec is empty between specs
	var began time.Time     // start time of the running spec
	lines := bufio.NewScanner(conn)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		var e event.Event
		if err := json.Unmarshal(lines.Bytes(), &e); err != nil {
			l.fail(fmt.Errorf("reading suite events: %w", err))
			return
		}
		running = e
		if e.Kind == event.Start {
			began = e.Time
		}
		if e.Kind == event.End {
			running.Spec = ""
		}
		if err := l.handle(ctx, e, began, conn); err != nil {
			l.fail(err)
			return
		}
	}
	if err := lines.Err(); err != nil && !errors.Is(err, net.ErrClosed) {
		l.fail(fmt.Errorf("reading suite events: %w", err))
	}
	if running.Spec != "" && !l.killed.Load() {
		l.Watch.Event(l.Cluster, event.Event{Time: time.Now(), Kind: event.End, Proc: running.Proc, Spec: running.Spec})
		l.recordIncident(running.Proc, "suite process %d died while running %q", running.Proc, running.Spec)
	}
}

// recordIncident records an incident at the current time.
func (l *listener) recordIncident(proc int, format string, args ...any) {
	if err := l.incident(proc, report.Incident{Time: time.Now(), Text: fmt.Sprintf(format, args...)}); err != nil {
		l.fail(err)
	}
}

// handle records an event. A failing spec waits for a reply before it cleans up, so handle collects
// diagnostics before replying.
func (l *listener) handle(ctx context.Context, e event.Event, began time.Time, w io.Writer) error {
	l.Watch.Event(l.Cluster, e)
	if e.Kind != event.Failing {
		return l.write(entry{Event: e})
	}
	dir := l.evidence(ctx, e, began)
	if err := l.write(entry{Event: e, Evidence: dir}); err != nil {
		return err
	}
	// Ignore the error: the write fails only if the suite process has exited.
	_, _ = io.WriteString(w, event.Ack)
	return nil
}

// evidence collects diagnostics for a failed spec and returns their directory, or "" if none.
func (l *listener) evidence(ctx context.Context, e event.Event, began time.Time) string {
	if l.Evidence == nil {
		return ""
	}
	ctx, cancel := context.WithTimeout(ctx, evidenceTimeout)
	defer cancel()
	dir, err := l.Evidence(ctx, e, began)
	if err != nil {
		l.recordIncident(0, "collecting evidence for %q: %v", e.Spec, err)
	}
	return filepath.ToSlash(dir)
}
