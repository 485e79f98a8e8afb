package change

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/bring"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/cluster/load"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// SwapOptions say which nodes of a cluster get which container runtime.
type SwapOptions struct {
	Cluster string
	// Nodes are their names; none for all nodes.
	Nodes []string
	// Runtime and OCIRuntime are what they get. Without an OCI runtime each keeps
	// its own.
	Runtime, OCIRuntime string
	// Force also swaps the only node of a cluster, and deletes pods that nothing
	// brings back.
	Force bool
	// Timeout bounds the swap of each node.
	Timeout time.Duration
}

// Swapped is what became of one node.
type Swapped struct {
	Node    string  `json:"node"`
	From    string  `json:"from"` // "containerd with runc"
	To      string  `json:"to"`
	Swapped bool    `json:"swapped"` // false where it had that already
	Seconds float64 `json:"seconds"`
}

// choice is a container runtime with an OCI runtime.
type choice struct {
	runtime cri.Runtime
	oci     string // as it is recorded: "" for the default
}

func (c choice) String() string { return c.runtime.Name + " with " + ociName(c.oci) }

// ociName is the name of an OCI runtime, that of the default for "".
func ociName(name string) string {
	oci, err := cri.GetOCI(name)
	if err != nil {
		return name
	}
	return oci.Name
}

// same reports whether two choices are one.
func (c choice) same(other choice) bool { return c.String() == other.String() }

// swap is the change of one node's container runtime.
type swap struct {
	*drain.Node
	opt     SwapOptions
	from    choice
	to      choice
	image   nodespec.Manifest // of what the node was made of
	holds   nodespec.Manifest // what it holds now
	classes []string          // the OCI runtimes that it holds
	dynamic dynamic.Interface
	cni     string    // the pod network that the node was made for
	started time.Time // when the kubelet was told to
}

// swapPlan is the swap of one node. Until its record is written, a restart of the node
// brings back what it had.
func swapPlan() []steps.Step[*swap] {
	return []steps.Step[*swap]{
		{Name: "check", Run: (*swap).check},
		{Name: "cordon", Run: steps.Quiet((*swap).Cordon), Undo: (*swap).Uncordon},
		{Name: "drain", Run: (*swap).Drain},
		// It would start again what is stopped next.
		{Name: "kubelet stop", Run: steps.Quiet((*swap).stopKubelet), Undo: (*swap).restore},
		// With the pods that are left: static ones and those of daemon sets.
		{Name: "runtime stop", Run: steps.Quiet((*swap).stopRuntime)},
		{Name: "configuration", Run: steps.Quiet((*swap).configure)},
		{Name: "runtime start", Run: steps.Quiet((*swap).startRuntime)},
		{Name: "images", When: (*swap).isUpgraded, Run: (*swap).loadImages},
		{Name: "kubelet start", Run: steps.Quiet((*swap).startKubelet)},
		{Name: "readiness", Run: (*swap).waitNew},
		// By which pods find the OCI runtimes that they can pick.
		{Name: "labels", Run: steps.Quiet((*swap).label), Undo: (*swap).labelBack},
		{Name: "record", Run: steps.Quiet((*swap).record), Undo: (*swap).recordBack},
		{Name: "pod network", When: (*swap).mayNeedNetwork, Run: (*swap).loadNetwork},
		{Name: "add-on images", Run: (*swap).loadAddons},
		{Name: "uncordon", Run: steps.Quiet((*swap).release)},
	}
}

