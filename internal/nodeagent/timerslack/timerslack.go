// Package timerslack lets the timers of Kubernetes' own programs fire up to 10 ms late.
//
// The runtime of a Go program has a thread that wakes every 20 µs while any other works. With
// dozens of such programs on few processors, wake-ups are a good part of a create and of an idle
// cluster. The kernel may put a timer off by its thread's slack, and then serves many at once.
// Threads and processes inherit their slack. Those that have chosen their own keep it.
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

	"github.com/kluster-project/kluster/internal/wait"
)

// Slack in nanoseconds.
const (
	usual = "50000" // the kernel's default
	kept  = "10000000"
	lent  = "10000001" // odd, so that Restore knows who has inherited it
)

// programs keep their slack; the kernel cuts names after 15 letters. No container runtime is
// among them, since pods would inherit it.
var programs = []string{"etcd", "kube-apiserver", "kube-controller", "kube-scheduler", "kubelet"}

// lookEvery is the pause between looks for programs that have started.
const lookEvery = 10 * time.Second

const everyProcess = "[0-9]*"

// Proc is where the kernel shows a machine's processes.
type Proc string

// Node is that of this machine.
const Node Proc = "/proc"

// Lend gives slack to all that runs and will be started, until Restore.
func (p Proc) Lend() error {
	if err := p.replace(everyProcess, usual, lent); err != nil {
		_ = p.Restore() // a thread may change its own slack, even where it may not change others'
		return err
	}
	return nil
}

// Restore takes back what Lend gave.
func (p Proc) Restore() error { return p.replace(everyProcess, lent, usual) }

// Keep gives slack to the node's kubelet and control plane, whenever they start, until ctx ends.
func (p Proc) Keep(ctx context.Context) error {
	for {
		for _, pid := range p.ids(everyProcess) {
			if !p.isOwn(pid) {
				continue
			}
			if err := p.replace(pid, usual, kept); err != nil {
				return err
			}
		}
		if !wait.For(ctx, lookEvery) {
			return nil
		}
	}
}

// isOwn tells the node's components from workloads of the same name by their network and
// their arguments, which name kubeadm's files.
func (p Proc) isOwn(pid string) bool {
	name, _ := os.ReadFile(p.path(pid, "comm")) // one that has ended has none
	if !slices.Contains(programs, strings.TrimSpace(string(name))) {
		return false
	}
	its, err := os.Readlink(p.path(pid, "ns/net"))
	nodes, _ := os.Readlink(p.path("1", "ns/net"))
	args, _ := os.ReadFile(p.path(pid, "cmdline"))
	return err == nil && its == nodes && strings.Contains(string(args), "/etc/kubernetes/")
}

func (p Proc) path(id, file string) string { return filepath.Join(string(p), id, file) }

// ids are those of the processes or threads that match a pattern.
func (p Proc) ids(pattern string) []string {
	found, _ := filepath.Glob(p.path(pattern, "")) // patterns are well-formed
	for i := range found {
		found[i] = filepath.Base(found[i])
	}
	return found
}

// replace goes over the threads of processes until none has the slack from: they start others meanwhile.
func (p Proc) replace(processes, from, to string) (err error) {
	for changed := true; changed && err == nil; {
		changed = false
		for _, thread := range p.ids(processes + "/task/*") {
			// Only /proc/TID has the file, though /proc does not list that folder.
			did, failed := replaceIn(p.path(thread, "timerslack_ns"), from, to)
			if changed = changed || did; failed != nil && !hasEnded(failed) {
				err = fmt.Errorf("changing the slack of timers: %w", failed)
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
