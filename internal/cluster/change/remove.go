package change

import (
	"context"
	"fmt"
	"slices"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// RemoveOptions say which nodes a cluster loses.
type RemoveOptions struct {
	Cluster string
	// Nodes are their names. One whose machine has gone already may still be known to
	// the API or to etcd.
	Nodes []string
	// Force also breaks etcd's quorum, deletes pods that nothing brings back, and volumes
	// of the node's own disk.
	Force bool
	// Timeout bounds the removal of each node, its drain included.
	Timeout time.Duration
}

// Removed is what became of one node.
type Removed struct {
	Node    string  `json:"node"`
	Role    string  `json:"role"`
	Drained bool    `json:"drained"`
	Seconds float64 `json:"seconds"`
}

// removal is the removal of one node.
type removal struct {
	m        *Manager
	opt      RemoveOptions
	name     string
	machines []provider.Node
	had      []cluster.Member
	node     *cluster.Member // nil when its machine has gone
	client   kubernetes.Interface

	away      *drain.Node
	etcd      *etcd // nil without a member
	drained   bool
	isControl bool
}

func removePlan() []steps.Step[*removal] {
	return []steps.Step[*removal]{
		{Name: "check", Run: (*removal).check},
		{Name: "cordon", Run: steps.Quiet((*removal).cordon), Undo: (*removal).uncordon},
		{Name: "drain", Run: (*removal).drain},
		// The nodes' proxies and the load balancer go elsewhere from now on.
		{Name: "API servers", Run: steps.Quiet((*removal).leaveAPI), Undo: (*removal).returnToAPI},
		// Its API server ends as it wants to: its clients are told to go elsewhere.
		{Name: "services", Run: steps.Quiet((*removal).stopServices), Undo: (*removal).startServices},
		// Its member goes while it still runs, so that there is a quorum all the time. It cannot come back.
		{Name: "etcd", Run: (*removal).leaveEtcd, NoReturn: true},
		{Name: "node", Run: steps.Quiet((*removal).forgetNode)},
		{Name: "machine", Run: steps.Quiet((*removal).removeMachine)},
		// Pods that were bound to it, and the load balancer's last sessions with it.
		{Name: "rest", Run: steps.Quiet((*removal).sweep)},
	}
}

// RemoveNodes takes nodes out of a cluster, one after the other. It says which are gone
// also when there is an error. Until a node's member of etcd has gone, a failure or an
// interruption leaves the node as it was, but for pods that were evicted; from then on it
// goes on to the end. What a removal that was killed has left the next one removes.
func (m *Manager) RemoveNodes(ctx context.Context, opt RemoveOptions) (done []Removed, err error) {
	machines, err := m.Existing(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	if err := leavesControlPlane(machines, opt.Nodes); err != nil {
		return nil, err
	}
	ctx, unlock, err := m.Lock(ctx, cluster.RemoveWork, opt.Cluster, machines)
	if err != nil {
		return nil, err
	}
	defer unlock()
	defer func() { m.noteEvenLeft(opt.Cluster, machines, done) }()
	staying := slices.DeleteFunc(slices.Clone(machines), func(n provider.Node) bool { return slices.Contains(opt.Nodes, n.Name) })
	if err := m.finishSwaps(ctx, opt.Cluster, staying); err != nil {
		return nil, err
	}
	if done, err = m.clearForRemoval(ctx, opt, machines); err != nil {
		return nil, err
	}
	for _, name := range opt.Nodes {
		if slices.ContainsFunc(done, func(r Removed) bool { return r.Node == name }) {
			continue
		}
		began := time.Now()
		r := &removal{m: m, opt: opt, name: name}
		if err := r.run(ctx); err != nil {
			return done, fmt.Errorf("node %s: %w", name, err)
		}
		done = append(done, Removed{Node: name, Role: r.role(), Drained: r.drained, Seconds: time.Since(began).Seconds()})
	}
	return done, nil
}

// clearForRemoval clears what killed adds left, and returns the requested nodes among them.
func (m *Manager) clearForRemoval(ctx context.Context, opt RemoveOptions, machines []provider.Node) (done []Removed, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, opt.Timeout, cluster.LateChange(opt.Timeout))
	defer cancel()
	began := time.Now()
	cleared, err := m.clearAdded(ctx, opt.Cluster)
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

// noteEvenLeft warns where control planes have gone and an even number is left.
func (m *Manager) noteEvenLeft(name string, had []provider.Node, gone []Removed) {
	left := slices.DeleteFunc(slices.Clone(had), func(n provider.Node) bool {
		return !cluster.IsControlPlane(n) || slices.ContainsFunc(gone, func(r Removed) bool { return r.Node == n.Name })
	})
	changed := slices.ContainsFunc(gone, func(r Removed) bool { return r.Role == string(nodespec.RoleControlPlane) })
	if note := evenNote(name, len(left)); changed && note != "" {
		m.Reporter.Note("%s", note)
	}
}

// leavesControlPlane refuses what no force can make sense of.
func leavesControlPlane(machines []provider.Node, names []string) error {
	left := 0
	for _, n := range machines {
		named := slices.Contains(names, n.Name)
		if named && cluster.IsLoadBalancer(n) {
			return &cluster.InputError{Err: fmt.Errorf("%s is the load balancer, which publishes the API", n.Name)}
		}
		if named && cluster.PublishesAPI(n, machines) {
			return &cluster.InputError{Err: fmt.Errorf("%s publishes the API, and stays as long as the cluster", n.Name)}
		}
		if !named && cluster.IsControlPlane(n) {
			left++
		}
	}
	if left > 0 {
		return nil
	}
	return &cluster.InputError{Err: failure.With(fmt.Errorf("no control plane would be left"), failure.Hint("kluster delete removes the whole cluster"))}
}

func (r *removal) run(ctx context.Context) (err error) {
	whole := r.m.Reporter.Step("removing "+r.name, 0)
	defer func() { whole.End(err) }()
	bounded, cancel := context.WithTimeoutCause(ctx, r.opt.Timeout, cluster.LateChange(r.opt.Timeout))
	defer cancel()
	return steps.Run(bounded, r, whole, changeBack, removePlan())
}

func (r *removal) role() string {
	if r.isControl {
		return "control-plane"
	}
	return "worker"
}

// runs reports whether the node's machine does.
func (r *removal) runs() bool { return r.node != nil && r.node.State == provider.StateRunning }

// others are the nodes that stay.
func (r *removal) others() []cluster.Member {
	return slices.DeleteFunc(slices.Clone(r.had), func(n cluster.Member) bool { return n.Name == r.name })
}
