package component

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// isProcess reports whether the component is long-running: a systemd service or a pod.
func (c component) isProcess() bool { return c.kind == unit || c.kind == pod }

func (c component) daemon() agentapi.Daemon {
	if c.kind == unit {
		return agentapi.Daemon{Unit: c.unit}
	}
	return agentapi.Daemon{Container: c.name}
}

func (c component) restartStep() agentapi.Step {
	if c.kind == unit {
		return agentapi.StepRestart.With(agentapi.Restart{Units: []string{c.unit}})
	}
	return agentapi.StepRestart.With(agentapi.Restart{Containers: []string{c.name}})
}

// undoStep restarts a daemon after a rollback, which has restored its manifest too.
func (c component) undoStep() agentapi.Step {
	if c.static {
		return agentapi.StepRestart.With(agentapi.Restart{Containers: []string{c.name}, AreReplaced: true})
	}
	return c.restartStep()
}

// runtimeComponent returns the node's container runtime as a component that can be restarted.
func (n *node) runtimeComponent() component {
	return component{name: n.runtime.Name, kind: unit, unit: n.runtime.Unit()}
}

// reconfigure returns the step that rewrites the container runtime's configuration.
func (n *node) reconfigure() agentapi.Step {
	return agentapi.StepUseRuntime.With(agentapi.Choice{Runtime: n.runtime.Name, OCIRuntime: n.NodeConf.OCIRuntime, IsOCIChosen: n.NodeConf.IsOCIChosen})
}

// checker restarts and checks the components of a node.
type checker struct {
	// call is the session's Call, or a single request after the session has ended.
	call    func(context.Context, ...agentapi.Step) (agentapi.Reply, error)
	timeout time.Duration
}

func (n *node) inSession(timeout time.Duration) checker { return checker{n.session.Call, timeout} }

func (n *node) afterSession(timeout time.Duration) checker {
	call := func(ctx context.Context, request ...agentapi.Step) (agentapi.Reply, error) {
		return agentclient.Call(ctx, n.Node, request...)
	}
	return checker{call, timeout}
}

// restart restarts a daemon, and waits until it is healthy.
func (k checker) restart(ctx context.Context, c component, binary string) error {
	if _, err := k.call(ctx, c.restartStep()); err != nil {
		return fmt.Errorf("restarting %s: %w", c.name, err)
	}
	return k.await(ctx, c, binary)
}

// await waits until a daemon is healthy and, if a binary is given, runs that binary.
func (k checker) await(ctx context.Context, c component, binary string) error {
	if err := k.poll(ctx, c, binary); err != nil || c.name != agentapi.EtcdServer {
		return err
	}
	// Wait for the API server to reconnect to etcd. If the API server crashed while etcd was down,
	// restart it instead of waiting out CrashLoopBackOff.
	err := k.poll(ctx, apiServer, "")
	if err != nil && ctx.Err() == nil {
		return k.restart(ctx, apiServer, "")
	}
	return err
}

func (k checker) poll(ctx context.Context, c component, binary string) error {
	return k.check(ctx, c.name, agentapi.StepAwaitHealthy.With(agentapi.AwaitHealthy{Daemon: c.daemon(), Binary: binary, URL: c.health, Timeout: k.timeout}))
}

// check runs a step whose result is a Health. The error has the component's last log lines.
func (k checker) check(ctx context.Context, name string, step agentapi.Step) error {
	reply, err := k.call(ctx, step)
	if err != nil || reply.Health.Problem == "" {
		return err
	}

	why := errors.New(reply.Health.Problem)
	if reply.Health.TimedOut {
		why = fmt.Errorf("%w (%w)", why, cluster.ChangeTimeoutError(k.timeout))
	}
	err = unhealthy(name, why)
	if reply.Health.Log != "" {
		return failure.With(err, failure.Output(reply.Health.Log))
	}
	return err
}

func unhealthy(name string, why error) error {
	if errors.Is(why, failure.ErrInterrupted) {
		return failure.ErrInterrupted
	}
	return fmt.Errorf("%s is not healthy: %w", name, why)
}
