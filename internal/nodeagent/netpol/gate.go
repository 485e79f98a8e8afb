package netpol

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/nodeagent/ipam"
)

// Gate blocks pod startup until the pod's policies are enforced. The API only reports a pod's IPs
// after the pod is running, so the IPAM plugin sends them to the Gate earlier, over a Unix socket.
// In a cluster without policies, the socket does not exist and pods start without delay.
type Gate struct {
	// Socket is the path of the Unix socket. Mark is the path of a marker file that keeps the Gate
	// enabled across a node restart, so that pods are blocked until the policies are loaded.
	Socket, Mark string
	Log          *slog.Logger

	arrivals chan *startingPod
	listener *net.UnixListener
}

// startingPod is a pod whose startup the Gate is blocking.
type startingPod struct {
	ipam.StartingPod
	since time.Time
	// enforced is closed when the pod's policies are enforced.
	enforced chan struct{}
	released bool
	// seen is true once the pod has appeared in the API. lookingUp is true while a GET request for
	// the pod is in flight; the response is stored in the pod field.
	seen, lookingUp bool
	pod             *corev1.Pod
}

func (a *startingPod) answer() {
	if !a.released {
		a.released = true
		close(a.enforced)
	}
}

// NewGate returns a Gate. The Gate is enabled from the start if policies existed when the node last
// ran.
func NewGate(socket, mark string, log *slog.Logger) (*Gate, error) {
	g := &Gate{Socket: socket, Mark: mark, Log: log, arrivals: make(chan *startingPod)}
	if _, err := os.Stat(mark); errors.Is(err, fs.ErrNotExist) {
		return g, nil
	}
	return g, g.Enable()
}

// Enable starts blocking new pods.
func (g *Gate) Enable() error {
	if g.listener != nil {
		return nil
	}
	if err := files.Write(g.Mark, nil, 0o644); err != nil {
		return fmt.Errorf("writing the network policy marker file: %w", err)
	}
	if err := os.MkdirAll(filepath.Dir(g.Socket), 0o755); err != nil {
		return fmt.Errorf("creating the network policy socket: %w", err)
	}
	// Replace a previous process's socket atomically. If it were missing for a moment, a starting
	// pod would assume that no policies exist.
	fresh := g.Socket + ".new"
	if err := files.Remove(fresh); err != nil {
		return fmt.Errorf("removing a stale socket: %w", err)
	}
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: fresh, Net: "unix"})
	if err != nil {
		return fmt.Errorf("creating the network policy socket: %w", err)
	}
	listener.SetUnlinkOnClose(false)
	if err := os.Rename(fresh, g.Socket); err != nil {
		return errors.Join(fmt.Errorf("creating the network policy socket: %w", err), listener.Close())
	}
	g.listener = listener
	go g.serve(listener)
	return nil
}

// Disable stops blocking pods.
func (g *Gate) Disable() error {
	g.close()
	return errors.Join(files.Remove(g.Socket), files.Remove(g.Mark))
}

// close stops listening but leaves the socket and marker files in place.
func (g *Gate) close() {
	if g.listener != nil {
		// A close error is not actionable.
		_ = g.listener.Close()
		g.listener = nil
	}
}

const requestTimeout = time.Second

// serve accepts connections until the listener is closed.
func (g *Gate) serve(listener *net.UnixListener) {
	closed := make(chan struct{})
	defer close(closed)
	for {
		conn, err := listener.Accept()
		if err != nil {
			if !errors.Is(err, net.ErrClosed) {
				g.Log.Error("cannot accept connections on the network policy socket", "error", err)
			}
			return
		}
		go g.answer(conn, closed)
	}
}

// answer reads the IPAM plugin's request to start a pod, and replies once the pod's policies are
// enforced. It returns early if the plugin disconnects.
func (g *Gate) answer(conn net.Conn, closed <-chan struct{}) {
	defer conn.Close()
	a := &startingPod{since: time.Now(), enforced: make(chan struct{})}
	if err := conn.SetReadDeadline(time.Now().Add(requestTimeout)); err != nil {
		return
	}
	if err := json.NewDecoder(conn).Decode(&a.StartingPod); err != nil {
		g.Log.Warn("cannot read the pod start request", "error", err)
		return
	}
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		// The client sends nothing more, so this read only detects a disconnect.
		_ = conn.SetReadDeadline(time.Time{})
		_, _ = conn.Read(make([]byte, 1))
	}()
	select {
	case g.arrivals <- a:
	case <-closed:
		return
	case <-gone:
		return
	}
	select {
	case <-a.enforced:
		if _, err := conn.Write([]byte(ipam.EnforcedReply)); err != nil {
			g.Log.Warn("cannot notify the IPAM plugin that the pod's policies are enforced", "pod", a.Pod, "error", err)
		}
	case <-closed:
	case <-gone:
	}
}
