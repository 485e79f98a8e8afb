// Package runtimeswap replaces the container runtime of running nodes, one node at a time.
package runtimeswap

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"k8s.io/client-go/dynamic"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodeparts"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/load"
	"github.com/kluster-project/kluster/internal/load/clusterimages"
	"github.com/kluster-project/kluster/internal/workload"
	"github.com/kluster-project/kluster/provider"
)

// Options configures Run.
type Options struct {
	Cluster string
	// Nodes names the nodes to swap. If empty, all nodes are swapped.
	Nodes []string
	// Runtime and OCIRuntime are the target runtimes. If OCIRuntime is empty, each node keeps its
	// current one.
	Runtime, OCIRuntime string
	// Force allows evicting pods that have no controller.
	Force bool
	// DryRun only runs the checks and finds the risks.
	DryRun bool
	// Timeout is the time limit for each node, and for the workloads at the end.
	Timeout time.Duration
}

// Swapped is the result for one node.
type Swapped struct {
	Node    string  `json:"node"`
	From    string  `json:"from"` // such as "containerd with runc"
	To      string  `json:"to"`
	Swapped bool    `json:"swapped"` // false if the node already used the target runtimes
	Seconds float64 `json:"seconds"`
	// Risks lists what is known to break among the node's pods, and Limits the new runtime's limitations.
	Risks  []Risk   `json:"risks,omitempty"`
	Limits []string `json:"limits,omitempty"`
	// LostImages names the images that could not be copied to the new runtime.
	LostImages []string `json:"lostImages,omitempty"`
	// Verdict covers the whole command, so it is the same for all nodes.
	Verdict *workload.Verdict `json:"verdict,omitempty"`
}

// choice is a combination of container runtime and OCI runtime.
type choice struct {
	runtime cri.Runtime
	oci     string // as in the node's configuration, where "" means the default
}

func (c choice) String() string { return c.runtime.Name + " with " + ociName(c.oci) }

// ociName returns the name of an OCI runtime, resolving "" to the default.
func ociName(name string) string {
	oci, err := cri.GetOCI(name)
	if err != nil {
		return name
	}
	return oci.Name
}

func (c choice) same(other choice) bool { return c.String() == other.String() }

// swap is the state of swapping one node's runtime.
type swap struct {
	node       *drain.Node
	opt        Options
	from       choice
	to         choice
	image      nodespec.Manifest // the contents of the node's image
	holds      nodespec.Manifest // the node's current contents
	classes    []string          // the installed OCI runtimes
	dynamic    dynamic.Interface
	pause      string             // the sandbox image
	started    time.Time          // when the kubelet was last started
	config     agentapi.Checksums // before the swap
	imageIDs   map[string]string  // likewise
	risks      []Risk
	lostImages []string

	// All nodes of one command share these.
	images    *clusterimages.Images
	workloads *workload.Check
}

// swapPlan returns the steps that switch one node's container runtime. The "record" step makes the
// switch permanent; a node that restarts before then returns to its old runtime.
func swapPlan() []steps.Step[*swap] {
	return []steps.Step[*swap]{
		{Name: "check", Title: "Running preflight checks", Run: (*swap).check},
		{Name: "cordon", Run: steps.Quiet((*swap).cordon), Undo: (*swap).uncordon},
		{Name: "drain", Title: "Draining the node", Run: (*swap).drain},
		// Stop the kubelet first, or it would restart the containers that the next step stops.
		{Name: "kubelet stop", Run: steps.Quiet((*swap).stopKubelet), Undo: (*swap).restore},
		{Name: "inventory", Run: steps.Quiet((*swap).noteNode)},
		// This also stops the static and DaemonSet pods that remain after the drain.
		{Name: "runtime stop", Title: "Stopping the old runtime", Run: steps.Quiet((*swap).stopRuntime)},
		{Name: "configuration", Run: steps.Quiet((*swap).configure)},
		{Name: "runtime start", Title: "Starting the new runtime", Run: steps.Quiet((*swap).startRuntime)},
		{Name: "images", Title: "Copying images", Run: (*swap).copyImages},
		{Name: "kubelet start", Run: steps.Quiet((*swap).startKubelet)},
		{Name: "readiness", Title: "Waiting for the node", Run: (*swap).waitNew},
		// RuntimeClasses select nodes by these labels.
		{Name: "labels", Run: steps.Quiet((*swap).label), Undo: (*swap).undoLabel},
		{Name: "record", Run: steps.Quiet((*swap).record), Undo: (*swap).undoRecord, NoReturn: true},
		{Name: "checkpoints", Run: steps.Quiet((*swap).updateCheckpoints)},
		{Name: "uncordon", Run: steps.Quiet((*swap).release)},
	}
}

