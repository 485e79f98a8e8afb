package loadbalancer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/gofrs/flock"
	"github.com/moby/sys/atomicwriter"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// Nginx controls a running nginx. Because nginx has no active health checks, kluster marks failed
// backends as down in the configuration and reloads it. Sessions survive a reload in nginx's old
// workers, so kluster stops those workers. This also closes the sessions to healthy backends.
type Nginx struct {
	// File is the path of the configuration file. Run is the path of the copy that nginx reads; only
	// the copy has servers marked down. PID is the path of the PID file.
	File, Run, PID string
}

// Prepare copies the configuration file to the path that nginx reads.
func (n Nginx) Prepare() error {
	config, err := os.ReadFile(n.File)
	if err != nil {
		return err
	}
	return n.write(config)
}

// Apply implements Live.
func (n Nginx) Apply(ctx context.Context, config []byte, cut bool) error {
	wanted, err := readNginx(config)
	if err != nil {
		return err
	}
	return n.update(ctx, func(now nginxConfig) (nginxConfig, bool) {
		wanted.Left = now.Left
		return wanted, cut
	})
}

// Leave implements Live.
func (n Nginx) Leave(ctx context.Context, addrs []string) error {
	return n.update(ctx, func(now nginxConfig) (nginxConfig, bool) {
		died := slices.ContainsFunc(addrs, func(addr string) bool { return !slices.Contains(now.Left, addr) })
		now.Left = addrs
		return now, died
	})
}

// update edits the running configuration. It holds a file lock until nginx has reloaded, because
// Apply and Leave run in different processes.
func (n Nginx) update(ctx context.Context, edit func(now nginxConfig) (next nginxConfig, cut bool)) error {
	// Each change replaces the file, so its directory has the lock.
	lock := flock.New(filepath.Dir(n.Run), flock.SetFlag(os.O_RDONLY))
	if _, err := lock.TryLockContext(ctx, retry); err != nil {
		return fmt.Errorf("load balancer: locking nginx's configuration: %w", err)
	}
	defer lock.Close()
	now, err := n.now()
	if err != nil {
		return err
	}
	next, cut := edit(now)
	return n.change(ctx, next, cut)
}

// now returns the configuration that nginx is running with.
func (n Nginx) now() (nginxConfig, error) {
	text, err := os.ReadFile(n.Run)
	if err != nil {
		return nginxConfig{}, err
	}
	return readNginx(text)
}

// change reloads nginx with the given configuration. The caller must hold the lock.
func (n Nginx) change(ctx context.Context, c nginxConfig, cut bool) error {
	text, err := c.render()
	if err != nil {
		return err
	}
	before, err := os.ReadFile(n.Run)
	if err != nil || bytes.Equal(before, text) && !cut {
		return err
	}
	if err := n.write(text); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	if err := n.reload(ctx, cut); err != nil {
		// Restore the old file, so that the next attempt does not skip the reload.
		return errors.Join(fmt.Errorf("load balancer: reloading nginx: %w", err), n.write(before))
	}
	return nil
}

func (n Nginx) write(text []byte) error { return atomicwriter.WriteFile(n.Run, text, 0o600) }

// reload signals nginx to reload, and waits until the old workers stop accepting connections. If
// cut is true, it then terminates the old workers.
func (n Nginx) reload(ctx context.Context, cut bool) error {
	master, err := n.master(ctx)
	if err != nil {
		return err
	}
	before := slices.Collect(maps.Keys(workers(master.Pid)))
	if err := master.Signal(syscall.SIGHUP); err != nil {
		return err
	}
	for {
		now := workers(master.Pid)
		if !slices.ContainsFunc(before, func(pid int) bool { return now[pid] }) {
			break
		}
		if !wait.For(ctx, retry) {
			return errors.New("timed out waiting for the old workers to stop accepting connections")
		}
	}
	for _, pid := range before {
		if old, err := os.FindProcess(pid); err == nil && cut {
			_ = old.Signal(syscall.SIGTERM) // it may already have exited
		}
	}
	return nil
}

// master returns the nginx master process, retrying in case it is still starting.
func (n Nginx) master(ctx context.Context) (*os.Process, error) {
	for {
		master, err := n.startedMaster()
		if err == nil || !wait.For(ctx, retry) {
			return master, err
		}
	}
}

// startedMaster fails until the master has a worker. nginx writes its PID file before that, and a
// reload in between would not wait for the first worker, which has the old configuration.
func (n Nginx) startedMaster() (*os.Process, error) {
	text, err := os.ReadFile(n.PID)
	if err != nil {
		return nil, err
	}
	pid, err := strconv.Atoi(strings.TrimSpace(string(text)))
	if err != nil {
		return nil, err
	}
	if len(workers(pid)) == 0 {
		return nil, errors.New("no worker is running")
	}
	return os.FindProcess(pid)
}

// accepts reports whether the worker with the given process title accepts new connections, or is
// about to: a new worker still has the master's title. A worker that has exited has no title.
func accepts(title string) bool {
	return title != "" && !strings.HasPrefix(title, "nginx: worker process is shutting down")
}

// workers returns the PIDs of the master's child processes. A PID maps to true if that worker
// accepts new connections.
func workers(master int) map[int]bool {
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	found := map[int]bool{}
	for _, file := range files {
		stat, err := os.ReadFile(file)
		title, titleErr := os.ReadFile(filepath.Join(filepath.Dir(file), "cmdline"))
		if err != nil || titleErr != nil {
			continue // the process exited
		}
		// The format is "PID (NAME) STATE PARENT ...", where NAME may contain spaces.
		words := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(words) > 1 && words[1] == strconv.Itoa(master) {
			pid, _ := strconv.Atoi(filepath.Base(filepath.Dir(file))) // the glob matches only PID directories
			found[pid] = accepts(string(title))
		}
	}
	return found
}
