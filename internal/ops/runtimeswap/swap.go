package runtimeswap

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/clusterimages"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Options configures Run.
type Options struct {
	Cluster string
	// Nodes names the nodes to swap. If empty, all nodes are swapped.
	Nodes []string
	// Runtime and OCIRuntime are the target runtimes, such as "containerd@1.7". A name alone means
	// the default version. If OCIRuntime is empty, each node keeps its current one.
	Runtime, OCIRuntime string
	// Force allows evicting pods that have no controller, and losing etcd's quorum.
	Force bool
	// Check is the user's test, a shell command that runs before and after the swap.
	Check string
	// DryRun only runs the checks and finds the risks.
	DryRun bool
	// Watch is how long pods must keep working afterwards, if not the default.
	Watch time.Duration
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
	// Risks lists what is known to break among the node's workloads, and Limits the new runtime's limitations.
	Risks  []Risk   `json:"risks,omitempty"`
	Limits []string `json:"limits,omitempty"`
	// Images has the outcome for each image of the workloads.
	Images []ImageCheck `json:"images,omitempty"`
	// LostImages names the images that could not be copied to the new runtime.
	LostImages []string `json:"lostImages,omitempty"`
	// LostSettings lists the user's settings that stop applying, and LostDefaults what containers no longer get.
	LostSettings   []LostSetting  `json:"lostSettings,omitempty"`
	LostDefaults   []string       `json:"lostDefaults,omitempty"`
	LostRegistries []LostRegistry `json:"lostRegistries,omitempty"`
	// UnusedSettings lists the user's settings that kluster overrides, or that the new version ignores.
	UnusedSettings []agentapi.UnusedSetting `json:"unusedSettings,omitempty"`
	// Notes says how the node differs from one with the new runtime's usual packages.
	Notes []string `json:"notes,omitempty"`
	// Deprecations lists the warnings of the node's containerd before the swap.
	Deprecations []Deprecation `json:"deprecations,omitempty"`
	// Outcome covers the whole command, so it is the same for all nodes.
	outcome.Outcome
}

// swap is the state of swapping one node's runtime.
type swap struct {
	node      cluster.Node
	drain     *drain.Drain
	opt       Options
	target    target
	replaced  []string          // the products whose binaries change
	binaries  *nodeimages.Parts // their new binaries
	from      cri.Choice
	to        cri.Choice
	image     nodespec.Manifest  // the contents of the node's image
	installed nodespec.Manifest  // the node's current contents
	classes   []string           // the installed OCI runtimes
	pause     string             // the sandbox image
	started   time.Time          // when the kubelet was last started
	before    change.SwapDetails // the node before the swap

	// startsPods is true if the old runtime has started a test pod.
	startsPods bool
	// These hold the keys of pulls: those that worked with the old runtime, and those that an earlier swap has lost.
	pulledBefore, lostBefore []string
	// oldResults holds what the old runtime has answered.
	oldResults pullResults

	entry *change.NodeChange // in the record of the change

	risks          []Risk
	deprecations   []Deprecation
	imageChecks    []ImageCheck
	lostImages     []string
	lostSettings   []LostSetting
	lostRegistries []LostRegistry
	unusedSettings []agentapi.UnusedSetting

	// All nodes of one command share these.
	cluster *change.Change
	images  *clusterimages.Images
}

