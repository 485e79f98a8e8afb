// Package change is the one way in which commands change a running cluster. Run checks the cluster's state,
// locks it, repairs killed commands and gives the verdict on the workloads. Roll takes nodes out of service
// one at a time. The table in changespec says what each command disturbs.
package change

import (
	"context"
	"errors"
	"slices"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/change/changespec"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/etcdmembers"
	"github.com/kluster-project/kluster/internal/logs/nodehistory"
	"github.com/kluster-project/kluster/internal/usercheck"
	"github.com/kluster-project/kluster/internal/workload"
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
	// Check is the user's own test, which runs before and after the change.
	Check string
	// Removing names the nodes that are not worth repairing.
	Removing []string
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

	began time.Time
	etcd  etcdmembers.List // nil if a node has changed since it was read
}

// Open checks a cluster's state without locking it, for a dry run or for slow preparations.
func Open(ctx context.Context, env *cluster.Env, opt Options) (*Cluster, error) {
	c := &Cluster{Env: env, Options: opt, began: time.Now()}
	if err := c.Reread(ctx); err != nil {
		return nil, err
	}
	return c, clusterstate.Check(ctx, env.Provider, opt.Cluster, clusterstate.For(opt.Kind))
}

// Run calls do with the locked cluster. The context of do is canceled if the lock is lost. A broken
// workload is in the verdict, and is not an error.
func Run(ctx context.Context, env *cluster.Env, opt Options, do func(context.Context, *Cluster) error) (*workload.Verdict, error) {
	c, err := Open(ctx, env, opt)
	if err != nil {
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

	if err := c.Reread(ctx); err != nil { // another command may have just ended
		return nil, err
	}
	if opt.Kind.Repairs {
		staying := xslices.Filter(c.Machines, func(n provider.Node) bool { return !slices.Contains(opt.Removing, n.Name) })
		if err := c.Repair(ctx, staying); err != nil {
			return nil, err
		}
	}
	return c.end(ctx, do(ctx, c))
}

// Reread updates Machines.
func (c *Cluster) Reread(ctx context.Context) (err error) {
	c.etcd = nil
	c.Machines, err = cluster.Existing(ctx, c.Provider, c.Cluster)
	return err
}

// Nodes returns the machines that are Kubernetes nodes.
func (c *Cluster) Nodes() []provider.Node {
	return slices.DeleteFunc(slices.Clone(c.Machines), cluster.IsLoadBalancer)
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

// Begin runs the user's check and measures the workloads. Call it before the first change.
func (c *Cluster) Begin(ctx context.Context) error {
	if c.Check != "" {
		if err := usercheck.Before(ctx, c.Env, c.Cluster, c.Check); err != nil {
			return err
		}
	}

	c.Workloads = workload.Begin(ctx, c.Env, c.workloadOptions(ctx))
	c.began = time.Now()
	return context.Cause(ctx)
}

// BeginAfter makes up for Begin, if that found the API down or was not called. since has the times at
// which nodes came back.
func (c *Cluster) BeginAfter(ctx context.Context, since map[string]time.Time) {
	if c.Workloads == nil || len(c.Workloads.Before().Workloads()) == 0 {
		c.Workloads = workload.BeginAfter(ctx, c.Env, c.workloadOptions(ctx), since)
	}
}

func (c *Cluster) workloadOptions(ctx context.Context) workload.Options {
	err := c.Connect(ctx)
	return workload.Options{Cluster: c.Cluster, Client: c.Client, ClientErr: err, Trial: c.Kind.Trial}
}

// end takes the command's result, and waits for the workloads.
func (c *Cluster) end(ctx context.Context, result error) (*workload.Verdict, error) {
	if c.Kind.Drains { // what crashes from now on does so on nodes that are ready
		c.noteDisturbance(ctx)
	} else {
		defer c.noteDisturbance(ctx)
	}
	if c.Workloads == nil {
		return nil, result
	}

	verdict, err := c.Workloads.End(ctx, result, c.Timeout)
	if err == nil && c.Check != "" {
		verdict.Check, err = usercheck.After(ctx, c.Env, c.Cluster, c.Check, c.began)
	}
	if c.Kind.Drains || err != nil {
		return verdict, err
	}

	if errors.Is(ctx.Err(), context.Canceled) {
		return nil, context.Cause(ctx)
	}
	verdict.Report(c.Reporter)
	return verdict, nil
}

func (c *Cluster) noteDisturbance(ctx context.Context) {
	if c.Disturbed {
		nodehistory.NoteCommand(ctx, c.Provider, c.Cluster, c.Kind.Command, c.began)
	}
}
