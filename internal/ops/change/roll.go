package change

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

// Turn is the change of one node, which needs the node out of service.
type Turn[T any] struct {
	Drain *drain.Drain
	Title string
	// Change, if set, is the turn's entry in the record. Roll sets its name, command and state.
	Change *NodeChange
	// Skip, if set, is a note that the node needs no change.
	Skip string
	// Check runs the command's own preflight checks, and Warn runs once all have passed. Both may be nil.
	Check, Warn func(context.Context) error
	// Steps run on the drained node. Commit runs once the node is back in the load balancer.
	Steps, Commit []steps.Step[T]
	State         T
	// Back describes the rollback. Without Back.Undone, a failure leaves the node as it is.
	Back steps.Back
}

// Drain returns the drain of a node of the connected cluster, for a Turn.
func (c *Change) Drain(machine cluster.Node) *drain.Drain {
	return &drain.Drain{
		Cluster: c.Cluster, Node: machine, Force: c.Force, Work: c.Kind.Name,
		IsBroken: func(ctx context.Context, pods []corev1.Pod) bool {
			return c.Workloads != nil && c.Workloads.IsBroken(ctx, pods)
		},
	}
}

// Refuse returns an error if a node cannot be taken out of service. It changes nothing.
func (c *Change) Refuse(ctx context.Context, n *drain.Drain) error {
	if err := c.refuseDrain(ctx, n); err != nil {
		return err
	}
	return c.CheckQuorum(ctx, n.Node.Name)
}

func (c *Change) refuseDrain(ctx context.Context, n *drain.Drain) error {
	if c.Kind.Nodes != changespec.Removes {
		if err := n.CheckReady(ctx); err != nil {
			return err
		}
	}
	if !n.CanDrain(ctx) {
		return context.Cause(ctx)
	}
	return n.RefuseDrain(ctx)
}

// Roll changes one node after the other, and stops at the first failure. It returns how long each finished
// turn took, even on error.
func Roll[T any](ctx context.Context, c *Change, turns []Turn[T]) ([]time.Duration, error) {
	if c.Workloads == nil {
		return nil, errNotBegun
	}
	for i, t := range turns {
		if t.Skip == "" {
			turns[i].Change = c.addToRecord(t.Drain, t.Change)
			t.Drain.WarnOfEmptyDirs(ctx)
			c.discardPods(t.Drain.Node)
		}
	}

	var took []time.Duration
	for _, t := range turns {
		began := time.Now()
		if err := t.take(ctx, c); err != nil {
			return took, fmt.Errorf("node %s: %w", t.Drain.Node.Name, err)
		}
		took = append(took, time.Since(began))
		c.Workloads.Changed(t.Drain.Node.Name)
	}
	return took, nil
}

// discardPods gives up the pods without a controller that --force deletes or whose node is down already, and the
// DaemonSet pods of a node that is removed.
func (c *Change) discardPods(n cluster.Node) {
	c.Workloads.Discard(func(pod *corev1.Pod) bool {
		if pod.Spec.NodeName != n.Name {
			return false
		}
		if owner := metav1.GetControllerOf(pod); owner != nil {
			return owner.Kind == "DaemonSet" && c.Kind.Nodes == changespec.Removes
		}
		return drain.Evicts(pod) && (c.Force || !n.IsRunning())
	})
}

// addToRecord lists a node's turn. The record is written when the first turn begins.
func (c *Change) addToRecord(n *drain.Drain, change *NodeChange) *NodeChange {
	change = cmp.Or(change, &NodeChange{})
	change.Name = n.Node.Name
	change.Command = c.Kind.Name
	change.State = Pending
	for _, failed := range c.record.Nodes { // this turn takes its place
		if failed.Name == change.Name && failed.isFailedUpgrade() {
			failed.Upgrade, failed.From, failed.To = change.Upgrade, change.From, change.To
			return failed
		}
	}
	c.record.Nodes = append(c.record.Nodes, change)
	return change
}

func (t Turn[T]) take(ctx context.Context, c *Change) (err error) {
	ctx, cancel := c.Limit(ctx)
	defer cancel()
	if t.Skip != "" {
		c.Reporter.Note("%s", t.Skip)
		return t.Drain.Uncordon(ctx) // an earlier release may have left its cordon
	}

	whole := c.Reporter.Step(t.Title, 0)
	defer func() { whole.End(err) }()
	err = steps.Run(ctx, t.State, whole, t.Back, t.plan(c))
	t.Change.noteFailure(ctx, err)
	if t.Change.hasFailed() {
		return failure.With(err, t.Change.ways(c.Name)...)
	}
	if _, isStuck := errors.AsType[*steps.UndoError](err); isStuck {
		return failure.With(err, failure.Hint("put the node back into service: kluster start %s", c.Name))
	}
	return err
}

