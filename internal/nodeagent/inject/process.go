package inject

import (
	"context"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/nodeagent/boot"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
)

// killPause is how often killAgain checks whether the process has restarted.
const killPause = 200 * time.Millisecond

// staticPod matches the cgroup of a static pod's container. The kubelet generates static pod UIDs
// without separators, while other pods' UIDs contain hyphens or underscores.
var staticPod = regexp.MustCompile(`pod[0-9a-f]{32}\b`)

func checkKill(ctx context.Context, m *Machine, o faultspec.Order) error {
	pids, err := m.pidsToKill(ctx, o)
	if err == nil && len(pids) == 0 {
		return refuse("%s is not running", o.Params[faultspec.ParamProcess])
	}
	return err
}

func killOnce(ctx context.Context, m *Machine, o faultspec.Order) error {
	pids, err := m.pidsToKill(ctx, o)
	return errors.Join(err, m.killAll(pids))
}

// killAll kills processes, ignoring those that have already exited.
func (m *Machine) killAll(pids []int) error {
	var errs []error
	for _, pid := range pids {
		if err := m.Kill(pid); err != nil && !errors.Is(err, unix.ESRCH) {
			errs = append(errs, fmt.Errorf("killing process %d: %w", pid, err))
		}
	}
	return errors.Join(errs...)
}

// killAgain kills the process each time it restarts.
func killAgain(ctx context.Context, m *Machine, o faultspec.Order) error {
	m.Ready()
	for wait.For(ctx, killPause) {
		if err := killOnce(ctx, m, o); err != nil && ctx.Err() == nil {
			m.Log.Warn("cannot kill process", "error", err)
		}
	}
	return nil
}

// restart starts a process again after a fault has killed it repeatedly. Otherwise, its systemd
// unit could stay failed, or its static pod stay in CrashLoopBackOff for up to five minutes.
func restart(ctx context.Context, m *Machine, o faultspec.Order) error {
	p, _ := faultspec.GetProcess(o.Params[faultspec.ParamProcess])
	units, err := m.unitsOf(p)
	if err != nil {
		return err
	}
	if p.Pod != "" {
		return m.run(ctx, "systemctl", "restart", "--no-block", kubelet)
	}
	for _, unit := range units {
		if err := m.run(ctx, "systemctl", "reset-failed", unit); err != nil {
			return err
		}
		if err := m.run(ctx, "systemctl", "start", "--no-block", unit); err != nil {
			return err
		}
	}
	return nil
}

// unitsOf returns the systemd units whose main process is p.
func (m *Machine) unitsOf(p faultspec.Process) ([]string, error) {
	switch {
	case p.Unit != "":
		return []string{p.Unit}, nil
	case !p.Runtime:
		return nil, nil
	}
	node, err := boot.ReadNode(m.Root)
	if err != nil {
		return nil, err
	}
	runtime, err := cri.Get(node.Runtime)
	return runtime.Units, err
}

// pidsToKill returns the PIDs to kill. Each node has its own PID namespace, so other nodes' processes
// are never included.
func (m *Machine) pidsToKill(ctx context.Context, o faultspec.Order) ([]int, error) {
	p, ok := faultspec.GetProcess(o.Params[faultspec.ParamProcess])
	if !ok {
		return nil, refuse("process %q is not supported by this node", o.Params[faultspec.ParamProcess])
	}
	if p.Binary != "" {
		return m.findProcesses(p)
	}
	units, err := m.unitsOf(p)
	if err != nil {
		return nil, err
	}
	var pids []int
	for _, unit := range units {
		text, err := m.Output(ctx, "", "systemctl", "show", "--property=MainPID", "--value", unit)
		if err != nil {
			return nil, err
		}
		if pid, err := strconv.Atoi(strings.TrimSpace(text)); err == nil && pid > 1 {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

// findProcesses returns the PIDs whose name (/proc/PID/comm) matches p's executable. If p runs as a
// static pod, processes outside static pods are ignored.
func (m *Machine) findProcesses(p faultspec.Process) ([]int, error) {
	entries, err := os.ReadDir(m.path("/proc"))
	if err != nil {
		return nil, fmt.Errorf("looking for %s: %w", p.Name, err)
	}
	var pids []int
	for _, e := range entries {
		pid, err := strconv.Atoi(e.Name())
		if err != nil || pid == 1 {
			continue
		}
		// A process may exit during the scan.
		comm, err := os.ReadFile(m.path("/proc/" + e.Name() + "/comm"))
		if err != nil || strings.TrimSpace(string(comm)) != p.Binary[:min(len(p.Binary), commLength)] {
			continue
		}
		groups, err := os.ReadFile(m.path("/proc/" + e.Name() + "/cgroup"))
		if err == nil && (p.Pod == "" || staticPod.Match(groups)) {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}

// commLength is the length to which the kernel truncates process names.
const commLength = 15