// Run swaps the container runtime of nodes, one at a time, and waits for the workloads. A broken
// workload is in the verdict, and is not an error.
//
// If a swap fails, that node is rolled
// back and the remaining nodes are left unchanged. Run returns the results of the finished nodes
// even on error. It fails without changes if another operation holds the cluster lock.
func Run(ctx context.Context, env *cluster.Env, opt Options) ([]Swapped, error) {
	runtime, err := opt.validate()
	if err != nil {
		return nil, err
	}
	targets, err := load.Targets(ctx, env, opt.Cluster, opt.Nodes)
	if err != nil {
		return nil, err
	}
	machines, err := cluster.Existing(ctx, env.Provider, opt.Cluster)
	if err != nil {
		return nil, err
	}
	if opt.DryRun {
		swaps, err := checkedSwaps(ctx, env, opt, runtime, targets, machines)
		if err != nil {
			return nil, err
		}
		return dryRun(ctx, swaps)
	}
	locked, unlock, err := clusterlock.Acquire(ctx, env, clusterlock.SwapWork, opt.Cluster, machines)
	defer func() { unlock() }()
	if err != nil {
		return nil, err
	}
	if err := Recover(locked, env, opt.Cluster, machines); err != nil {
		return nil, err
	}
	swaps, err := checkedSwaps(locked, env, opt, runtime, targets, machines)
	if err != nil {
		return nil, err
	}
	if slices.ContainsFunc(swaps, (*swap).needsInstall) {
		// Release the lock, so that an image build does not block other commands.
		unlock()
		from, err := findDonors(ctx, env, swaps)
		if err != nil {
			return nil, err
		}
		defer from.close()
		if locked, unlock, err = clusterlock.Acquire(ctx, env, clusterlock.SwapWork, opt.Cluster, machines); err != nil {
			return nil, err
		}
		if swaps, err = checkedSwaps(locked, env, opt, runtime, targets, machines); err != nil {
			return nil, err
		}
		if err := installRuntime(locked, env, swaps, from, time.Duration(len(swaps))*opt.Timeout); err != nil {
			return nil, err
		}
	}
	if !slices.ContainsFunc(swaps, (*swap).isDue) {
		return swapEach(locked, swaps)
	}
	return swapAndCheck(locked, env, opt, swaps)
}

func (s *swap) isDue() bool { return !s.from.same(s.to) }

func (s *swap) result() Swapped {
	result := Swapped{Node: s.node.Machine.Name, From: s.from.String(), To: s.to.String(), Risks: s.risks, LostImages: s.lostImages}
	if s.changesRuntime() {
		result.Limits = s.to.runtime.Limits
	}
	return result
}

func swapEach(ctx context.Context, swaps []*swap) ([]Swapped, error) {
	var done []Swapped
	for _, s := range swaps {
		began := time.Now()
		run := s.run
		if !s.isDue() {
			s.node.Reporter.Note("%s already uses %s", s.node.Machine.Name, s.to)
			run = s.release
		}
		if err := run(ctx); err != nil {
			return done, err
		}
		result := s.result()
		result.Swapped, result.Seconds = s.isDue(), time.Since(began).Seconds()
		done = append(done, result)
	}
	return done, nil
}

