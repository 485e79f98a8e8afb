package change

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

// LifeVerb is something that happens to all machines of a cluster, or to some nodes.
type LifeVerb string

// The verbs.
const (
	Stop    LifeVerb = "stop"
	Start   LifeVerb = "start"
	Restart LifeVerb = "restart" // a stop and a start by the engine
	Reboot  LifeVerb = "reboot"  // by the node's own systemd; for named nodes only
	Pause   LifeVerb = "pause"
	Resume  LifeVerb = "resume"
)

// LifeOptions say what happens to what.
type LifeOptions struct {
	Verb    LifeVerb
	Cluster string
	// Nodes are their names; none for all machines of the cluster.
	Nodes []string
	// Force also takes etcd its quorum away.
	Force bool
	// Timeout bounds all of it, waits included; 0 is no bound.
	Timeout time.Duration
}

// LifeResult is what became of a cluster or its nodes.
type LifeResult struct {
	Cluster string     `json:"cluster"`
	Verb    LifeVerb   `json:"verb"`
	Nodes   []NodeLife `json:"nodes"`
	Seconds float64    `json:"seconds"`
}

// NodeLife is what became of one machine.
type NodeLife struct {
	Node    string `json:"node"`
	Role    string `json:"role"`
	Before  string `json:"before"` // its state
	State   string `json:"state"`
	Changed bool   `json:"changed"`
	Ready   bool   `json:"ready"` // it was waited for, and takes pods
	// Seconds count from the first step that was about the node.
	Seconds float64 `json:"seconds"`
}

// Changed reports whether anything was not so before.
func (r *LifeResult) Changed() bool {
	return slices.ContainsFunc(r.Nodes, func(n NodeLife) bool { return n.Changed })
}

// lifecycle is a verb under way.
type lifecycle struct {
	m        *Manager
	opt      LifeOptions
	plan     lifePlan
	network  string     // the cluster's
	machines []*machine // of the cluster
	chosen   []*machine // those that it is about
	ports    []*machine // what leads ports of the host to it, if it is about the whole cluster
	turn     []*machine // those of them whose turn it is
	client   kubernetes.Interface
}

// machine is one of a cluster, with what became of it.
type machine struct {
	provider.Node
	life  NodeLife
	began time.Time
	// since is when it was started or let go on; zero if it was not.
	since   time.Time
	resumed bool // which leaves its programs as they are
	// leaving is set for a node whose add or removal was killed. It may never become Ready.
	leaving bool
	downs   int // how often the wait for readiness has seen it stopped
}

// lifeAdvice is for who has waited in vain.
const lifeAdvice = "kluster get nodes shows which nodes run, and kluster logs NODE their logs; --timeout sets this limit"

// Life stops, starts or pauses a cluster or some of its nodes, and returns when all running
// nodes are Ready. It is idempotent. The result says what became of each also when there is an error. While another change of the cluster is under
// way it changes nothing and fails.
func (m *Manager) Life(ctx context.Context, opt LifeOptions) (*LifeResult, error) {
	began := time.Now()
	l, err := m.newLifecycle(ctx, opt)
	if err != nil {
		return nil, err
	}
	if opt.Timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, opt.Timeout, &steps.TimeoutError{Goal: "done", After: opt.Timeout, Advice: lifeAdvice})
		defer cancel()
	}
	ctx, unlock, err := l.lock(ctx)
	defer unlock()
	if err == nil {
		err = l.check(ctx)
	}
	if err == nil {
		err = l.endFaults(ctx)
	}
	if err == nil {
		err = l.run(ctx)
	}
	result := &LifeResult{Cluster: opt.Cluster, Verb: opt.Verb, Nodes: []NodeLife{}, Seconds: time.Since(began).Seconds()}
	for _, n := range l.chosen {
		n.life.State = string(n.State)
		n.life.Changed = n.life.Changed || n.life.State != n.life.Before
		result.Nodes = append(result.Nodes, n.life)
	}
	return result, err
}

