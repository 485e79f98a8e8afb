package fault

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/provider"
)

const (
	// slowUndoTimeout is the timeout for faults that take a while to undo, such as a full disk.
	slowUndoTimeout = 2 * time.Minute
	// slowUndoPoll is the interval between checks for whether a slow undo has finished.
	slowUndoPoll = 500 * time.Millisecond
)

// UndoTimeout returns the timeout for rolling back a fault of the given kind after its injection
// fails or is canceled.
func UndoTimeout(kind faultspec.Kind) time.Duration {
	if faultspec.UndoesSlowly(kind) {
		return slowUndoTimeout + undoTimeout
	}
	return undoTimeout
}

// undoInNodes asks every running node to undo the fault.
func undoInNodes(ctx context.Context, env *cluster.Env, a faultspec.Active) error {
	nodes, err := cluster.Machines(ctx, env, a.Cluster)
	if err != nil {
		return err
	}
	return inEach(ctx, env, nodes, func(_ int, n cluster.Node) error { return undoIn(ctx, n, a) })
}

// undoIn undoes a fault in one node and waits for the undo to finish.
func undoIn(ctx context.Context, n cluster.Node, a faultspec.Active) error {
	if faultspec.UndoesSlowly(a.Kind) && slices.Contains(a.Nodes, n.Name) {
		err := n.Exec(ctx, provider.Command{Args: []string{"systemctl", "start", "--no-block", faultspec.UndoUnit(a.ID) + ".service"}})
		if err == nil {
			return awaitUndoIn(ctx, n, a)
		}
		if _, noUnit := errors.AsType[*provider.ExecError](err); !noUnit {
			return err
		}
		// The systemd unit does not exist, so the fault is not set up yet or is already undone.
	}
	return runAgent(ctx, n, nil, nil, "undo", a.ID)
}

// awaitUndoIn waits until the node's systemd unit has undone the fault.
func awaitUndoIn(ctx context.Context, n cluster.Node, a faultspec.Active) error {
	ctx, cancel := context.WithTimeoutCause(ctx, slowUndoTimeout, fmt.Errorf("timed out after %v", slowUndoTimeout))
	defer cancel()
	for {
		found, err := faultsOf(ctx, n)
		if err == nil && !slices.ContainsFunc(found, isRecordOf(a.ID)) {
			return nil
		}
		if errors.Is(err, provider.ErrNotRunning) || errors.Is(err, provider.ErrNotFound) {
			return err
		}
		if !wait.For(ctx, slowUndoPoll) {
			return failure.With(fmt.Errorf("%s is still undoing the fault and will continue in the background: %w", n.Name, context.Cause(ctx)),
				failure.Hint("check its progress: kluster exec %s -- journalctl --unit %s", n.Name, faultspec.UndoUnit(a.ID)))
		}
	}
}
