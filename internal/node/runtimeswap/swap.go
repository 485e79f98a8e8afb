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

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/change"
	"github.com/kluster-project/kluster/internal/change/changespec"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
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
	// Force allows evicting pods that have no controller, and losing etcd's quorum.
	Force bool
	// Check is the user's test, a shell command that runs before and after the swap.
	Check string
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
	image      nodespec.Manifest  // the contents of the node's image
	holds      nodespec.Manifest  // the node's current contents
	classes    []string           // the installed OCI runtimes
	pause      string             // the sandbox image
	started    time.Time          // when the kubelet was last started
	config     agentapi.Checksums // before the swap
	imageIDs   map[string]string  // likewise
	risks      []Risk
	lostImages []string

	// All nodes of one command share these.
	cluster *change.Cluster
	images  *clusterimages.Images
}

// turn returns the steps that switch one node's container runtime. The "record" step makes the
// switch permanent; a node that restarts before then returns to its old runtime.
func (s *swap) turn() change.Turn[*swap] {
	name := s.node.Machine.Name
	if !s.isDue() {
		return change.Turn[*swap]{Node: s.node, Skip: name + " already uses " + s.to.String()}
	}
	return change.Turn[*swap]{
		Node: s.node, State: s, Title: "Switching " + name + " to " + s.to.String(),
		Steps: []steps.Step[*swap]{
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
		},
		Commit: []steps.Step[*swap]{
			{Name: "labels", Run: steps.Quiet((*swap).label)}, // RuntimeClasses select nodes by them
			{Name: "record", Run: steps.Quiet((*swap).record), Undo: (*swap).undoRecord, NoReturn: true},
			{Name: "checkpoints", Run: steps.Quiet((*swap).updateCheckpoints)},
		},
		Back: steps.Back{
			Title: "Rolling back to " + s.from.String(), Time: rollbackTimeout,
			Untouched: "the node was not changed", Undone: "the node was rolled back to " + s.from.String(),
		},
		StuckHint: fmt.Sprintf("switch the node back to %s by running: kluster exec %s -- %s; then: kluster kubectl -- uncordon %[2]s",
			s.from, name, strings.Join(change.RestoreCommand, " ")),
	}
}

// Run swaps the container runtime of nodes, one at a time, and waits for the workloads. A broken
// workload is in the verdict, and is not an error.
//
// If a swap fails, that node is rolled back and the remaining nodes are left unchanged. Run returns
// the results of the finished nodes even on error.
func Run(ctx context.Context, env *cluster.Env, opt Options) ([]Swapped, *workload.Verdict, error) {
	if err := opt.validate(); err != nil {
		return nil, nil, err
	}
	how := change.Options{Kind: changespec.Swap, Cluster: opt.Cluster, Force: opt.Force, Timeout: opt.Timeout, Check: opt.Check}
	if opt.DryRun {
		planned, err := planOnly(ctx, env, how, opt)
		return planned, nil, err
	}

	r := &run{opt: opt}
	verdict, err := change.Run(ctx, env, how, r.swapAll)
	if errors.Is(err, errNeedsDonors) { // the lock is released, so that an image build does not block other commands
		if r.donors, err = findDonors(ctx, env, r.swaps); err != nil {
			return nil, nil, err
		}
		defer r.donors.close()
		verdict, err = change.Run(ctx, env, how, r.swapAll)
	}

	if verdict != nil && len(verdict.Broken) > 0 {
		r.explain(ctx, env, verdict)
		err = wait.CauseOr(ctx, err)
	}
	for i := range r.done {
		r.done[i].Verdict = verdict
	}
	return r.done, verdict, err
}

func planOnly(ctx context.Context, env *cluster.Env, how change.Options, opt Options) ([]Swapped, error) {
	c, err := change.Open(ctx, env, how)
	if err != nil {
		return nil, err
	}
	swaps, err := checkedSwaps(ctx, c, opt)
	if err != nil {
		return nil, err
	}
	for _, s := range xslices.Filter(swaps, (*swap).isDue) {
		s.node.WarnOfEmptyDirs(ctx)
	}
	return dryRun(ctx, swaps)
}