// checkedSwaps plans and checks all swaps before any node is changed. The caller must hold the
// lock, since another swap could change the nodes.
func checkedSwaps(ctx context.Context, env *cluster.Env, opt Options, runtime cri.Runtime, targets, machines []provider.Node) ([]*swap, error) {
	swaps, err := planSwaps(ctx, env, opt, runtime, targets, machines)
	for _, s := range swaps {
		if err == nil {
			err = s.preflightWithTimeout(ctx)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%w; nothing was changed", err)
	}
	return swaps, nil
}

// validate checks that both runtimes are known, and returns the container runtime.
func (o Options) validate() (cri.Runtime, error) {
	runtime, err := cri.Get(o.Runtime)
	if err != nil {
		return cri.Runtime{}, &cluster.InputError{Err: err}
	}
	if _, err := cri.GetOCI(o.OCIRuntime); err != nil {
		return cri.Runtime{}, &cluster.InputError{Err: err}
	}
	return runtime, nil
}

func planSwaps(ctx context.Context, env *cluster.Env, opt Options, runtime cri.Runtime, targets, machines []provider.Node) ([]*swap, error) {
	client, other, err := apiaccess.Clients(ctx, env, opt.Cluster)
	if err != nil {
		return nil, err
	}
	var swaps []*swap
	for _, n := range targets {
		if slices.ContainsFunc(swaps, func(s *swap) bool { return s.node.Machine.ID == n.ID }) {
			continue // listed twice
		}
		nodes := slices.DeleteFunc(slices.Clone(machines), cluster.IsLoadBalancer)
		s := &swap{node: &drain.Node{Env: env, Machine: n, Cluster: nodes, Client: client, Force: opt.Force || opt.DryRun, Work: clusterlock.SwapWork.Name}, opt: opt, dynamic: other}
		if err := s.choose(ctx, runtime); err != nil {
			return nil, err
		}
		swaps = append(swaps, s)
	}
	return swaps, nil
}

// choose determines the node's current and target runtimes.
func (s *swap) choose(ctx context.Context, runtime cri.Runtime) error {
	nodeConf, err := cluster.NodeConf(ctx, s.node.Provider, s.node.Machine)
	if err != nil {
		return err
	}
	s.pause = nodeConf.PauseImage
	s.from.oci, s.to = nodeConf.OCIRuntime, choice{runtime, cmp.Or(s.opt.OCIRuntime, nodeConf.OCIRuntime)}
	if s.from.runtime, err = cri.Get(nodeConf.Runtime); err != nil {
		return err
	}
	if s.image, err = nodeimages.ManifestOf(provider.Image{Labels: s.node.Machine.Labels}); err != nil {
		return &cluster.InputError{Err: fmt.Errorf("image %q: %w", s.node.Machine.Image, err)}
	}
	if s.holds, err = nodeparts.Manifest(ctx, s.node.Env, s.node.Machine); err != nil {
		return err
	}
	s.node.NotReadyHint = "if a swap was interrupted, " + s.recoveryHint()
	s.classes = nodeimages.OCIOf(s.holds)
	return nil
}

// run swaps the node's runtime, and rolls back on failure.
func (s *swap) run(ctx context.Context) (err error) {
	whole := s.node.Reporter.Step("Switching "+s.node.Machine.Name+" to "+s.to.String(), 0)
	defer func() { whole.End(err) }()
	ctx, cancel := context.WithTimeoutCause(ctx, s.opt.Timeout, cluster.ChangeTimeoutError(s.opt.Timeout))
	defer cancel()
	back := steps.Back{
		Title: "Rolling back to " + s.from.String(), Time: rollbackTimeout,
		Untouched: "the node was not changed", Undone: fmt.Sprintf("the node was rolled back to %s", s.from),
	}
	if err = steps.Run(ctx, s, whole, back, swapPlan()); err == nil {
		return nil
	}
	if _, stuck := errors.AsType[*steps.UndoError](err); stuck {
		err = failure.With(err, failure.Hint("%s", s.recoveryHint()))
	}
	return fmt.Errorf("node %s: %w", s.node.Machine.Name, err)
}

const rollbackTimeout = 5 * time.Minute

// restoreCommand switches a node back to the runtime recorded in its configuration.
var restoreCommand = []string{"kluster-node", "runtime", "restore"}

// recoveryHint returns the commands that restore the node manually.
func (s *swap) recoveryHint() string {
	return fmt.Sprintf("switch the node back to %s by running: kluster exec %s -- %s; then: kluster kubectl -- uncordon %s",
		s.from, s.node.Machine.Name, strings.Join(restoreCommand, " "), s.node.Machine.Name)
}
