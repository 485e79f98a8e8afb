package change

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

// This file has the nodes that a change has left out of service, and that kluster cannot bring back by itself.

// longestFailure keeps the output of kubeadm out of later warnings.
const longestFailure = 500

// noteFailure records an error of a node that stays unfinished. After an interrupt, the next command tries again.
func (n *NodeChange) noteFailure(ctx context.Context, err error) {
	isInterrupted := errors.Is(ctx.Err(), context.Canceled)
	if err != nil && n.State == Changing && n.isUnfinished() && !isInterrupted {
		n.Failure = encode.Clip(encode.OneLine(err.Error()), longestFailure)
	}
}

func (n *NodeChange) hasFailed() bool { return n.isUnfinished() && n.Failure != "" }

// isFailedUpgrade is true if only "kluster upgrade" tries again, because each attempt takes minutes.
func (n *NodeChange) isFailedUpgrade() bool { return n.hasFailed() && n.Upgrade != nil }

// failedError describes a node that has failed, and what to do about it.
func (n *NodeChange) failedError(clusterName string) error {
	err := fmt.Errorf("node %s is out of service after a failed %s: %s", n.Name, changespec.Named(n.Command).Command, n.Failure)
	return failure.With(err, n.ways(clusterName)...)
}

func (n *NodeChange) ways(clusterName string) []failure.Option {
	logs := failure.Hint("to see why, run: kluster export logs --cluster %s", clusterName)
	if n.Upgrade == nil {
		return []failure.Option{
			logs,
			failure.Hint("after you have corrected the cause, run: kluster start %s", clusterName),
			failure.Hint("to undo edits of the runtime's files, run: kluster reset --cluster %s", clusterName),
		}
	}

	ways := []failure.Option{
		logs, failure.Hint("after you have corrected the cause, run: kluster upgrade --cluster %s --to %s", clusterName, n.Upgrade.To),
	}
	if n.Upgrade.First {
		ways = append(ways, failure.Hint("to go back, run: kluster upgrade --cluster %s --to %s", clusterName, n.Upgrade.From))
	}
	return ways
}

// HasFailed reports whether a change of a node has failed, and left it out of service.
func (c *Change) HasFailed(node string) bool {
	return slices.ContainsFunc(c.record.Nodes, func(n *NodeChange) bool { return n.Name == node && n.hasFailed() })
}

// checkFailed returns an error if the command would put a second change on top of a failed one. Otherwise it warns.
func (c *Change) checkFailed() error {
	for _, n := range xslices.Filter(c.record.Nodes, (*NodeChange).hasFailed) {
		isRetry := n.isFailedUpgrade() && c.Kind.Name == n.Command
		switch {
		case isRetry, slices.Contains(c.Removing, n.Name):
		case c.Kind.Trial:
			return n.failedError(c.Name)
		default:
			c.warnOfFailure(n)
			c.Exclude(n.Name, fmt.Errorf("node %s is out of service", n.Name))
		}
	}
	return nil
}

func (c *Change) warnOfFailure(n *NodeChange) {
	err := n.failedError(c.Name)
	c.Reporter.Note("warning: %v", err)
	for _, hint := range failure.Hints(err) {
		c.Reporter.Note("  %s", hint)
	}
}

// WarnOfFailures names the nodes that a failed change has left out of service, for a command that recovers none.
func WarnOfFailures(ctx context.Context, env *cluster.Env, name string) {
	if c, err := withRecord(ctx, env, name); err == nil { // the command itself reports a node that it cannot read
		_ = c.checkFailed() // only a trial gets an error
	}
}
