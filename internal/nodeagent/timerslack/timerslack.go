// Package timerslack lets the timers of Kubernetes components fire up to 10 ms late.
//
// The Go runtime's sysmon thread wakes every 20 µs while any other thread is busy. With dozens of
// Go processes on few CPUs, these wakeups use significant CPU time, both during cluster creation
// and when idle. Timer slack lets the kernel delay and coalesce them. Threads and processes inherit
// their slack. This package does not change threads that set their own slack.
package timerslack

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
)

// Timer slack values, in nanoseconds.
const (
	defaultSlack   = "50000" // the kernel's default
	componentSlack = "10000000"
	bootSlack      = "10000001" // the extra 1 ns lets Restore tell it from componentSlack
)

// components lists the processes that keep a raised timer slack after boot. Names are truncated to
// 15 characters. Container runtimes are excluded because pods would inherit their timer slack.
var components = []string{"etcd", "kube-apiserver", "kube-controller", "kube-scheduler", "kubelet"}

// scanInterval is the interval between scans for new processes.
const scanInterval = 10 * time.Second

const everyProcess = "[0-9]*"

// Proc is the path of a procfs mount.
type Proc string

// Node is the node's own procfs.
const Node Proc = "/proc"

// Raise increases the timer slack of all current and future processes until Restore is called.
func (p Proc) Raise() error {
	if err := p.replace(everyProcess, defaultSlack, bootSlack); err != nil {
		_ = p.Restore() // some threads may have been changed despite the error
		return err
	}
	return nil
}

// Restore undoes Raise.
func (p Proc) Restore() error { return p.replace(everyProcess, bootSlack, defaultSlack) }

// Keep raises the timer slack of the kubelet and the control plane components until ctx is done. It
// raises the slack again when one of them restarts.
func (p Proc) Keep(ctx context.Context) error {
	for {
		for _, pid := range p.ids(everyProcess) {
			if !p.isComponent(pid) {
				continue
			}
			if err := p.replace(pid, defaultSlack, componentSlack); err != nil {
				return err
			}
		}
		if !wait.For(ctx, scanInterval) {
			return nil
		}
	}
}

// isComponent reports whether pid is one of the node's components rather than a workload with the
// same name. Components use the node's network namespace and have kubeadm paths in their arguments.
func (p Proc) isComponent(pid string) bool {
	name, _ := os.ReadFile(p.path(pid, "comm")) // empty if the process has exited
	if !slices.Contains(components, strings.TrimSpace(string(name))) {
		return false
	}
	netns, err := os.Readlink(p.path(pid, "ns/net"))
	nodeNetns, _ := os.Readlink(p.path("1", "ns/net"))
	args, _ := os.ReadFile(p.path(pid, "cmdline"))
	return err == nil && netns == nodeNetns && strings.Contains(string(args), "/etc/kubernetes/")
}

func (p Proc) path(id, file string) string { return filepath.Join(string(p), id, file) }

// ids returns the process or thread IDs that match a glob pattern.
func (p Proc) ids(pattern string) []string {
	found, _ := filepath.Glob(p.path(pattern, "")) // all patterns are valid
	for i := range found {
		found[i] = filepath.Base(found[i])
	}
	return found
}

// replace changes the slack of the matching processes' threads. It repeats until nothing changes,
// because new threads may start during a pass.
func (p Proc) replace(processes, from, to string) (err error) {
	for changed := true; changed && err == nil; {
		changed = false
		for _, thread := range p.ids(processes + "/task/*") {
			// timerslack_ns exists only under /proc/TID. That directory is accessible even though
			// it does not appear in a listing of /proc.
			did, failed := replaceIn(p.path(thread, "timerslack_ns"), from, to)
			if changed = changed || did; failed != nil && !hasEnded(failed) {
				err = fmt.Errorf("setting timer slack: %w", failed)
			}
		}
	}
	return err
}

func replaceIn(file, from, to string) (bool, error) {
	now, err := os.ReadFile(file)
	if err != nil || strings.TrimSpace(string(now)) != from {
		return false, err
	}
	return true, os.WriteFile(file, []byte(to), 0)
}

func hasEnded(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ESRCH)
}