// turn returns the steps that switch one node's container runtime. The "record" step makes the
// switch permanent; a node that restarts before then returns to its old runtime.
func (s *swap) turn() change.Turn[*swap] {
	name := s.node.Name
	if !s.isDue() {
		return change.Turn[*swap]{Drain: s.drain, Skip: name + " already uses " + s.to.String()}
	}

	s.entry = &change.NodeChange{From: change.SoftwareOf(s.from), To: change.SoftwareOf(s.to)}
	return change.Turn[*swap]{
		Drain: s.drain, Change: s.entry, State: s, Title: "Switching " + name + " to " + s.to.String(),
		Steps: []steps.Step[*swap]{
			// Stop the kubelet first, or it would restart the containers that the next step stops.
			{Name: "kubelet stop", Run: steps.Quiet((*swap).stopKubelet), Undo: (*swap).restore},
			{Name: "inventory", Run: steps.Quiet((*swap).noteNode)},
			// This also stops the static and DaemonSet pods that remain after the drain.
			{Name: "runtime stop", Title: "Stopping the old runtime", Run: steps.Quiet((*swap).stopRuntime)},
			{Name: "binaries", When: (*swap).changesVersions, Run: steps.Quiet((*swap).switchVersions)},
			{Name: "configuration", Run: steps.Quiet((*swap).configure)},
			{Name: "runtime start", Title: "Starting the new runtime", Run: steps.Quiet((*swap).startRuntime)},
			{Name: "images", Title: "Copying images", Run: (*swap).copyImages},
			{Name: "test pod", Title: "Starting a test pod", When: (*swap).startedPodBefore, Run: steps.Quiet((*swap).verify)},
			{Name: "kubelet start", Run: steps.Quiet((*swap).startKubelet)},
			{Name: "OCI runtime", Run: steps.Quiet((*swap).readOCI)},
			{Name: "readiness", Title: "Waiting for the node", Run: (*swap).waitNew},
		},
		Commit: []steps.Step[*swap]{
			{Name: "labels", Run: steps.Quiet((*swap).label)}, // RuntimeClasses select nodes by them
			{Name: "record", Run: steps.Quiet((*swap).record), Undo: (*swap).undoRecord, NoReturn: true},
			{Name: "versions", When: (*swap).changesVersions, Run: steps.Quiet((*swap).keepVersions)},
			{Name: "checkpoints", Run: steps.Quiet((*swap).updateCheckpoints)},
		},
		Back: steps.Back{
			Title: "Rolling back to " + s.from.String(), Time: rollbackTimeout,
			Untouched: "the node was not changed", Undone: "the node was rolled back to " + s.from.String(),
		},
	}
}

// Run swaps the container runtime of nodes, one at a time, and waits for the workloads. A broken
// workload is in the outcome, and is not an error.
//
// If a swap fails, that node is rolled back and the remaining nodes are left unchanged. Run returns
// the results of the finished nodes even on error. So does a dry run of a swap that would be refused.
func Run(ctx context.Context, env *cluster.Env, opt Options) ([]Swapped, outcome.Outcome, error) {
	to, err := opt.target()
	if err != nil {
		return nil, outcome.Outcome{}, &cluster.InputError{Err: err}
	}
	r := &run{env: env, opt: opt, target: to}
	how := change.Options{
		Kind: changespec.Swap, Cluster: opt.Cluster, Force: opt.Force, Timeout: opt.Timeout,
		Watch: opt.Watch, Check: opt.Check, Prepare: r.prepare, Amend: r.amend,
	}
	if opt.DryRun {
		planned, err := dryRun(ctx, env, how, opt, to)
		return planned, outcome.Outcome{}, err
	}

	o, err := change.Run(ctx, env, how, r.swapAll)
	r.donors.close()
	if o.Verdict != nil {
		err = wait.CauseOr(ctx, err)
	}
	return r.results(o), o, err
}

// run is the state of one command.
type run struct {
	env     *cluster.Env
	opt     Options
	target  target
	swaps   []*swap
	donors  donors
	survey  *survey
	pulls   map[string]*pull
	before  measurements
	metrics podMetrics // before the swap
	// recovered lists the nodes that an interrupted run has swapped.
	recovered []*change.NodeChange
	// took has an entry for each node that is finished.
	took []time.Duration
}

func (r *run) results(o outcome.Outcome) []Swapped {
	var results []Swapped
	for i, duration := range r.took {
		result := r.swaps[i].result()
		result.Swapped = r.swaps[i].isDue()
		result.Seconds = duration.Seconds()
		result.Outcome = o

		earlier, isRecovered := xslices.Find(r.recovered, r.swaps[i].isDoneBy)
		if isRecovered {
			result.Swapped = true
			result.From = earlier.From.Choice().String()
		}
		results = append(results, result)
	}
	return results
}

// isDoneBy reports whether an interrupted run has done this swap.
func (s *swap) isDoneBy(earlier *change.NodeChange) bool {
	return !s.isDue() && earlier.Name == s.node.Name
}