// SwapRuntime gives nodes another container runtime, one after the other. A node whose
// swap fails gets back what it had, and those after it are left as they are. It says
// what became of each node also when there is an error. While another swap of the
// cluster is under way it changes nothing and fails.
func (m *Manager) SwapRuntime(ctx context.Context, opt SwapOptions) ([]Swapped, error) {
	runtime, err := opt.wanted()
	if err != nil {
		return nil, err
	}
	targets, err := load.New(m.Manager).Targets(ctx, opt.Cluster, opt.Nodes)
	if err != nil {
		return nil, err
	}
	machines, err := m.Existing(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	locked, unlock, err := m.Lock(ctx, cluster.SwapWork, opt.Cluster, machines)
	defer func() { unlock() }()
	if err != nil {
		return nil, err
	}
	if err := m.finishSwaps(locked, opt.Cluster, machines); err != nil {
		return nil, err
	}
	swaps, err := m.checkedSwaps(locked, opt, runtime, targets, machines)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(swaps, (*swap).lacks) {
		// Without the lock: an image may have to be built, and others can work meanwhile.
		unlock()
		from, err := m.findDonors(ctx, swaps)
		if err != nil {
			return nil, err
		}
		defer from.close()
		if locked, unlock, err = m.Lock(ctx, cluster.SwapWork, opt.Cluster, machines); err != nil {
			return nil, err
		}
		if swaps, err = m.checkedSwaps(locked, opt, runtime, targets, machines); err != nil {
			return nil, err
		}
		if err := m.bringRuntime(locked, swaps, from, time.Duration(len(swaps))*opt.Timeout); err != nil {
			return nil, err
		}
	}
	var done []Swapped
	for _, s := range swaps {
		began := time.Now()
		result := Swapped{Node: s.Machine.Name, From: s.from.String(), To: s.to.String(), Swapped: !s.from.same(s.to)}
		if !result.Swapped {
			m.Reporter.Note("%s has %s already", s.Machine.Name, s.to)
			if err := s.release(locked); err != nil {
				return done, err
			}
		} else if err := s.run(locked); err != nil {
			return done, err
		}
		result.Seconds = time.Since(began).Seconds()
		done = append(done, result)
	}
	return done, nil
}

// checkedSwaps prepares the swaps, and finds reasons against any of them before the first node is
// touched. The caller holds the lock: another swap may just have changed the nodes.
func (m *Manager) checkedSwaps(ctx context.Context, opt SwapOptions, runtime cri.Runtime, targets, machines []provider.Node) ([]*swap, error) {
	swaps, err := m.swaps(ctx, opt, runtime, targets, machines)
	for _, s := range swaps {
		if err == nil {
			err = s.refuseInTime(ctx)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w; nothing was changed", err)
	}
	return swaps, nil
}

// wanted is the container runtime that is asked for, if that and the OCI runtime exist.
func (o SwapOptions) wanted() (cri.Runtime, error) {
	runtime, err := cri.Get(o.Runtime)
	if err != nil {
		return cri.Runtime{}, &cluster.InputError{Err: err}
	}
	if _, err := cri.GetOCI(o.OCIRuntime); err != nil {
		return cri.Runtime{}, &cluster.InputError{Err: err}
	}
	return runtime, nil
}

// swaps prepares the swap of every node that is asked for, of the cluster's machines.
func (m *Manager) swaps(ctx context.Context, opt SwapOptions, runtime cri.Runtime, targets, machines []provider.Node) ([]*swap, error) {
	client, other, err := m.ClientsOf(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	var swaps []*swap
	for _, n := range targets {
		if slices.ContainsFunc(swaps, func(s *swap) bool { return s.Machine.ID == n.ID }) {
			continue // it is named twice
		}
		nodes := slices.DeleteFunc(slices.Clone(machines), cluster.IsLoadBalancer)
		s := &swap{Node: &drain.Node{Manager: m.Manager, Machine: n, Cluster: nodes, Client: client, Force: opt.Force, Work: cluster.SwapWork.Name}, opt: opt, dynamic: other}
		if err := s.choose(ctx, runtime); err != nil {
			return nil, err
		}
		swaps = append(swaps, s)
	}
	return swaps, nil
}

// choose settles what the node has and what it is to get.
func (s *swap) choose(ctx context.Context, runtime cri.Runtime) error {
	nodeConf, err := s.NodeConf(ctx, s.Machine)
	if err != nil {
		return err
	}
	s.cni = nodeConf.CNI
	s.from.oci, s.to = nodeConf.OCIRuntime, choice{runtime, nodeConf.OCIRuntime}
	if s.from.runtime, err = cri.Get(nodeConf.Runtime); err != nil {
		return err
	}
	if s.image, err = images.ManifestOf(provider.Image{Labels: s.Machine.Labels}); err != nil {
		return &cluster.InputError{Err: fmt.Errorf("image %q: %w", s.Machine.Image, err)}
	}
	if s.holds, err = bring.New(s.Manager).Manifest(ctx, s.Machine); err != nil {
		return err
	}
	s.ByHand = "if a swap was cut short: " + s.byHand()
	s.classes = images.OCIOf(s.holds)
	if s.opt.OCIRuntime != "" {
		s.to.oci = s.opt.OCIRuntime
	}
	return nil
}

// run does the plan, or takes back what was done of it.
func (s *swap) run(ctx context.Context) (err error) {
	whole := s.Reporter.Step(s.Machine.Name+" to "+s.to.String(), 0)
	defer func() { whole.End(err) }()
	ctx, cancel := context.WithTimeoutCause(ctx, s.opt.Timeout, cluster.LateChange(s.opt.Timeout))
	defer cancel()
	back := steps.Back{
		Title: "the way back to " + s.from.String(), Time: swapBackTime,
		Untouched: "the node is as it was", Undone: fmt.Sprintf("the node has %s as before", s.from),
	}
	if err = steps.Run(ctx, s, whole, back, swapPlan()); err == nil {
		return nil
	}
	if _, stuck := errors.AsType[*steps.UndoError](err); stuck {
		err = failure.With(err, failure.Hint("%s", s.byHand()))
	}
	return fmt.Errorf("node %s: %w", s.Machine.Name, err)
}

// swapBackTime bounds the way back.
const swapBackTime = 5 * time.Minute

// restoreCommand makes a node again what its record says.
var restoreCommand = []string{"kluster-node", "runtime", "restore"}

// byHand says how to bring the node back.
func (s *swap) byHand() string {
	return fmt.Sprintf("to bring the node back to %s: kluster exec %s -- %s; then: kluster kubectl -- uncordon %s",
		s.from, s.Machine.Name, strings.Join(restoreCommand, " "), s.Machine.Name)
}
