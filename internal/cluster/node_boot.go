package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/redact"
	"github.com/kluster-project/kluster/internal/base/trace"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// bootPoll is how often WaitBooted checks whether a node has booted.
const bootPoll = 500 * time.Millisecond

// WaitBooted waits until systemd and the container runtime of a node are up.
func (n Node) WaitBooted(ctx context.Context) error {
	defer trace.Start(ctx, trace.Act, n.Name, "wait until it has booted").End()
	wait.For(ctx, bootPoll) // no node boots faster than this
	err := wait.Poll(ctx, wait.EveryExpensive(bootPoll), func(ctx context.Context) (bool, error) {
		if err := n.Env.Provider.Stat(ctx, n.ID, nodespec.BootedFile); !errors.Is(err, provider.ErrNotFound) {
			return err == nil, err
		}
		return false, n.stillRuns(ctx)
	})
	if err != nil {
		return fmt.Errorf("booting node %s: %w", n.Name, err)
	}
	return nil
}

// stillRuns returns an error if the node's init process has exited or the node was removed.
func (n Node) stillRuns(ctx context.Context) error {
	nodes, err := n.Env.Select(ctx, provider.Selector{nodespec.LabelCluster: n.Labels[nodespec.LabelCluster]})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(nodes, func(now Node) bool { return now.ID == n.ID })
	if i < 0 {
		return errors.New("the node was removed")
	}
	if now := nodes[i]; now.State != provider.StateRunning {
		return now.ExitedError(ctx)
	}
	return nil
}

// ExitedError returns the error for a machine that exited unexpectedly. The error includes the last
// minute of the machine's console output.
func (n Node) ExitedError(ctx context.Context) error {
	var console bytes.Buffer
	since := provider.NodeTime(ctx, n.Env.Provider, time.Now()).Add(-time.Minute)
	_ = n.Env.Provider.Logs(ctx, n.ID, provider.LogOptions{Since: since}, &console) // the console output is optional
	err := fmt.Errorf("%s is %s: its init process exited with status %d", n.Name, n.State, n.ExitCode)
	return failure.With(err, failure.Output(string(redact.Text(console.Bytes()))))
}
