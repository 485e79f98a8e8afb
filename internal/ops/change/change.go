package change

import (
	"context"
	"errors"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/etcdmembers"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/provider"
)

// Options describes one run of a command.
type Options struct {
	Kind    changespec.Kind
	Cluster string
	// Force allows losing etcd's quorum, and pods that have no controller.
	Force bool
	// Timeout limits each node's turn, and the wait for the workloads.
	Timeout time.Duration
	// Watch is how long pods must keep working after a swap or an upgrade, if not the default.
	Watch time.Duration
	// Check is the user's own test, which runs before and after the change.
	Check string
	// Removing names the nodes that are not worth recovering.
	Removing []string
	// Prepare, if set, does slow work such as an image build. It runs before the cluster is locked.
	Prepare func(context.Context, *Change) error
	// Amend, if set, completes the verdict before the user's check runs. The next command does not inherit that.
	Amend func(context.Context, *workload.Verdict)
}

// Change is one command's change of a cluster.
type Change struct {
	*cluster.Cluster
	Options
	// Workloads follows the workloads. It is nil, and there is no verdict, until Begin or BeginAfter.
	Workloads *workload.Check
	// Disturbed is true once the command may have stopped pods, which the nodes' history must not blame.
	Disturbed bool
	// IsBystander is true if the command waits for nodes that it has not booted, so it cannot have broken the cluster.
	IsBystander bool

	// before is what was not ready before the change, and excluded has the nodes that nothing waits for.
	before, excluded ready.Problems
	hasBegun         bool
	// unconfirmed is what the verdict of a swap or an upgrade leaves for the next one.
	unconfirmed *workload.Baseline
	record      record
	// ownsRecord is true if the command's end deletes the record.
	ownsRecord bool
	stored     storedBaseline
	began      time.Time
	etcd       etcdmembers.List // nil if a node has changed since it was read
}

// Open checks a cluster's state without locking it, as for a dry run.
func Open(ctx context.Context, env *cluster.Env, opt Options) (*Change, error) {
	c, err := open(ctx, env, opt)
	if err != nil {
		return nil, err
	}
	return c, clusterstate.Check(ctx, env, c.Name, clusterstate.For(opt.Kind))
}

func open(ctx context.Context, env *cluster.Env, opt Options) (*Change, error) {
	opened, err := cluster.Open(ctx, env, opt.Cluster)
	if err != nil {
		return nil, err
	}
	return &Change{Cluster: opened, Options: opt, began: time.Now()}, nil
}

// Run calls do with the locked cluster. The context of do is canceled if the lock is lost. If the command
// disturbs nodes, do must call Begin or Skip. What the change has broken is in the outcome, and is not an error.
func Run(ctx context.Context, env *cluster.Env, opt Options, do func(context.Context, *Change) error) (outcome.Outcome, error) {
	c, err := Open(ctx, env, opt)
	if err != nil {
		return outcome.Outcome{}, err
	}
	if err := c.prepare(ctx); err != nil {
		return outcome.Outcome{}, err
	}

	ctx, unlock, err := clusterlock.Acquire(ctx, env, opt.Kind, opt.Cluster, c.Machines)
	defer unlock()
	if opt.Kind.LockIsOptional && (errors.Is(err, provider.ErrNotFound) || errors.Is(err, provider.ErrNoSpace)) {
		// Existing nodes do not need the lock's image, and stopping them frees space.
		env.Reporter.Note("continuing without a lock: %v", err)
	} else if err != nil {
		return outcome.Outcome{}, err
	}

	if opt.Kind.Recovers == changespec.First {
		err = c.Recover(ctx)
	} else {
		err = c.Refresh(ctx) // another command may have just ended
	}
	if err != nil {
		return outcome.Outcome{}, err
	}

	err = do(ctx, c)
	if err == nil && opt.Kind.Nodes != changespec.Keeps && !c.hasBegun {
		err = errNotBegun
	}
	return c.end(ctx, err)
}

var errNotBegun = errors.New("internal error: the command has not checked etcd's quorum or measured the workloads")

func (c *Change) prepare(ctx context.Context) error {
	if c.Prepare == nil {
		return nil
	}
	if err := c.lockAndRecover(ctx); err != nil { // Prepare may need working nodes
		return err
	}
	return c.Prepare(ctx, c)
}

// Refresh lists the machines again, and forgets what it knew of etcd's members.
func (c *Change) Refresh(ctx context.Context) error {
	c.etcd = nil
	return c.Cluster.Refresh(ctx)
}

// Recovered returns the nodes that killed swaps and upgrades have changed since the last verdict. It needs Begin.
func (c *Change) Recovered() []*NodeChange { return c.stored.Nodes }

func (c *Change) isAllRunning() bool {
	return len(xslices.Filter(c.Machines, cluster.Node.IsRunning)) == len(c.Machines)
}

// Limit applies Timeout, because API requests are otherwise retried forever.
func (c *Change) Limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, c.Timeout, cluster.ChangeTimeoutError(c.Timeout))
}
