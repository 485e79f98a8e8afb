package inject

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/etcddisk"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// A disk-full fault stops etcd and the kubelet and moves etcd's data to a small file system (see
// package etcddisk). It then restarts etcd and fills that file system while etcd is up.

const (
	kubelet = "kubelet.service"
	// etcdHealth is etcd's node-local health endpoint.
	etcdHealth = "http://127.0.0.1:2381/health"

	etcdPoll         = 50 * time.Millisecond
	etcdGrace        = 8 * time.Second
	etcdStartTimeout = 40 * time.Second
)

// pidsOf returns the PIDs of a control plane component, such as "etcd" or "apiserver".
func (m *Machine) pidsOf(name string) ([]int, error) {
	p, _ := faultspec.GetProcess(name)
	return m.findProcesses(p)
}

func (m *Machine) disk() etcddisk.Disk { return etcddisk.Disk{Root: m.Root, Output: m.Output} }

func checkDisk(ctx context.Context, m *Machine, _ faultspec.Order) error {
	if err := m.run(ctx, "mke2fs", "-V"); err != nil {
		return refuse("the node image has no mke2fs: %v", err)
	}
	if err := m.disk().Check(); err != nil {
		return refuse("%v", err)
	}
	pids, err := m.pidsOf("etcd")
	if err == nil && len(pids) == 0 {
		return refuse("etcd is not running")
	}
	return err
}

func fillDisk(ctx context.Context, m *Machine, _ faultspec.Order) error {
	if err := m.withoutEtcd(ctx, func() error { return m.disk().MoveToImage(ctx, m.checkEtcdStopped) }); err != nil {
		return err
	}
	if err := m.awaitEtcd(ctx); err != nil {
		return err
	}
	return m.whileEtcdPaused(ctx, m.disk().Fill)
}

// emptyDisk reverts a disk-full fault. It stops the kubelet and etcd, and moves etcd's data back to
// its volume. If that succeeds, it restarts the kubelet, which clears etcd's CrashLoopBackOff.
func emptyDisk(ctx context.Context, m *Machine, _ faultspec.Order) error {
	return m.withoutEtcd(ctx, func() error { return m.disk().MoveBack(ctx) })
}

// withoutEtcd runs the callback while the kubelet and etcd are stopped.
func (m *Machine) withoutEtcd(ctx context.Context, do func() error) error {
	if err := m.run(ctx, "systemctl", "stop", kubelet); err != nil {
		return err
	}
	if err := m.killAPIServer(); err != nil {
		return err
	}
	if err := m.stopEtcd(ctx); err != nil {
		return err
	}
	if err := do(); err != nil {
		return err
	}
	return m.run(ctx, "systemctl", "start", kubelet)
}

// killAPIServer kills the node's API server, which is useless while etcd is stopped. Otherwise:
//   - its open connections would delay etcd's shutdown;
//   - the restarted kubelet would hang fetching its Node object, and not start etcd.
func (m *Machine) killAPIServer() error {
	pids, err := m.pidsOf("apiserver")
	return errors.Join(err, m.killAll(pids))
}

func (m *Machine) checkEtcdStopped() error {
	pids, err := m.pidsOf("etcd")
	if err == nil && len(pids) > 0 {
		err = errors.New("etcd is still running after being stopped")
	}
	return err
}

// stopEtcd sends SIGTERM so that etcd can transfer leadership, then SIGKILL after etcdGrace.
func (m *Machine) stopEtcd(ctx context.Context) error {
	kill := time.Now().Add(etcdGrace)
	for asked := false; ; asked = true {
		pids, err := m.pidsOf("etcd")
		if err != nil || len(pids) == 0 {
			return err
		}
		for _, pid := range pids {
			switch {
			case !asked:
				err = m.signal(ctx, "TERM", pid)
			case time.Now().After(kill):
				err = m.Kill(pid)
			}
			if err != nil && !errors.Is(err, unix.ESRCH) && m.checkEtcdStopped() != nil {
				return fmt.Errorf("stopping etcd: %w", err)
			}
		}
		if !wait.For(ctx, etcdPoll) {
			return fmt.Errorf("waiting for etcd to exit: %w", context.Cause(ctx))
		}
	}
}

func (m *Machine) signal(ctx context.Context, signal string, pid int) error {
	return m.run(ctx, "kill", "-s", signal, strconv.Itoa(pid))
}

// awaitEtcd waits until etcd is healthy.
func (m *Machine) awaitEtcd(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, etcdStartTimeout)
	defer cancel()
	err := wait.Until(ctx, wait.Steady(etcdPoll), func(ctx context.Context) error {
		return m.run(ctx, "curl", "--silent", "--show-error", "--fail", "--max-time", "2", etcdHealth)
	})
	if err != nil {
		return fmt.Errorf("etcd is not healthy %v after restarting on a temporary file system: %w", etcdStartTimeout, err)
	}
	return nil
}

// whileEtcdPaused runs the callback while all of etcd's threads are paused with SIGSTOP.
func (m *Machine) whileEtcdPaused(ctx context.Context, do func() error) error {
	pids, err := m.pidsOf("etcd")
	if err != nil {
		return err
	}
	defer func() {
		for _, pid := range pids {
			_ = m.signal(context.WithoutCancel(ctx), "CONT", pid)
		}
	}()
	for _, pid := range pids {
		if err := m.signal(ctx, "STOP", pid); err != nil {
			return err
		}
		for !m.stopped(pid) {
			if !wait.For(ctx, etcdPoll/10) {
				return context.Cause(ctx)
			}
		}
	}
	return do()
}

// stopped reports whether all threads of a process are stopped. A thread finishes any write in
// progress before it stops.
func (m *Machine) stopped(pid int) bool {
	tasks := m.path(fmt.Sprintf("/proc/%d/task", pid))
	entries, err := os.ReadDir(tasks)
	if err != nil {
		return true // the process has exited
	}
	for _, e := range entries {
		text, err := os.ReadFile(tasks + "/" + e.Name() + "/stat")
		if err != nil {
			continue
		}
		// The format is "PID (NAME) STATE ...", and NAME may contain any character.
		line := string(text)
		if _, after, ok := strings.Cut(line[strings.LastIndexByte(line, ')')+1:], " "); !ok || after == "" || after[0] != 'T' {
			return false
		}
	}
	return true
}