// run is the state of one command.
type run struct {
	opt    Options
	swaps  []*swap
	donors donors
	before measurements
	done   []Swapped
}

var errNeedsDonors = errors.New("nodes lack the new runtime")

func (r *run) swapAll(ctx context.Context, c *change.Cluster) (err error) {
	if r.swaps, err = checkedSwaps(ctx, c, r.opt); err != nil {
		return err
	}
	if r.donors == nil && slices.ContainsFunc(r.swaps, (*swap).needsInstall) {
		return errNeedsDonors
	}

	if err := c.Begin(ctx); err != nil {
		return err
	}
	if err := installRuntime(ctx, c.Env, r.swaps, r.donors, time.Duration(len(r.swaps))*c.Timeout); err != nil {
		return err
	}
	if err := r.inspect(ctx, c); err != nil {
		return fmt.Errorf("%w; running workloads were not affected", err)
	}

	took, err := change.Roll(ctx, c, xslices.Map(r.swaps, (*swap).turn))
	for i, duration := range took {
		result := r.swaps[i].result()
		result.Swapped, result.Seconds = r.swaps[i].isDue(), duration.Seconds()
		r.done = append(r.done, result)
	}
	return err
}

func (s *swap) isDue() bool { return !s.from.same(s.to) }

func (s *swap) result() Swapped {
	result := Swapped{Node: s.node.Machine.Name, From: s.from.String(), To: s.to.String(), Risks: s.risks, LostImages: s.lostImages}
	if s.changesRuntime() {
		result.Limits = s.to.runtime.Limits
	}
	return result
}

// checkedSwaps plans and checks all swaps before any node is changed.
func checkedSwaps(ctx context.Context, c *change.Cluster, opt Options) ([]*swap, error) {
	targets, err := load.Targets(ctx, c.Env, opt.Cluster, opt.Nodes)
	if err != nil {
		return nil, err
	}
	if err := c.Connect(ctx); err != nil {
		return nil, err
	}

	var swaps []*swap
	for _, n := range targets {
		s := &swap{cluster: c, node: c.Node(n), opt: opt}
		s.node.Force = opt.Force || opt.DryRun // a dry run lists those pods among the risks
		s.node.StopsContainers = true
		if err := steps.InOrder(ctx, s.choose, s.preflight); err != nil {
			return nil, fmt.Errorf("%w; nothing was changed", err)
		}
		swaps = append(swaps, s)
	}
	return swaps, nil
}

// validate checks that both runtimes are known.
func (o Options) validate() error {
	if _, err := cri.Get(o.Runtime); err != nil {
		return &cluster.InputError{Err: err}
	}
	if _, err := cri.GetOCI(o.OCIRuntime); err != nil {
		return &cluster.InputError{Err: err}
	}
	return nil
}

// choose determines the node's current and target runtimes.
func (s *swap) choose(ctx context.Context) error {
	nodeConf, err := cluster.NodeConf(ctx, s.node.Provider, s.node.Machine)
	if err != nil {
		return err
	}
	s.pause = nodeConf.PauseImage
	s.from.oci, s.to.oci = nodeConf.OCIRuntime, cmp.Or(s.opt.OCIRuntime, nodeConf.OCIRuntime)
	if s.to.runtime, err = cri.Get(s.opt.Runtime); err != nil {
		return err
	}
	if s.from.runtime, err = cri.Get(nodeConf.Runtime); err != nil {
		return err
	}
	if s.image, err = nodeimages.ManifestOf(provider.Image{Labels: s.node.Machine.Labels}); err != nil {
		return &cluster.InputError{Err: fmt.Errorf("image %q: %w", s.node.Machine.Image, err)}
	}
	if s.holds, err = nodeparts.Manifest(ctx, s.node.Env, s.node.Machine); err != nil {
		return err
	}
	s.classes = nodeimages.OCIOf(s.holds)
	return nil
}

const rollbackTimeout = 5 * time.Minute
