package change

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/change/changespec"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/provider"
)

// Turn is the change of one node, which needs the node out of service.
type Turn[T any] struct {
	Node  *drain.Node
	Title string
	// Skip, if set, is a note that the node needs no change.
	Skip string
	// Check runs the command's own preflight checks, and Warn runs once all have passed. Both may be nil.
	Check, Warn func(context.Context) error
	// Steps run on the drained node. Commit runs once the node is back in the load balancer.
	Steps, Commit []steps.Step[T]
	State         T
	// Back describes the rollback. Without Back.Undone, a failure leaves the node as it is.
	Back steps.Back
	// StuckHint says what to do if the rollback fails.
	StuckHint string
}

// Node returns a node of the connected cluster for a Turn.
func (c *Cluster) Node(machine provider.Node) *drain.Node {
	return &drain.Node{
		Env: c.Env, Machine: machine, Cluster: c.Nodes(), Client: c.Client, Force: c.Force, Work: c.Kind.Name,
		IsBroken: func(ctx context.Context, pods []corev1.Pod) bool {
			return c.Workloads != nil && c.Workloads.IsBroken(ctx, pods)
		},
	}
}

// Refuse returns an error if a node cannot be taken out of service. It changes nothing.
func (c *Cluster) Refuse(ctx context.Context, n *drain.Node) error {
	if err := c.refuseDrain(ctx, n); err != nil {
		return err
	}
	return c.CheckQuorum(ctx, n.Machine.Name)
}

func (c *Cluster) refuseDrain(ctx context.Context, n *drain.Node) error {
	if c.Kind.Nodes != changespec.Removes {
		if err := n.CheckReady(ctx, c.Cluster); err != nil {
			return err
		}
	}
	if !n.CanDrain(ctx) {
		return context.Cause(ctx)
	}
	return n.RefuseDrain(ctx)
}

// Roll changes one node after the other, and stops at the first failure. It returns how long each finished
// turn took, even on error. The caller must have called Begin, and checked the quorum.
func Roll[T any](ctx context.Context, c *Cluster, turns []Turn[T]) ([]time.Duration, error) {
	for _, t := range turns {
		if t.Skip == "" {
			t.Node.WarnOfEmptyDirs(ctx)
		}
	}

	var took []time.Duration
	for _, t := range turns {
		began := time.Now()
		if err := t.take(ctx, c); err != nil {
			return took, fmt.Errorf("node %s: %w", t.Node.Machine.Name, err)
		}
		took = append(took, time.Since(began))
		if c.Workloads != nil {
			c.Workloads.Changed(t.Node.Machine.Name)
		}
	}
	return took, nil
}

func (t Turn[T]) take(ctx context.Context, c *Cluster) (err error) {
	ctx, cancel := c.Limit(ctx)
	defer cancel()
	if t.Skip != "" {
		c.Reporter.Note("%s", t.Skip)
		return release(ctx, t.Node)
	}

	whole := c.Reporter.Step(t.Title, 0)
	defer func() { whole.End(err) }()
	err = steps.Run(ctx, t.State, whole, t.Back, t.plan(c))
	if _, stuck := errors.AsType[*steps.UndoError](err); stuck && t.StuckHint != "" {
		return failure.With(err, failure.Hint("%s", t.StuckHint))
	}
	return err
}