// prepare finds or builds the software that the nodes lack, unless the swap would be refused.
func (r *run) prepare(ctx context.Context, c *change.Change) error {
	swaps, err := planSwaps(ctx, c, r.opt, r.target)
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(swaps, (*swap).needsDonor) {
		return nil
	}

	if err := checkSwaps(ctx, swaps); err != nil {
		return err
	}
	r.donors, err = findDonors(ctx, c.Env, swaps)
	return err
}

func (r *run) swapAll(ctx context.Context, c *change.Change) (err error) {
	if r.swaps, err = planSwaps(ctx, c, r.opt, r.target); err != nil {
		return err
	}
	if err := checkSwaps(ctx, r.swaps); err != nil {
		return err
	}
	if err := checkConfigs(ctx, r.swaps); err != nil {
		return err
	}

	due := xslices.Map(xslices.Filter(r.swaps, (*swap).isDue), func(s *swap) string { return s.node.Name })
	if err := c.Begin(ctx, due...); err != nil {
		return err
	}
	r.recovered = xslices.Filter(c.Recovered(), func(n *change.NodeChange) bool { return n.Command == c.Kind.Name })

	if err := installRuntime(ctx, c.Env, r.swaps, r.donors, time.Duration(len(r.swaps))*c.Timeout); err != nil {
		return err
	}
	if err := r.inspect(ctx, c); err != nil {
		return fmt.Errorf("%w; running workloads were not affected", err)
	}

	r.took, err = change.Roll(ctx, c, xslices.Map(r.swaps, (*swap).turn))
	r.countOtherNodes(ctx, c)
	return err
}

// countOtherNodes makes pods count as tested on the nodes that had the new runtime before the command.
func (r *run) countOtherNodes(ctx context.Context, c *change.Change) {
	for _, n := range c.Nodes() {
		if slices.ContainsFunc(r.swaps, func(s *swap) bool { return s.node.ID == n.ID }) {
			continue
		}
		other := &swap{cluster: c, node: n, opt: r.opt, target: r.target}
		if other.choose(ctx) == nil && !other.isDue() {
			c.Workloads.Changed(n.Name)
		}
	}
}

func (s *swap) result() Swapped {
	result := Swapped{
		Node: s.node.Name, From: s.from.String(), To: s.to.String(), Risks: s.risks, Images: s.imageChecks,
		LostImages: s.lostImages, LostSettings: s.lostSettings, LostRegistries: s.lostRegistries,
		Deprecations: s.deprecations, UnusedSettings: s.unusedSettings, Notes: s.packagingNotes(),
	}
	if s.isDue() {
		result.LostDefaults = lostDefaults(s.from, s.to)
	}
	if s.changesRuntime() || s.changesVersions() {
		result.Limits = s.to.Features().Limitations
	}
	return result
}

// packagingNotes says nothing if the user has chosen the OCI runtime.
func (s *swap) packagingNotes() []string {
	packaged, kept := s.to.PackagedOCI, s.to.OCI.Name
	if !s.changesRuntime() || s.opt.OCIRuntime != "" || packaged == "" || packaged == kept {
		return nil
	}
	const text = "the packages of %s default to %s, but this swap keeps %s; to test %[2]s, add --oci-runtime %[2]s"
	return []string{fmt.Sprintf(text, s.to.Name, packaged, kept)}
}

func planSwaps(ctx context.Context, c *change.Change, opt Options, to target) ([]*swap, error) {
	targets, err := load.Targets(c.Cluster, opt.Nodes)
	if err != nil {
		return nil, err
	}
	if err := c.Connect(ctx); err != nil {
		return nil, err
	}

	var swaps []*swap
	for _, n := range targets {
		s := &swap{cluster: c, node: n, drain: c.Drain(n), opt: opt, target: to}
		s.drain.Force = opt.Force || opt.DryRun // a dry run lists those pods among the risks
		s.drain.StopsContainers = true
		if err := s.choose(ctx); err != nil {
			return nil, fmt.Errorf("%w; nothing was changed", err)
		}
		swaps = append(swaps, s)
	}
	return swaps, nil
}

// checkSwaps checks all swaps before any node is changed.
func checkSwaps(ctx context.Context, swaps []*swap) error {
	for _, s := range swaps {
		if err := s.preflight(ctx); err != nil {
			return fmt.Errorf("%w; nothing was changed", err)
		}
	}
	return nil
}

const rollbackTimeout = 5 * time.Minute
