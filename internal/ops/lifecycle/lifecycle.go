// Package lifecycle stops, starts, restarts and pauses clusters and their nodes.
//
// Running nodes have the restart policy "always". unless-stopped is not enough: after Docker is killed
// without live-restore, it stops its containers at the next start and treats them as stopped by the user
// (moby#53415 at https://github.com/moby/moby/pull/53415).
//
// "kluster stop" sets unless-stopped until the next "kluster start". kluster preserves a policy that you set
// with "docker update --restart".
//
// Clocks keep running during a pause. So that no Lease or heartbeat expires, "pause" first freezes the pods
// and renews them all. A leader that compares its Lease with the wall clock, unlike client-go, can still lose
// it. "resume" waits for the leaders, and then for the workloads.
package lifecycle

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/outcome"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Verb is a lifecycle action on a whole cluster or on some of its nodes.
type Verb string

// The supported actions.
const (
	Stop    Verb = "stop"
	Start   Verb = "start"
	Restart Verb = "restart" // stop and start through the container engine
	Reboot  Verb = "reboot"  // reboot through the node's systemd; requires Options.Nodes
	Pause   Verb = "pause"
	Resume  Verb = "resume"
)

// Options configures Run.
type Options struct {
	Verb    Verb
	Cluster string
	// Nodes names the nodes to act on. Empty means the whole cluster.
	Nodes []string
	// Force allows an operation that makes etcd lose quorum.
	Force bool
	// Timeout limits the whole operation, including waits. Zero means no limit.
	Timeout time.Duration
}

// Result is the outcome of Run.
type Result struct {
	Cluster string       `json:"cluster"`
	Verb    Verb         `json:"verb"`
	Nodes   []NodeResult `json:"nodes"`
	Seconds float64      `json:"seconds"`
	outcome.Outcome
}

// NodeResult is the outcome for one machine.
type NodeResult struct {
	Node    string `json:"node"`
	Role    string `json:"role"`
	Before  string `json:"before"` // the state before the operation
	State   string `json:"state"`
	Changed bool   `json:"changed"`
	Ready   bool   `json:"ready"` // the operation waited for the node, and it became Ready
	// OutOfService is true if a failed swap or upgrade has left the node half changed.
	OutOfService bool `json:"outOfService,omitempty"`
	// Seconds is the elapsed time, measured from the first step that acted on the node.
	Seconds float64 `json:"seconds"`
}

// Changed reports whether the operation changed any machine.
func (r *Result) Changed() bool {
	return slices.ContainsFunc(r.Nodes, func(n NodeResult) bool { return n.Changed })
}

// operation holds the state of one call to Run.
type operation struct {
	cluster  *change.Change
	env      *cluster.Env
	opt      Options
	network  string     // name of the cluster's network
	machines []*machine // all machines of the cluster
	chosen   []*machine // the machines to act on
	ports    []*machine // the host port forwarders, if acting on the whole cluster
	batch    []*machine // the machines being processed right now
	notDone  error      // fails the command once it has done the rest
}

// machine is a node or load balancer container, with its progress during a call to Run.
type machine struct {
	cluster.Node
	result NodeResult
	began  time.Time
	// since is when Run started or resumed the machine, or zero if it did neither.
	since   time.Time
	resumed bool // unpaused, so its processes did not restart
	// frozenAt is when a pause of the whole cluster froze the node's pods, or zero if that is not known.
	frozenAt time.Time
	// leaving is true if a killed "kluster node add" or "kluster node remove" left this node
	// incomplete. It may never become Ready, so the user is asked to remove it.
	// A failed swap or upgrade also sets it, because that node may never become Ready either.
	leaving bool
	downs   int // number of readiness polls that found the machine stopped
}

const timeoutHint = "check the nodes with kluster get nodes and kluster logs NODE, or increase --timeout"

// Run performs opt.Verb (stop, start, ...) on a cluster or some of its nodes, and is idempotent. It
// waits until started nodes and their pods are Ready, and Services forward to those pods.
// The result reports the state of each machine even on error. Run changes nothing if another
// command holds the cluster lock.
func Run(ctx context.Context, env *cluster.Env, opt Options) (*Result, error) {
	began := time.Now()
	if verbPlans("")[opt.Verb] == nil {
		return nil, &cluster.InputError{Err: fmt.Errorf("unknown verb %q", opt.Verb)}
	}
	if opt.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, opt.Timeout, &steps.TimeoutError{Goal: "done", After: opt.Timeout, Advice: timeoutHint})
		defer cancel()
	}

	var l *operation
	how := change.Options{
		Kind: changespec.Named(string(opt.Verb)), Cluster: opt.Cluster, Force: opt.Force,
		Timeout: cmp.Or(opt.Timeout, workloadsTimeout),
	}
	o, err := change.Run(ctx, env, how, func(ctx context.Context, c *change.Change) (err error) {
		if l, err = newOperation(ctx, c, opt); err != nil {
			return err
		}
		err = steps.InOrder(ctx, l.check, l.endFaults, l.run)
		c.Disturbed = l.result().Changed()
		return err
	})
	if l == nil {
		return nil, err
	}
	result := l.result()
	result.Seconds = time.Since(began).Seconds()
	result.Outcome = o
	return result, cmp.Or(err, l.notDone)
}

func (l *operation) result() *Result {
	result := &Result{Cluster: l.opt.Cluster, Verb: l.opt.Verb, Nodes: []NodeResult{}}
	for _, n := range l.chosen {
		n.result.State = string(n.State)
		n.result.Changed = n.result.Changed || n.result.State != n.result.Before
		result.Nodes = append(result.Nodes, n.result)
	}
	return result
}

