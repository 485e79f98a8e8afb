package cluster

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/redact"
	"github.com/kluster-project/kluster/internal/trace"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

// bootPoll is how often a node is looked at for the file it makes when it has
// booted. Nothing waits for that but the news of a node that fails.
const bootPoll = 500 * time.Millisecond

// WaitBooted returns when systemd and the runtime of a node are up.
func (m *Manager) WaitBooted(ctx context.Context, n provider.Node) error {
	defer trace.Start(ctx, trace.Act, n.Name, "wait until it has booted").End()
	wait.For(ctx, bootPoll) // none has booted sooner
	err := AskUntil(ctx, bootPoll, func(ctx context.Context) (bool, error) {
		if err := m.Provider.Stat(ctx, n.ID, nodespec.BootedFile); !errors.Is(err, provider.ErrNotFound) {
			return err == nil, err
		}
		return false, m.stillRuns(ctx, n)
	})
	if err != nil {
		return fmt.Errorf("booting %s: %w", n.Name, err)
	}
	return nil
}

// stillRuns fails when a node's first process has ended, or the node has gone.
func (m *Manager) stillRuns(ctx context.Context, n provider.Node) error {
	nodes, err := m.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCreation: n.Labels[nodespec.LabelCreation]})
	if err != nil {
		return err
	}
	i := slices.IndexFunc(nodes, func(now provider.Node) bool { return now.ID == n.ID })
	if i < 0 {
		return errors.New("it was removed")
	}
	if now := nodes[i]; now.State != provider.StateRunning {
		return m.ExitedError(ctx, now)
	}
	return nil
}

// ExitedError reports a machine that should be running, with the end of its console output.
func (m *Manager) ExitedError(ctx context.Context, n provider.Node) error {
	var console bytes.Buffer
	_ = m.Provider.Logs(ctx, n.ID, provider.LogOptions{Since: time.Now().Add(-time.Minute)}, &console) // the error is useful without it
	err := fmt.Errorf("%s is %s: its init process exited with status %d", n.Name, n.State, n.ExitCode)
	return failure.With(err, failure.Output(string(redact.Text(console.Bytes()))))
}

// AskUntil asks again and again until the answer is yes, an error, or ctx ends. On a busy
// machine it asks less often: what it waits for needs the processors.
func AskUntil(ctx context.Context, every time.Duration, ask func(context.Context) (bool, error)) error {
	for pace := wait.EveryAsked(every); ; {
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
