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
	now, err := n.now()
	if err != nil {
		return err
	}
	return n.change(ctx, config, now.Left, cut)
}

// Leave implements Live.
func (n Nginx) Leave(ctx context.Context, addrs []string) error {
	config, err := os.ReadFile(n.File)
	if err != nil {
		return err
	}
	now, err := n.now()
	if err != nil {
		return err
	}
	died := slices.ContainsFunc(addrs, func(addr string) bool { return !slices.Contains(now.Left, addr) })
	return n.change(ctx, config, addrs, died)
}

// now returns the configuration that nginx is running with.
func (n Nginx) now() (nginxConfig, error) {
	text, err := os.ReadFile(n.Run)
	if err != nil {
		return nginxConfig{}, err
	}
	return readNginx(text)
}

// change marks the given servers as down in config and reloads nginx. It needs no lock, because the
// next health update (Leave) repairs the result of any race.
func (n Nginx) change(ctx context.Context, config []byte, left []string, cut bool) error {
	c, err := readNginx(config)
	if err != nil {
		return err
	}
	c.Left = left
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

func (n Nginx) write(text []byte) error {
	if err := os.WriteFile(n.Run+".new", text, 0o600); err != nil {
		return err
	}
	return os.Rename(n.Run+".new", n.Run)
}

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
		text, err := os.ReadFile(n.PID)
		if err == nil {
			var pid int
			if pid, err = strconv.Atoi(strings.TrimSpace(string(text))); err == nil {
				master, _ := os.FindProcess(pid) // never fails on Unix
				if err = master.Signal(syscall.Signal(0)); err == nil {
					return master, nil
				}
			}
		}
		if !wait.For(ctx, retry) {
			return nil, err
		}
	}
}

// serving is the process title of an nginx worker that accepts new connections.
const serving = "nginx: worker process"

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
			found[pid] = strings.TrimRight(string(title), "\x00 ") == serving
		}
	}
	return found
}
