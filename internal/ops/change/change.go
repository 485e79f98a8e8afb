package change

import (
	"context"
	"errors"
	"slices"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/etcdmembers"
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
	Prepare func(context.Context, *Cluster) error
	// Amend, if set, completes the verdict before the user's check runs. The next command does not inherit that.
	Amend func(context.Context, *workload.Verdict)
}

// Cluster is a cluster that a command is changing.
type Cluster struct {
	*cluster.Env
	Options
	Machines []provider.Node
	// Connect sets Client and Dynamic.
	Client  kubernetes.Interface
	Dynamic dynamic.Interface
	// Workloads follows the workloads. It is nil, and there is no verdict, until Begin or BeginAfter.
	Workloads *workload.Check
	// Disturbed is true once the command may have stopped pods, which the nodes' history must not blame.
	Disturbed bool

	hasBegun bool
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
func Open(ctx context.Context, env *cluster.Env, opt Options) (*Cluster, error) {
	c := &Cluster{Env: env, Options: opt, began: time.Now()}
	if err := c.Reread(ctx); err != nil {
		return nil, err
	}
	return c, clusterstate.Check(ctx, env.Provider, opt.Cluster, clusterstate.For(opt.Kind))
}

// Run calls do with the locked cluster. The context of do is canceled if the lock is lost. If the command
// disturbs nodes, do must call Begin or Skip. A broken workload is in the verdict, and is not an error.
func Run(ctx context.Context, env *cluster.Env, opt Options, do func(context.Context, *Cluster) error) (*workload.Verdict, error) {
	c, err := Open(ctx, env, opt)
	if err != nil {
		return nil, err
	}
	if err := c.prepare(ctx); err != nil {
		return nil, err
	}

	ctx, unlock, err := clusterlock.Acquire(ctx, env, opt.Kind, opt.Cluster, c.Machines)
	defer unlock()
	if opt.Kind.LockIsOptional && (errors.Is(err, provider.ErrNotFound) || errors.Is(err, provider.ErrNoSpace)) {
		// Existing nodes do not need the lock's image, and stopping them frees space.
		env.Reporter.Note("continuing without a lock: %v", err)
	} else if err != nil {
		return nil, err
	}

	if opt.Kind.Recovers == changespec.First {
		err = c.Recover(ctx)
	} else {
		err = c.Reread(ctx) // another command may have just ended
	}
	if err != nil {
		return nil, err
	}

	err = do(ctx, c)
	if err == nil && opt.Kind.Nodes != changespec.Keeps && !c.hasBegun {
		err = errNotBegun
	}
	return c.end(ctx, err)
}

var errNotBegun = errors.New("internal error: the command has not checked etcd's quorum or measured the workloads")

func (c *Cluster) prepare(ctx context.Context) error {
	if c.Prepare == nil {
		return nil
	}
	if err := c.lockAndRecover(ctx); err != nil { // Prepare may need working nodes
		return err
	}
	return c.Prepare(ctx, c)
}

// Reread updates Machines.
func (c *Cluster) Reread(ctx context.Context) (err error) {
	c.etcd = nil
	c.Machines, err = cluster.Existing(ctx, c.Provider, c.Cluster)
	return err
}

// Recovered returns the nodes that killed swaps and upgrades have changed since the last verdict. It needs Begin.
func (c *Cluster) Recovered() []*NodeChange { return c.stored.Nodes }

// Nodes returns the machines that are Kubernetes nodes.
func (c *Cluster) Nodes() []provider.Node {
	return slices.DeleteFunc(slices.Clone(c.Machines), cluster.IsLoadBalancer)
}

func (c *Cluster) isAllRunning() bool {
	return len(xslices.Filter(c.Machines, cluster.IsRunning)) == len(c.Machines)
}

// Connect creates the API clients, unless they exist. It sends no request.
func (c *Cluster) Connect(ctx context.Context) (err error) {
	if c.Client == nil {
		c.Client, c.Dynamic, err = apiaccess.Clients(ctx, c.Env, c.Cluster)
	}
	return err
}

// Limit applies Timeout, because API requests are otherwise retried forever.
func (c *Cluster) Limit(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, c.Timeout, cluster.ChangeTimeoutError(c.Timeout))
}
