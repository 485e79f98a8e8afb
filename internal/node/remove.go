package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/logs/nodehistory"
	"github.com/kluster-project/kluster/internal/node/runtimeswap"
	"github.com/kluster-project/kluster/internal/workload"
	"github.com/kluster-project/kluster/provider"
)

// RemoveOptions configures Remove.
type RemoveOptions struct {
	Cluster string
	// Nodes names the nodes to remove. It may include nodes whose container is gone, because their
	// Node object or etcd member may remain.
	Nodes []string
	// Force allows breaking the etcd quorum, deleting pods that have no controller, and losing
	// local volumes.
	Force bool
	// Timeout limits the removal of each node, including its drain.
	Timeout time.Duration
}

// Removed is the result of removing one node.
type Removed struct {
	Node    string  `json:"node"`
	Role    string  `json:"role"`
	Drained bool    `json:"drained"`
	Seconds float64 `json:"seconds"`
	// Verdict covers the whole command, so it is the same for all nodes.
	Verdict *workload.Verdict `json:"verdict,omitempty"`
}

// removal is the state of removing one node.
type removal struct {
	env      *cluster.Env
	opt      RemoveOptions
	name     string
	machines []provider.Node
	existing []apiservers.Member
	node     *apiservers.Member // nil if its container is gone
	client   kubernetes.Interface

	workloads *workload.Check
	drainer   *drain.Node
	etcd      *etcd // nil if the node has no etcd member
	drained   bool
	isControl bool
}

func removePlan() []steps.Step[*removal] {
	return []steps.Step[*removal]{
		{Name: "check", Title: "Running preflight checks", Run: (*removal).check},
		{Name: "checkpoints", Run: steps.Quiet((*removal).warnOfCheckpoints)},
		{Name: "cordon", Run: steps.Quiet((*removal).cordon), Undo: (*removal).uncordon},
		{Name: "drain", Title: "Draining the node", Run: (*removal).drain},
		// Remove the node from the other nodes' API proxies and from the load balancer.
		{Name: "API servers", Run: steps.Quiet((*removal).leaveAPI), Undo: (*removal).returnToAPI},
		// Stop the API server gracefully, so that its clients reconnect to another one.
		{Name: "services", Run: steps.Quiet((*removal).stopServices), Undo: (*removal).startServices},
		// Remove the member while it is still running, so that etcd never loses quorum. This cannot
		// be undone.
		{Name: "etcd", Run: (*removal).leaveEtcd, NoReturn: true},
		{Name: "node", Run: steps.Quiet((*removal).forgetNode)},
		{Name: "machine", Title: "Deleting the node", Run: steps.Quiet((*removal).removeMachine)},
		// Delete the node's remaining pods and close the load balancer's connections to it.
		{Name: "rest", Run: steps.Quiet((*removal).sweep)},
	}
}