// plan puts the steps that all commands share around the command's own.
func (t Turn[T]) plan(c *Cluster) []steps.Step[T] {
	n := t.Node
	quiet := func(name string, run, undo func(context.Context) error) steps.Step[T] {
		step := steps.Step[T]{Name: name, Run: func(_ T, ctx context.Context, _ status.Step) error { return run(ctx) }}
		if undo != nil {
			step.Undo = func(_ T, ctx context.Context) error { return undo(ctx) }
		}
		return step
	}
	leave := func(ctx context.Context) error { return c.leave(ctx, n) }
	rejoin := func(ctx context.Context) error { return c.balance(ctx, n, true) }
	putBack := func(ctx context.Context) error { return release(ctx, n) }
	undoCordon := func(ctx context.Context) error {
		if n.HalfChanged { // the next command recognizes the node by its cordon
			return nil
		}
		return release(ctx, n)
	}

	before := []steps.Step[T]{
		{Name: "check", Title: "Running preflight checks", Run: func(_ T, ctx context.Context, step status.Step) error {
			return t.check(ctx, c, step)
		}},
		quiet("cordon", n.Cordon, undoCordon),
		{Name: "drain", Title: "Draining the node", Run: func(_ T, ctx context.Context, step status.Step) error {
			c.Disturbed = true
			return n.Drain(ctx, step)
		}},
	}
	if c.Kind.Nodes == changespec.Removes {
		return t.withRollback(slices.Concat(before, t.Steps))
	}

	// The command has checked the quorum before its first turn. This check is for a member that was lost since.
	quorum := quiet("quorum", func(ctx context.Context) error { return c.CheckQuorum(ctx, n.Machine.Name) }, nil)
	quorum.After = []string{"cordon"}
	quorum.When = func(T) bool { return !n.HalfChanged }
	leaving := quiet("leave the load balancer", leave, rejoin)
	leaving.After = []string{"drain", "quorum"}
	before = append(before, quorum, leaving)
	after := slices.Concat([]steps.Step[T]{quiet("back to the load balancer", rejoin, nil)}, t.Commit)
	after = append(after, quiet("uncordon", putBack, nil))
	return t.withRollback(slices.Concat(before, t.Steps, after))
}

// withRollback makes a failed undo keep the node cordoned, or removes all undos if there is no rollback.
func (t Turn[T]) withRollback(plan []steps.Step[T]) []steps.Step[T] {
	for i, step := range plan {
		plan[i].Undo = nil
		if step.Undo == nil || t.Back.Undone == "" {
			continue
		}
		plan[i].Undo = func(state T, ctx context.Context) error {
			err := step.Undo(state, ctx)
			t.Node.HalfChanged = t.Node.HalfChanged || err != nil
			return err
		}
	}
	return plan
}

func (t Turn[T]) check(ctx context.Context, c *Cluster, step status.Step) error {
	if t.Node.HalfChanged { // it is out of service already
		return nil
	}
	if err := c.Reread(ctx); err != nil {
		return err
	}
	t.Node.Cluster = c.Nodes()

	if t.Check != nil {
		if err := t.Check(ctx); err != nil {
			return err
		}
	}
	if err := c.refuseDrain(ctx, t.Node); err != nil {
		return err
	}
	if t.Warn != nil {
		if err := t.Warn(ctx); err != nil {
			return err
		}
	}
	if !t.Node.CanDrain(ctx) {
		return context.Cause(ctx)
	}
	return t.Node.AwaitBudgets(ctx, step)
}

// leave marks a node for the command after a crash, and takes it out of the load balancer.
func (c *Cluster) leave(ctx context.Context, n *drain.Node) error {
	if err := clusterlock.MarkChanging(ctx, c.Provider, n.Machine, c.Kind.Name); err != nil {
		return err
	}
	return c.balance(ctx, n, false)
}

// balance sends new connections to all API servers, with or without the node's.
func (c *Cluster) balance(ctx context.Context, n *drain.Node, withNode bool) error {
	if !n.IsHAControlPlane() {
		return nil
	}
	members, err := apiservers.Members(ctx, c.Provider, xslices.Filter(c.Machines, cluster.IsControlPlane))
	if err != nil {
		return err
	}
	members = xslices.Filter(members, func(m apiservers.Member) bool { return withNode || m.ID != n.Machine.ID })
	return apiservers.Set(ctx, c.Provider, nil, apiservers.Balancers(c.Machines), apiservers.Backends(members))
}

// release removes a node's mark and kluster's cordon, also those of a killed run.
func release(ctx context.Context, n *drain.Node) error {
	if err := n.Uncordon(ctx); err != nil || !cluster.IsRunning(n.Machine) {
		return err
	}
	return clusterlock.MarkChanging(ctx, n.Provider, n.Machine, "")
}