// plan puts the steps that all commands share around the command's own.
func (t Turn[T]) plan(c *Change) []steps.Step[T] {
	n := t.Drain
	quiet := func(name string, run, undo func(context.Context) error) steps.Step[T] {
		step := steps.Step[T]{Name: name, Run: func(_ T, ctx context.Context, _ status.Step) error { return run(ctx) }}
		if undo != nil {
			step.Undo = func(_ T, ctx context.Context) error { return undo(ctx) }
		}
		return step
	}
	cordon := func(ctx context.Context) error { return c.cordon(ctx, n, t.Change) }
	leave := func(ctx context.Context) error { return c.leave(ctx, n, t.Change) }
	rejoin := func(ctx context.Context) error { return c.balance(ctx, n, true) }
	putBack := func(ctx context.Context) error { return c.release(ctx, n, t.Change, Done) }
	undoCordon := func(ctx context.Context) error {
		if n.HalfChanged { // the next command recovers the node
			return nil
		}
		return c.release(ctx, n, t.Change, Undone)
	}

	before := []steps.Step[T]{
		{Name: "check", Title: "Running preflight checks", Run: func(_ T, ctx context.Context, step status.Step) error {
			return t.check(ctx, c, step)
		}},
		quiet("cordon", cordon, undoCordon),
		{Name: "drain", Title: "Draining the node", Run: func(_ T, ctx context.Context, step status.Step) error {
			c.Disturbed = true
			return n.Evict(ctx, step)
		}},
	}

	// Begin has checked the quorum before the first turn. This check is for a member that was lost since.
	quorum := quiet("quorum", func(ctx context.Context) error { return c.CheckQuorum(ctx, n.Node.Name) }, nil)
	quorum.After = []string{"cordon"}
	quorum.When = func(T) bool { return !n.HalfChanged }
	leaving := quiet("leave the load balancer", leave, rejoin)
	leaving.After = []string{"drain", "quorum"}
	if c.Kind.Nodes == changespec.Removes { // the command's own steps update the load balancer
		leaving = quiet("leave", func(ctx context.Context) error { return c.setState(ctx, t.Change, Changing) }, nil)
		leaving.After = []string{"drain", "quorum"}
		return t.withRollback(slices.Concat(before, []steps.Step[T]{quorum, leaving}, t.Steps))
	}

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
			t.Drain.HalfChanged = t.Drain.HalfChanged || err != nil
			return err
		}
	}
	return plan
}

func (t Turn[T]) check(ctx context.Context, c *Change, step status.Step) error {
	if t.Drain.HalfChanged { // it is out of service already
		return nil
	}
	if err := c.Refresh(ctx); err != nil {
		return err
	}

	if t.Check != nil {
		if err := t.Check(ctx); err != nil {
			return err
		}
	}
	if err := c.refuseDrain(ctx, t.Drain); err != nil {
		return err
	}
	if t.Warn != nil {
		if err := t.Warn(ctx); err != nil {
			return err
		}
	}
	if !t.Drain.CanDrain(ctx) {
		return context.Cause(ctx)
	}
	if err := t.Drain.AwaitDownNodes(ctx, step); err != nil {
		return err
	}
	return t.Drain.AwaitBudgets(ctx, step)
}

func (c *Change) cordon(ctx context.Context, n *drain.Drain, change *NodeChange) error {
	if change.hasFailed() { // it is cordoned, and half changed until this turn ends
		return nil
	}
	if err := c.setState(ctx, change, Draining); err != nil {
		return err
	}
	return n.Cordon(ctx)
}

// leave takes a node out of the load balancer.
func (c *Change) leave(ctx context.Context, n *drain.Drain, change *NodeChange) error {
	change.Failure = ""
	if err := c.setState(ctx, change, Changing); err != nil {
		return err
	}
	return c.balance(ctx, n, false)
}

// balance sends new connections to all API servers, with or without the node's.
func (c *Change) balance(ctx context.Context, n *drain.Drain, withNode bool) error {
	if !n.IsHAControlPlane() {
		return nil
	}
	members, err := apiservers.Members(ctx, xslices.Filter(c.Machines, cluster.Node.IsControlPlane))
	if err != nil {
		return err
	}
	members = xslices.Filter(members, func(m apiservers.Member) bool { return withNode || m.ID != n.Node.ID })
	return apiservers.Set(ctx, nil, apiservers.Balancers(c.Machines), apiservers.Backends(members))
}

// release ends a node's turn. The pods that have waited for the node get their full time from now on.
func (c *Change) release(ctx context.Context, n *drain.Drain, change *NodeChange, outcome NodeState) error {
	if err := n.Uncordon(ctx); err != nil {
		return err
	}
	c.Workloads.NoteProgress()
	return c.setState(ctx, change, outcome)
}