// Remove removes nodes from a cluster, one at a time, and waits for the workloads that they ran. It
// returns the removed nodes even on error.
//
// If a removal fails or is interrupted before the node's etcd member is removed, Remove rolls it
// back, except for pod evictions. After that point, the removal runs to completion. If the process
// is killed, calling Remove again finishes the removal.
func Remove(ctx context.Context, env *cluster.Env, opt RemoveOptions) (done []Removed, err error) {
	machines, err := cluster.Existing(ctx, env.Provider, opt.Cluster)
	if err != nil {
		return nil, err
	}
	if err := checkRemovable(machines, opt.Nodes); err != nil {
		return nil, err
	}
	ctx, unlock, err := clusterlock.Acquire(ctx, env, clusterlock.RemoveWork, opt.Cluster, machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	defer func() { noteEvenLeft(env, opt.Cluster, machines, done) }()
	staying := slices.DeleteFunc(slices.Clone(machines), func(n provider.Node) bool { return slices.Contains(opt.Nodes, n.Name) })
	if err := runtimeswap.Recover(ctx, env, opt.Cluster, staying); err != nil {
		return nil, err
	}
	if done, err = clearForRemoval(ctx, env, opt, machines); err != nil {
		return nil, err
	}
	client, _, err := apiaccess.Clients(ctx, env, opt.Cluster)
	workloads := workload.Begin(ctx, env, workload.Options{Cluster: opt.Cluster, Client: client, ClientErr: err})
	done, err = removeEach(ctx, env, opt, workloads, done)
	verdict, err := workloads.End(ctx, err, opt.Timeout)
	verdict.Report(env.Reporter)
	for i := range done {
		done[i].Verdict = verdict
	}
	return done, err
}

// removeEach removes the nodes that are not in done yet, and appends their results to it.
func removeEach(ctx context.Context, env *cluster.Env, opt RemoveOptions, workloads *workload.Check, done []Removed) ([]Removed, error) {
	for _, name := range opt.Nodes {
		if slices.ContainsFunc(done, func(r Removed) bool { return r.Node == name }) {
			continue
		}
		began := time.Now()
		r := &removal{env: env, opt: opt, name: name, workloads: workloads}
		if err := r.run(ctx); err != nil {
			return done, fmt.Errorf("node %s: %w", name, err)
		}
		nodehistory.NoteCommand(ctx, env.Provider, opt.Cluster, "node remove", began)
		done = append(done, Removed{Node: name, Role: r.role(), Drained: r.drained, Seconds: time.Since(began).Seconds()})
	}
	return done, nil
}

// clearForRemoval removes the nodes that a killed "kluster node add" left behind. It returns
// results only for the nodes in opt.Nodes.
func clearForRemoval(ctx context.Context, env *cluster.Env, opt RemoveOptions, machines []provider.Node) (done []Removed, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, opt.Timeout, cluster.ChangeTimeoutError(opt.Timeout))
	defer cancel()
	began := time.Now()
	cleared, err := clearAdded(ctx, env, opt.Cluster)
	if err != nil {
		return nil, err
	}
	for _, n := range machines {
		if slices.Contains(cleared, n.Name) && slices.Contains(opt.Nodes, n.Name) {
			done = append(done, Removed{Node: n.Name, Role: n.Labels[nodespec.LabelRole], Seconds: time.Since(began).Seconds()})
		}
	}
	return done, nil
}

// noteEvenLeft warns if removing control planes has left an even number of them.
func noteEvenLeft(env *cluster.Env, name string, existing []provider.Node, gone []Removed) {
	left := slices.DeleteFunc(slices.Clone(existing), func(n provider.Node) bool {
		return !cluster.IsControlPlane(n) || slices.ContainsFunc(gone, func(r Removed) bool { return r.Node == n.Name })
	})
	changed := slices.ContainsFunc(gone, func(r Removed) bool { return r.Role == string(nodespec.RoleControlPlane) })
	if note := evenNote(name, len(left)); changed && note != "" {
		env.Reporter.Note("%s", note)
	}
}

// checkRemovable rejects removals that are not allowed even with --force.
func checkRemovable(machines []provider.Node, names []string) error {
	left := 0
	for _, n := range machines {
		named := slices.Contains(names, n.Name)
		if named && cluster.IsLoadBalancer(n) {
			return &cluster.InputError{Err: fmt.Errorf("cannot remove %s: it is the cluster's API load balancer", n.Name)}
		}
		if named && cluster.PublishesAPI(n, machines) {
			return &cluster.InputError{Err: fmt.Errorf("cannot remove %s: it publishes the API port on the host", n.Name)}
		}
		if !named && cluster.IsControlPlane(n) {
			left++
		}
	}
	if left > 0 {
		return nil
	}
	return &cluster.InputError{Err: failure.New("cannot remove the last control plane", failure.Hint("use kluster delete to remove the whole cluster"))}
}

func (r *removal) run(ctx context.Context) (err error) {
	whole := r.env.Reporter.Step("Removing "+r.name, 0)
	defer func() { whole.End(err) }()
	bounded, cancel := context.WithTimeoutCause(ctx, r.opt.Timeout, cluster.ChangeTimeoutError(r.opt.Timeout))
	defer cancel()
	return steps.Run(bounded, r, whole, rollback, removePlan())
}

func (r *removal) role() string {
	if r.isControl {
		return "control-plane"
	}
	return "worker"
}

// isRunning reports whether the node's container exists and is running.
func (r *removal) isRunning() bool { return r.node != nil && r.node.State == provider.StateRunning }

// others returns the remaining nodes.
func (r *removal) others() []apiservers.Member {
	return slices.DeleteFunc(slices.Clone(r.existing), func(n apiservers.Member) bool { return n.Name == r.name })
}
