package node

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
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
	// Outcome covers the whole command, so it is the same for all nodes.
	outcome.Outcome
}

// removal is the state of removing one node.
type removal struct {
	*change.Change
	name     string
	drainer  *drain.Drain
	existing []apiservers.Member
	node     *apiservers.Member // nil if its container is gone

	isControl, isMember bool
}

func (r *removal) turn() change.Turn[*removal] {
	return change.Turn[*removal]{
		Drain: r.drainer, State: r, Title: "Removing " + r.name, Back: rollback,
		Check: r.check, Warn: r.warnOfCheckpoints,
		Steps: []steps.Step[*removal]{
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
		},
	}
}

// Remove removes nodes from a cluster, one at a time, and waits for the workloads that they ran. It
// returns the removed nodes even on error.
//
// If a removal fails or is interrupted before the node's etcd member is removed, Remove rolls it
// back, except for pod evictions. After that point, the removal runs to completion. If the process
// is killed, calling Remove again finishes the removal.
func Remove(ctx context.Context, env *cluster.Env, opt RemoveOptions) (done []Removed, o outcome.Outcome, err error) {
	how := change.Options{Kind: changespec.Remove, Cluster: opt.Cluster, Force: opt.Force, Timeout: opt.Timeout, Removing: opt.Nodes}
	o, err = change.Run(ctx, env, how, func(ctx context.Context, c *change.Change) (err error) {
		machines := c.Machines
		if err := checkRemovable(machines, opt.Nodes); err != nil {
			return err
		}
		if done, err = clearForRemoval(ctx, c); err != nil {
			return err
		}
		done, err = removeEach(ctx, c, done)
		noteEvenLeft(env, opt.Cluster, machines, done)
		return err
	})
	for i := range done {
		done[i].Outcome = o
	}
	return done, o, err
}

// removeEach removes the nodes that are not in done yet, and appends their results to it.
func removeEach(ctx context.Context, c *change.Change, done []Removed) ([]Removed, error) {
	if err := c.Begin(ctx); err != nil { // each turn checks the quorum, because the one before has changed it
		return done, err
	}
	var removals []*removal
	for _, name := range xslices.Distinct(c.Removing) {
		if slices.ContainsFunc(done, func(r Removed) bool { return r.Node == name }) {
			continue
		}
		machine, _ := xslices.Find(c.Machines, func(n cluster.Node) bool { return n.Name == name })
		machine.Name = name // also if its container is gone
		removals = append(removals, &removal{Change: c, name: name, drainer: c.Drain(machine)})
	}

	took, err := change.Roll(ctx, c, xslices.Map(removals, (*removal).turn))
	for i, duration := range took {
		r := removals[i]
		done = append(done, Removed{Node: r.name, Role: r.role(), Drained: r.drainer.Drained, Seconds: duration.Seconds()})
	}
	return done, err
}

// clearForRemoval removes the nodes that a killed "kluster node add" left behind. It returns
// results only for the nodes that the user has named.
func clearForRemoval(ctx context.Context, c *change.Change) (done []Removed, err error) {
	ctx, cancel := c.Limit(ctx)
	defer cancel()
	began, machines := time.Now(), c.Machines
	cleared, err := clearAdded(ctx, c)
	if err != nil {
		return nil, err
	}
	for _, n := range machines {
		if slices.Contains(cleared, n.Name) && slices.Contains(c.Removing, n.Name) {
			done = append(done, Removed{Node: n.Name, Role: n.Labels[nodespec.LabelRole], Seconds: time.Since(began).Seconds()})
		}
	}
	return done, nil
}

// noteEvenLeft warns if removing control planes has left an even number of them.
func noteEvenLeft(env *cluster.Env, name string, existing []cluster.Node, gone []Removed) {
	left := slices.DeleteFunc(slices.Clone(existing), func(n cluster.Node) bool {
		return !n.IsControlPlane() || slices.ContainsFunc(gone, func(r Removed) bool { return r.Node == n.Name })
	})
	changed := slices.ContainsFunc(gone, func(r Removed) bool { return r.Role == string(nodespec.RoleControlPlane) })
	if note := evenNote(name, len(left)); changed && note != "" {
		env.Reporter.Note("%s", note)
	}
}

// checkRemovable rejects removals that are not allowed even with --force.
func checkRemovable(machines []cluster.Node, names []string) error {
	left := 0
	for _, n := range machines {
		named := slices.Contains(names, n.Name)
		if named && n.IsLoadBalancer() {
			return &cluster.InputError{Err: fmt.Errorf("cannot remove %s: it is the cluster's API load balancer", n.Name)}
		}
		if named && cluster.PublishesAPI(n, machines) {
			return &cluster.InputError{Err: fmt.Errorf("cannot remove %s: it publishes the API port on the host", n.Name)}
		}
		if !named && n.IsControlPlane() {
			left++
		}
	}
	if left > 0 {
		return nil
	}
	return &cluster.InputError{Err: failure.New("cannot remove the last control plane", failure.Hint("use kluster delete to remove the whole cluster"))}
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
