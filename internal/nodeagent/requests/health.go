package requests

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	runtimeapi "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// This file checks the daemons and CNI plugins that a local build has replaced.

const (
	// settleTime is how long a process must stay healthy. The kubelet, for example, serves /healthz before it
	// has finished starting.
	settleTime    = time.Second
	healthPoll    = 100 * time.Millisecond
	answerTimeout = 2 * time.Second
	logLines      = 20
)

var (
	errExited     = errors.New("it exited")
	errNotStarted = errors.New("it has not finished starting")
	errNoAnswer   = errors.New("no response to the health check")
)

func (n *Node) awaitHealthy(ctx context.Context, r agentapi.AwaitHealthy) (agentapi.Health, error) {
	bounded, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()

	problem, healthy, since := errNoAnswer, 0, time.Now()
	for {
		pid, err := n.checkDaemon(bounded, r)
		switch {
		case bounded.Err() != nil:
			return agentapi.Health{Problem: problem.Error(), TimedOut: true, Log: n.logOf(ctx, r.Daemon)}, nil
		case errors.Is(err, errExited):
			return agentapi.Health{Problem: err.Error(), Log: n.logOf(ctx, r.Daemon)}, nil
		case err != nil:
			problem, healthy = err, 0
		case pid != healthy:
			healthy, since = pid, time.Now()
		case time.Since(since) >= settleTime:
			return agentapi.Health{}, nil
		}
		wait.For(bounded, healthPoll)
	}
}

// checkDaemon returns the PID of a healthy daemon.
func (n *Node) checkDaemon(ctx context.Context, r agentapi.AwaitHealthy) (int, error) {
	pid, err := n.findDaemon(ctx, r.Daemon)
	if err != nil {
		return 0, err
	}
	if r.Binary != "" && !n.runsFile(pid, r.Binary) {
		return 0, errors.New("the new binary is not running")
	}

	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()
	switch {
	case r.Container == apiServer:
		if !(controlPlane{n}).isAPIReady(ctx) {
			return 0, errNoAnswer
		}
	case r.URL != "":
		if !responds(ctx, r.URL, nil) {
			return 0, errNoAnswer
		}
	default:
		err = n.connect(ctx, func(ctx context.Context, c criClient) error {
			_, err := c.service.Version(ctx, &runtimeapi.VersionRequest{})
			return err
		})
	}
	return pid, err
}

func (n *Node) pidOf(ctx context.Context, daemon agentapi.Daemon) (int, error) {
	pid, err := n.findDaemon(ctx, daemon)
	if errors.Is(err, errExited) || errors.Is(err, errNotStarted) {
		return pid, nil
	}
	return pid, err
}

// findDaemon also returns the PID of a unit that runs again after an exit.
func (n *Node) findDaemon(ctx context.Context, daemon agentapi.Daemon) (int, error) {
	if daemon.Unit == "" {
		return n.findContainer(ctx, daemon.Container)
	}

	out, err := n.Run(ctx, "systemctl", "show", "--property=SubState,NRestarts,MainPID", daemon.Unit)
	if err != nil {
		return 0, err
	}
	properties := map[string]string{}
	for _, line := range strings.Fields(out) {
		name, value, _ := strings.Cut(line, "=")
		properties[name] = value
	}

	pid, _ := strconv.Atoi(properties["MainPID"])
	switch state := properties["SubState"]; {
	case state == "auto-restart" || properties["NRestarts"] != "0":
		return pid, errExited
	case state != "running":
		return pid, errNotStarted
	}
	return pid, nil
}

func (n *Node) findContainer(ctx context.Context, name string) (int, error) {
	all, err := n.daemonContainers(ctx, name)
	if err != nil {
		return 0, err
	}
	running, runs := xslices.Find(all, func(c agentapi.Container) bool { return c.Running })
	if !runs {
		return 0, n.whyNotRunning(ctx, all)
	}

	var info struct{ PID int }
	err = n.withRuntime(ctx, func(ctx context.Context, c criClient) error {
		status, err := c.service.ContainerStatus(ctx, &runtimeapi.ContainerStatusRequest{ContainerId: running.ID, Verbose: true})
		if err != nil {
			return err
		}
		return json.Unmarshal([]byte(status.Info["info"]), &info)
	})
	return info.PID, err
}

// whyNotRunning ignores the containers that have ended with their pod, which a new manifest has replaced.
func (n *Node) whyNotRunning(ctx context.Context, containers []agentapi.Container) error {
	pods := n.readyPods(ctx)
	if slices.ContainsFunc(containers, func(c agentapi.Container) bool { return c.Exited && slices.Contains(pods, c.Pod) }) {
		return errExited
	}
	return errNotStarted
}

// logPrefix matches what a container runtime adds to each line of a log.
var logPrefix = regexp.MustCompile(`(?m)^\S+ std(out|err) . `)

// logOf returns a daemon's last lines, or "" if it has no log.
func (n *Node) logOf(ctx context.Context, daemon agentapi.Daemon) string {
	if daemon.Unit != "" {
		out, _ := n.Run(ctx, "journalctl", "--no-pager", "--output=cat", fmt.Sprint("--lines=", logLines), "--unit="+daemon.Unit)
		return out
	}

	var newest string
	var modified time.Time
	for _, file := range n.glob(fmt.Sprintf("/var/log/pods/kube-system_%s-*/%[1]s/*.log", daemon.Container)) {
		if info, err := os.Stat(n.path(file)); err == nil && info.ModTime().After(modified) {
			newest, modified = file, info.ModTime()
		}
	}
	lines := strings.Split(n.text(newest), "\n")
	return logPrefix.ReplaceAllString(strings.Join(lines[max(0, len(lines)-logLines):], "\n"), "")
}

func (n *Node) tryPlugin(ctx context.Context, r agentapi.TryPlugin) (agentapi.Health, error) {
	ctx, cancel := context.WithTimeout(ctx, r.Timeout)
	defer cancel()

	cmd := exec.CommandContext(ctx, n.path(r.Path))
	cmd.Env = append(os.Environ(), "CNI_COMMAND=VERSION")
	cmd.Stdin = strings.NewReader(`{"cniVersion": "1.0.0"}`)
	cmd.WaitDelay = time.Second
	out, err := cmd.CombinedOutput()
	if err == nil && bytes.Contains(out, []byte("supportedVersions")) {
		return agentapi.Health{}, nil
	}
	return agentapi.Health{Problem: "it did not answer the CNI command VERSION", TimedOut: ctx.Err() != nil, Log: string(out)}, nil
}
