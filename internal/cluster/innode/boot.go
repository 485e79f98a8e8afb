package innode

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
func WaitBooted(ctx context.Context, p provider.Provider, n provider.Node) error {
	defer trace.Start(ctx, trace.Act, n.Name, "wait until it has booted").End()
	wait.For(ctx, bootPoll) // no node boots faster than this
	err := wait.Poll(ctx, wait.EveryExpensive(bootPoll), func(ctx context.Context) (bool, error) {
		if err := p.Stat(ctx, n.ID, nodespec.BootedFile); !errors.Is(err, provider.ErrNotFound) {
			return err == nil, err
		}
		return false, stillRuns(ctx, p, n)
	})
	if err != nil {
		return fmt.Errorf("booting node %s: %w", n.Name, err)
	}
	return nil
}

// stillRuns returns an error if the node's init process has exited or the node was removed.
func stillRuns(ctx context.Context, p provider.Provider, n provider.Node) error {
	nodes, err := p.Nodes(ctx, provider.Selector{nodespec.LabelCluster: n.Labels[nodespec.LabelCluster]})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(nodes, func(now provider.Node) bool { return now.ID == n.ID })
	if i < 0 {
		return errors.New("the node was removed")
	}
	if now := nodes[i]; now.State != provider.StateRunning {
		return ExitedError(ctx, p, now)
	}
	return nil
}

// ExitedError returns the error for a machine that exited unexpectedly. The error includes the last
// minute of the machine's console output.
func ExitedError(ctx context.Context, p provider.Provider, n provider.Node) error {
	var console bytes.Buffer
	_ = p.Logs(ctx, n.ID, provider.LogOptions{Since: provider.NodeTime(ctx, p, time.Now()).Add(-time.Minute)}, &console) // the console output is optional
	err := fmt.Errorf("%s is %s: its init process exited with status %d", n.Name, n.State, n.ExitCode)
	return failure.With(err, failure.Output(string(redact.Text(console.Bytes()))))
}
