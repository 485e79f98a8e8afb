package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/logs/redact"
	"github.com/kluster-project/kluster/provider"
)

// bootPoll is how often WaitBooted checks whether a node has booted.
const bootPoll = 500 * time.Millisecond

// WaitBooted waits until systemd and the container runtime of a node are up.
func (env *Env) WaitBooted(ctx context.Context, n provider.Node) error {
	defer trace.Start(ctx, trace.Act, n.Name, "wait until it has booted").End()
	wait.For(ctx, bootPoll) // no node boots faster than this
	err := PollUntil(ctx, bootPoll, func(ctx context.Context) (bool, error) {
		if err := env.Provider.Stat(ctx, n.ID, nodespec.BootedFile); !errors.Is(err, provider.ErrNotFound) {
			return err == nil, err
		}
		return false, env.stillRuns(ctx, n)
	})
	if err != nil {
		return fmt.Errorf("booting node %s: %w", n.Name, err)
	}
	return nil
}

// stillRuns returns an error if the node's init process has exited or the node was removed.
func (env *Env) stillRuns(ctx context.Context, n provider.Node) error {
	nodes, err := env.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCluster: n.Labels[nodespec.LabelCluster]})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(nodes, func(now provider.Node) bool { return now.ID == n.ID })
	if i < 0 {
		return errors.New("the node was removed")
	}
	if now := nodes[i]; now.State != provider.StateRunning {
		return env.ExitedError(ctx, now)
	}
	return nil
}

// ExitedError returns the error for a machine that exited unexpectedly. The error includes the last
// minute of the machine's console output.
func (env *Env) ExitedError(ctx context.Context, n provider.Node) error {
	var console bytes.Buffer
	_ = env.Provider.Logs(ctx, n.ID, provider.LogOptions{Since: time.Now().Add(-time.Minute)}, &console) // the console output is optional
	err := fmt.Errorf("%s is %s: its init process exited with status %d", n.Name, n.State, n.ExitCode)
	return failure.With(err, failure.Output(string(redact.Text(console.Bytes()))))
}

// PollUntil calls the given function repeatedly until it returns true or an error, or until ctx is
// done. On a busy host, it polls less often to leave CPU time for the awaited work.
func PollUntil(ctx context.Context, every time.Duration, ask func(context.Context) (bool, error)) error {
	for pace := wait.EveryExpensive(every); ; {
		ok, err := ask(ctx)
		switch cause := context.Cause(ctx); {
		case ok && err == nil:
			return nil
		case cause != nil:
			return cause
		case err != nil:
			return err
		}
		if !pace.For(ctx) {
			return context.Cause(ctx)
		}
	}
}
