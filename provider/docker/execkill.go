package docker

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
)

// cleanupTimeout is the timeout for cleanup after an interrupt.
const cleanupTimeout = 5 * time.Second

// killExec kills a canceled command, because Docker leaves it running when the client disconnects.
// The kill is best effort. If this process cannot see the container's processes, as with Docker in
// a VM, the command keeps running with its streams closed.
func (p *Provider) killExec(ctx context.Context, execID string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	state, err := p.startedExec(ctx, execID)
	if err != nil || !state.Running {
		return
	}
	pid, err := innerPID(state.Pid, state.ContainerID)
	if err != nil {
		return
	}
	// runc makes every exec the leader of its own session and process group.
	kill := []string{"sh", "-c", fmt.Sprintf("kill -s KILL -- -%d || kill -s KILL %d", pid, pid)}
	created, err := p.api.ContainerExecCreate(ctx, state.ContainerID, container.ExecOptions{Cmd: kill})
	if err != nil {
		return
	}
	if err := p.api.ContainerExecStart(ctx, created.ID, container.ExecStartOptions{Detach: true}); err != nil {
		return
	}
	_, _ = p.exitCode(ctx, execID)
}

// startedExec waits until an exec has a PID or has exited.
func (p *Provider) startedExec(ctx context.Context, execID string) (container.ExecInspect, error) {
	return p.pollExec(ctx, execID, 20*time.Millisecond, func(state container.ExecInspect) bool { return state.Pid != 0 })
}

// innerPID translates pid to the container's PID namespace. It fails if the process is not in that
// container, which happens when Docker reports PIDs from another machine.
func innerPID(pid int, containerID string) (int, error) {
	if containerID == "" || !strings.Contains(string(processFile(pid, "cgroup")), containerID) {
		return 0, fmt.Errorf("process %d does not belong to container %s", pid, containerID)
	}
	return parseInnerPID(processFile(pid, "status"))
}

// parseInnerPID returns the innermost PID in a /proc/PID/status file.
func parseInnerPID(status []byte) (int, error) {
	text, _ := statusField(status, "NSpid")
	ids := strings.Fields(text)
	if len(ids) < 2 {
		return 0, fmt.Errorf("process is not in a nested PID namespace: NSpid is %q", text)
	}
	return strconv.Atoi(ids[len(ids)-1])
}
