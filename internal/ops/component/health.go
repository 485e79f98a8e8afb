package component

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	// settleTime is how long a process must stay healthy. The kubelet, for example, serves /healthz
	// before it has finished starting.
	settleTime = time.Second
	// codeFailed is the exit status of a health check that failed permanently.
	codeFailed = 3
)

// subject returns the argument that identifies a component to health.sh: a systemd unit, CNI plugin
// path, runtime handler or container name.
func (n *node) subject(c component) string {
	switch {
	case c.kind == unit:
		return c.unit
	case c.kind == plugin:
		return c.path
	case c.kind == runtime && (c.unit != "" || !n.runtime.SupportsRuntimeClasses):
		return "" // the default handler
	}
	return c.name
}

func (n *node) function(verb string, c component, args ...string) []string {
	return append([]string{verb + "_" + string(c.kind), n.subject(c)}, args...)
}

// isProcess reports whether the component is long-running: a systemd service or a pod.
func (c component) isProcess() bool { return c.kind == unit || c.kind == pod }

// runtimeComponent returns the node's container runtime as a component that can be restarted.
func (n *node) runtimeComponent() component {
	return component{name: n.runtime.Name, kind: unit, unit: n.runtime.Unit(), health: criHealth}
}

// reconfigure returns the command that rewrites the container runtime's configuration.
func (n *node) reconfigure() []string {
	return nodespec.RuntimeCommand("use", n.runtime.Name, n.NodeConf.OCIRuntime, n.NodeConf.IsOCIChosen)
}

// restart restarts a component and waits until it is healthy. OCI runtimes, shims and CNI plugins
// need no restart, so they only get the health check.
func (n *node) restart(ctx context.Context, c component, binary string) error {
	if c.isProcess() {
		if _, err := n.call(ctx, n.function("restart", c)...); err != nil {
			return fmt.Errorf("restarting %s: %w", c.name, err)
		}
	}
	return n.await(ctx, c, binary)
}

// await waits until a component is healthy and, if a binary path is given, is running that binary.
// On failure, the error includes the component's last log lines.
func (n *node) await(ctx context.Context, c component, binary string) error {
	if err := n.poll(ctx, c, binary); err != nil || c.name != "etcd" {
		return err
	}
	// Wait for the API server to reconnect to etcd. If the API server crashed while etcd was down,
	// restart it instead of waiting out CrashLoopBackOff.
	err := n.poll(ctx, apiServer, "")
	if err != nil && ctx.Err() == nil {
		return n.restart(ctx, apiServer, "")
	}
	return err
}

func (n *node) poll(ctx context.Context, c component, binary string) error {
	var healthy string // the PID
	var since time.Time
	var last error
	for {
		pid, err := n.call(ctx, n.function("check", c, append([]string{binary}, c.health...)...)...)
		failed, isScript := errors.AsType[*scriptError](err)
		switch {
		case ctx.Err() != nil:
			if last == nil {
				last = errNoAnswer
			}
			return n.unhealthy(ctx, c, fmt.Errorf("%w (%w)", last, context.Cause(ctx)))
		case err == nil && (!c.isProcess() || pid == healthy && time.Since(since) >= settleTime):
			return nil
		case err == nil && pid != healthy:
			healthy, since = pid, time.Now()
			wait.For(ctx, settleTime)
		case err != nil && (!isScript || failed.code == codeFailed):
			return n.unhealthy(ctx, c, err)
		default:
			healthy, last = "", err
			wait.For(ctx, apicall.PollEvery)
		}
	}
}

var errNoAnswer = errors.New("no response to the health check")

func (n *node) unhealthy(ctx context.Context, c component, why error) error {
	if errors.Is(why, failure.ErrInterrupted) {
		return failure.ErrInterrupted
	}
	err := fmt.Errorf("%s is not healthy: %w", c.name, why)
	if !c.isProcess() {
		return err
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.InspectTimeout)
	defer cancel()
	lines, _ := n.call(ctx, n.function("logs", c)...) // there may be no log
	return failure.With(err, failure.Output(lines))
}