// newOperation looks up the machines to act on.
func newOperation(ctx context.Context, c *change.Change, opt Options) (l *operation, err error) {
	l = &operation{cluster: c, env: c.Env, opt: opt, network: cluster.NetworkOf(c.Machines)}
	for _, n := range c.Machines {
		l.machines = append(l.machines, &machine{Node: n, result: NodeResult{
			Node: n.Name, Role: n.Labels[nodespec.LabelRole], Before: string(n.State),
		}})
	}
	if l.chosen, err = l.choose(); err != nil {
		return nil, err
	}
	if len(opt.Nodes) > 0 {
		return l, nil
	}
	ports, err := cluster.PortMachines(ctx, c.Env, opt.Cluster)
	for _, n := range ports {
		l.ports = append(l.ports, &machine{Node: n})
	}
	return l, err
}

// choose returns the named machines without duplicates, or all machines if none are named.
func (l *operation) choose() ([]*machine, error) {
	if len(l.opt.Nodes) == 0 {
		return l.machines, nil
	}
	var chosen []*machine
	for _, name := range l.opt.Nodes {
		i := slices.IndexFunc(l.machines, func(n *machine) bool { return n.Name == name })
		if i < 0 {
			return nil, &cluster.NotFoundError{Kind: "node", Name: name, Known: namesOf(l.machines)}
		}
		if !slices.Contains(chosen, l.machines[i]) {
			chosen = append(chosen, l.machines[i])
		}
	}
	return chosen, nil
}

func namesOf(machines []*machine) []string {
	return xslices.Map(machines, func(n *machine) string { return n.Name })
}

func nodesOf(machines []*machine) []cluster.Node {
	return xslices.Map(machines, func(n *machine) cluster.Node { return n.Node })
}

func (l *operation) check(ctx context.Context) error {
	for _, n := range l.chosen {
		if err := l.checkMachine(n); err != nil {
			return err
		}
	}
	if l.cluster.Kind.Nodes == changespec.Keeps {
		if l.opt.Verb == Start && slices.ContainsFunc(l.chosen, isDown) {
			l.cluster.Survey(ctx)
		}
		return nil
	}

	var leaving []string
	if len(l.opt.Nodes) > 0 { // the whole cluster may lose its quorum
		leaving = namesOf(xslices.Filter(l.chosen, func(n *machine) bool { return n.IsControlPlane() && isUp(n) }))
	}
	if err := l.cluster.Begin(ctx, leaving...); err != nil {
		return fmt.Errorf("%w; nothing was changed", err)
	}
	if len(leaving) > 0 && l.isRolling() && len(xslices.Filter(l.machines, isControlPlaneMachine)) < 3 {
		l.env.Reporter.Note("the API will be unavailable until %s is back", strings.Join(leaving, ", "))
	}
	return nil
}

// isRolling is true if the nodes are processed one at a time.
func (l *operation) isRolling() bool {
	return l.cluster.Kind.Nodes == changespec.Restarts && len(l.opt.Nodes) > 0
}

// checkMachine returns an error if the requested action, such as a reboot, is not possible on n.
func (l *operation) checkMachine(n *machine) error {
	switch {
	case l.opt.Verb == Pause:
		return n.Unpausable()
	case l.cluster.Kind.Nodes != changespec.Keeps && n.Service != "" && len(l.opt.Nodes) > 0:
		return cluster.ServiceError(n.Node)
	case l.opt.Verb == Stop, l.opt.Verb == Restart:
		return n.Unstoppable()
	case l.opt.Verb != Reboot:
		return nil
	case n.IsLoadBalancer():
		return &cluster.InputError{Err: failure.With(fmt.Errorf("cannot reboot %s: the load balancer does not run systemd", n.Name),
			failure.Hint("restart it instead: kluster node restart %s", n.Name))}
	case n.State != provider.StateRunning && n.State != provider.StatePaused:
		return cluster.PreconditionError(fmt.Errorf("cannot reboot %s: the node is %s", n.Name, n.State), "start it instead: kluster node start %s", n.Name)
	}
	return nil
}

// run acts on the selected machines: one by one to restart or reboot named nodes, else all at once.
func (l *operation) run(ctx context.Context) error {
	batches := [][]*machine{slices.Concat(l.chosen, l.ports)}
	if l.isRolling() {
		batches = slices.Collect(slices.Chunk(l.chosen, 1))
	}
	for i, batch := range batches {
		if i > 0 && l.cluster.Workloads != nil { // keep replicas available; the verdict comes after the last node
			l.cluster.AwaitWorkloads(ctx)
		}
		l.batch = batch
		if err := steps.Run(ctx, l, l.env.Reporter, steps.Back{}, verbPlans(l.target())[l.opt.Verb]); err != nil {
			return err
		}
	}
	return nil
}

// target returns a display name for the cluster, or for the nodes in the current batch.
func (l *operation) target() string {
	if len(l.opt.Nodes) == 0 {
		return "cluster " + l.opt.Cluster
	}
	return strings.Join(namesOf(l.batch), ", ")
}

// each calls do(n) concurrently for every matching machine n in l.batch. A failure on one machine
// does not cancel the other calls.
func (l *operation) each(match func(*machine) bool, do func(*machine) error) error {
	return errors.Join(xslices.ParallelMap(xslices.Filter(l.batch, match), func(n *machine) error {
		n.began = cmp.Or(n.began, time.Now())
		err := do(n)
		n.result.Seconds = time.Since(n.began).Seconds()
		return err
	})...)
}