// newLifecycle looks up what the verb is about.
func (m *Manager) newLifecycle(ctx context.Context, opt LifeOptions) (*lifecycle, error) {
	plan, ok := lifePlans()[opt.Verb]
	if !ok {
		return nil, &cluster.InputError{Err: fmt.Errorf("no verb %q", opt.Verb)}
	}
	nodes, err := m.Existing(ctx, opt.Cluster)
	if err != nil {
		return nil, err
	}
	l := &lifecycle{m: m, opt: opt, plan: plan, network: cluster.NetworkOf(nodes)}
	for _, n := range nodes {
		l.machines = append(l.machines, &machine{Node: n, life: NodeLife{
			Node: n.Name, Role: n.Labels[nodespec.LabelRole], Before: string(n.State),
		}})
	}
	if l.chosen, err = l.choose(); err != nil || len(opt.Nodes) > 0 {
		return l, err
	}
	ports, err := m.PortMachines(ctx, opt.Cluster)
	for _, n := range ports {
		l.ports = append(l.ports, &machine{Node: n})
	}
	return l, err
}

// choose gives the machines that were named, each once, or all.
func (l *lifecycle) choose() ([]*machine, error) {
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
	var names []string
	for _, n := range machines {
		names = append(names, n.Name)
	}
	return names
}

// check checks that nothing forbids it, before anything is changed.
func (l *lifecycle) check(ctx context.Context) error {
	for _, n := range l.chosen {
		if err := l.forbids(n); err != nil {
			return err
		}
	}
	return l.keepsQuorum(ctx)
}

// forbids says what about a single machine forbids the verb.
func (l *lifecycle) forbids(n *machine) error {
	switch {
	case l.opt.Verb == Pause:
		return cluster.Unpausable(l.m.Provider, n.Node)
	case l.plan.away && n.Service != "" && len(l.opt.Nodes) > 0:
		return cluster.ServiceError(n.Node)
	case l.opt.Verb == Stop, l.opt.Verb == Restart:
		return cluster.Unstoppable(l.m.Provider, n.Node)
	case l.opt.Verb != Reboot:
		return nil
	case cluster.IsLoadBalancer(n.Node):
		return &cluster.InputError{Err: failure.With(fmt.Errorf("%s is the load balancer, which has no systemd", n.Name),
			failure.Hint("kluster node restart %s", n.Name))}
	case n.State != provider.StateRunning && n.State != provider.StatePaused:
		return cluster.UnfitError(fmt.Errorf("%s is %s, and cannot reboot itself", n.Name, n.State), "kluster node start %s", n.Name)
	}
	return nil
}

// run lets all chosen machines go through the plan together, or one after the other.
func (l *lifecycle) run(ctx context.Context) error {
	turns := [][]*machine{slices.Concat(l.chosen, l.ports)}
	if l.plan.inTurn && len(l.opt.Nodes) > 0 {
		turns = nil
		for _, n := range l.chosen {
			turns = append(turns, []*machine{n})
		}
	}
	for _, l.turn = range turns {
		if err := l.runTurn(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (l *lifecycle) runTurn(ctx context.Context) error {
	title := l.plan.doing + " " + l.about()
	whole := l.m.Reporter.Step(title, 0)
	err := steps.Run(ctx, l, whole, steps.Back{}, l.plan.steps)
	whole.End(err)
	if err != nil {
		return fmt.Errorf("%s: %w", title, err)
	}
	return nil
}

// about names what the verb is about now.
func (l *lifecycle) about() string {
	if len(l.opt.Nodes) == 0 {
		return l.opt.Cluster
	}
	return strings.Join(namesOf(l.turn), ", ")
}

// each does something with all machines at once whose turn it is, and which it is for.
// One that fails does not keep it from the others.
func (l *lifecycle) each(of func(*machine) bool, do func(*machine) error) error {
	errs := make([]error, len(l.turn))
	var all sync.WaitGroup
	for i, n := range l.turn {
		if of != nil && !of(n) {
			continue
		}
		if n.began.IsZero() {
			n.began = time.Now()
		}
		all.Go(func() {
			errs[i] = do(n)
			n.life.Seconds = time.Since(n.began).Seconds()
		})
	}
	all.Wait()
	return errors.Join(errs...)
}
