package change

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

// This file finds what is not ready before a change, and waits for the rest afterwards.

// Survey finds what is not ready, so that the command neither waits for that nor fails because of it. Begin calls it.
func (c *Change) Survey(ctx context.Context) {
	if !c.CanServeAPI() || c.Connect(ctx) != nil {
		c.before = ready.Problems{{Kind: ready.KindAPI, Reason: "the API is down"}}
		return
	}
	c.before = ready.Survey(ctx, c.conditions(time.Time{})...)
}

// WasUnready reports whether a node was not Ready before the change.
func (c *Change) WasUnready(node string) bool { return c.before.Has(ready.KindNode, node) }

// Exclude names a node that an earlier command has left unusable. The command does not wait for it.
func (c *Change) Exclude(node string, why error) {
	if !c.excluded.Has(ready.KindMachine, node) {
		c.excluded = append(c.excluded, ready.Problem{Kind: ready.KindMachine, Subject: node, Reason: why.Error(), Hints: failure.Hints(why)})
	}
}

func (c *Change) conditions(since time.Time) []ready.Condition {
	nodes := slices.DeleteFunc(c.RunningNodes(), func(n cluster.Node) bool { return c.excluded.Has(ready.KindMachine, n.Name) })
	conditions := ready.Conditions(c.Cluster, nodes, since)
	if c.Kind.Nodes == changespec.Adds {
		return append([]ready.Condition{ready.Admission(c.Cluster)}, conditions...)
	}
	return conditions
}

// AwaitWorkloads waits for the workloads between two nodes of a change.
func (c *Change) AwaitWorkloads(ctx context.Context) *workload.Verdict {
	return c.Workloads.Await(ctx, c.Timeout, c.before)
}

// settle waits for the workloads and the cluster after a change.
func (c *Change) settle(ctx context.Context) (outcome.Outcome, error) {
	var since time.Time
	if c.Disturbed {
		since = time.Now()
	}
	if err := c.Refresh(ctx); err != nil {
		return outcome.Outcome{}, cmp.Or(context.Cause(ctx), err)
	}
	o := outcome.Outcome{AlreadyBroken: slices.Concat(c.excluded, ready.DownMachines(c.Cluster))}
	if c.Workloads == nil && c.Kind.Nodes != changespec.Adds {
		return o, nil
	}
	if err := c.Connect(ctx); err != nil {
		return o, err
	}
	if c.before.Has(ready.KindAPI, "") {
		if down := ready.Survey(ctx, ready.API(c.Cluster)); len(down) > 0 {
			o.AlreadyBroken = append(down, o.AlreadyBroken...)
			return o, wait.Interruption(ctx)
		}
	}

	if c.Kind.MovesPods() {
		if err := ready.SpreadDNS(ctx, c.Cluster, status.Discard); err != nil && ctx.Err() == nil {
			c.Reporter.Note("warning: %v", err)
		}
	}
	limited, cancel := context.WithTimeout(ctx, c.Timeout+c.Watch)
	defer cancel()
	if c.Workloads != nil {
		if !c.Workloads.HasBaseline() && !c.Kind.Trial { // the command has repaired the API
			c.BeginAfter(ctx, nil)
		}
		o.Verdict = c.AwaitWorkloads(ctx)
		o.AlreadyBroken = append(o.AlreadyBroken, o.Verdict.AlreadyBroken()...)
	}
	if err := wait.Interruption(ctx); err != nil {
		return o, err
	}
	c.awaitConditions(limited, since, &o)
	return o, wait.Interruption(ctx)
}

func (c *Change) awaitConditions(ctx context.Context, since time.Time, o *outcome.Outcome) {
	if c.IsBystander || o.Verdict != nil && !o.Verdict.Ready {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, ready.SettleTime)
		defer cancel()
	}

	step := c.Reporter.Step("Waiting for the cluster", 0)
	caused, remaining := ready.WaitExcept(ctx, step, c.before, c.conditions(since)...)
	step.End(caused.Err(outcome.ErrNotReady))

	if c.IsBystander {
		remaining = append(remaining, caused...)
	} else {
		o.NotReady = caused
	}
	o.AlreadyBroken = append(remaining, o.AlreadyBroken...)
}
