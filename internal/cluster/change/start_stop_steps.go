package change

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/registry"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

// lifePlan is what a verb does.
type lifePlan struct {
	doing string // "stopping"
	// inTurn says that named nodes go through the steps one after the other.
	inTurn bool
	// away says that nodes are not there meanwhile, or from then on.
	away  bool
	steps []steps.Step[*lifecycle]
}

// lifePlans are the verbs.
func lifePlans() map[LifeVerb]lifePlan {
	type plan = []steps.Step[*lifecycle]
	var (
		// What is paused hears nothing, not even that it shall stop.
		resume = steps.Step[*lifecycle]{Name: "resume", When: some(isPaused), Run: steps.Quiet((*lifecycle).resume)}
		// All at once: who is stopped first does not wait for the others. Also what is down, which else may
		// come back with the engine.
		down = steps.Step[*lifecycle]{Name: "stop", Run: steps.Quiet((*lifecycle).stop)}
		stop = steps.Step[*lifecycle]{Name: "stop", When: some(isUp), Run: steps.Quiet((*lifecycle).stop)}
		// All at once: etcd needs a majority of its members before it answers. With the registries, also of a
		// cluster that runs.
		start = steps.Step[*lifecycle]{Name: "start", Run: steps.Quiet((*lifecycle).start)}
		// An interrupted stop continues in the engine.
		settle = steps.Step[*lifecycle]{Name: "finish stopping", When: (*lifecycle).mayBeStopping, Run: steps.Quiet((*lifecycle).finishStopping)}
		// With expired certificates the wait for readiness could only time out.
		expiry    = steps.Step[*lifecycle]{Name: "certificates", Run: steps.Quiet((*lifecycle).checkCerts)}
		readiness = steps.Step[*lifecycle]{Name: "readiness", Run: (*lifecycle).waitReady}
		reboot    = steps.Step[*lifecycle]{Name: "reboot", When: some(isUp), Run: (*lifecycle).reboot}
		pause     = steps.Step[*lifecycle]{Name: "pause", When: some(isUp), Run: steps.Quiet((*lifecycle).pause)}
	)
	return map[LifeVerb]lifePlan{
		Stop:    {"stopping", false, true, plan{resume, down}},
		Start:   {"starting", false, false, plan{resume, settle, start, expiry, readiness}},
		Restart: {"restarting", true, true, plan{resume, stop, start, expiry, readiness}},
		Reboot:  {"rebooting", true, true, plan{resume, reboot, readiness}},
		Pause:   {"pausing", false, true, plan{pause}},
		Resume:  {"resuming", false, false, plan{resume, expiry, readiness}},
	}
}

// some reports whether any machine whose turn it is is of a kind.
func some(of func(*machine) bool) func(*lifecycle) bool {
	return func(l *lifecycle) bool { return slices.ContainsFunc(l.turn, of) }
}

func isUp(n *machine) bool     { return n.State == provider.StateRunning }
func isPaused(n *machine) bool { return n.State == provider.StatePaused }
func isDown(n *machine) bool   { return !isUp(n) && !isPaused(n) }

// become records a machine's new state.
func (n *machine) become(state provider.State) {
	n.State, n.life.Changed = state, true
}

func (l *lifecycle) resume(ctx context.Context) error {
	return l.each(isPaused, func(n *machine) error {
		n.since, n.resumed = time.Now(), true
		if err := l.m.Provider.Abilities().Pauser.UnpauseNode(ctx, n.ID); err != nil {
			return err
		}
		n.become(provider.StateRunning)
		return nil
	})
}

func (l *lifecycle) pause(ctx context.Context) error {
	return l.each(isUp, func(n *machine) error {
		if err := l.m.Provider.Abilities().Pauser.PauseNode(ctx, n.ID); err != nil {
			return err
		}
		n.become(provider.StatePaused)
		return nil
	})
}

// stopGrace is how long a node may take to stop before it is killed.
const stopGrace = 20 * time.Second

// stop stops what runs, and what does not: a machine may be down by way of the engine,
// which would start it again when it comes back.
func (l *lifecycle) stop(ctx context.Context) error {
	return l.each(nil, func(n *machine) error {
		if err := l.m.Provider.Abilities().Stopper.StopNode(ctx, n.ID, stopGrace); err != nil {
			return err
		}
		if isUp(n) {
			n.become(provider.StateStopped)
		}
		return nil
	})
}

func (l *lifecycle) mayBeStopping() bool { return some(isUp)(l) }

// finishStopping waits for nodes that are shutting down, so that they are started too.
func (l *lifecycle) finishStopping(ctx context.Context) error {
	return l.each(func(n *machine) bool { return isUp(n) && isNode(n) }, func(n *machine) error {
		if !l.m.IsShuttingDown(ctx, n.Node) {
			return nil
		}
		err := l.m.Provider.Abilities().Stopper.StopNode(ctx, n.ID, stopGrace)
		if err == nil {
			n.become(provider.StateStopped)
		}
		return err
	})
}

func isNode(n *machine) bool { return !cluster.IsLoadBalancer(n.Node) && !cluster.IsPort(n.Node) }

// checkCerts warns about certificates that expire soon, and fails if the nodes cannot work with them.
func (l *lifecycle) checkCerts(ctx context.Context) error {
	var nodes []provider.Node
	for _, n := range l.turn {
		if isNode(n) {
			nodes = append(nodes, n.Node)
		}
	}
	switch first := l.m.FirstExpiry(ctx, nodes); {
	case first.Fatal():
		return cluster.UnfitError(fmt.Errorf("the nodes are running, but %s", first), "%s", first.Advice())
	case first.Soon():
		l.m.Reporter.Note("warning: %s; %s", first, first.Advice())
	}
	return nil
}

// startRegistries starts those that a cluster uses: they are nobody's own, so that no stop
// is about them. Without one the cluster works, but for what is pulled from there.
func (l *lifecycle) startRegistries(ctx context.Context) {
	started, err := registry.New(l.m.Manager).Hosted().StartFor(ctx, l.network)
	for _, name := range started {
		l.m.Reporter.Note("started %s, which did not run", name)
	}
	if err != nil && ctx.Err() == nil {
		l.m.Reporter.Note("%v; the cluster starts without it", err)
	}
}

func (l *lifecycle) start(ctx context.Context) error {
	var beside sync.WaitGroup
	defer beside.Wait()
	if len(l.opt.Nodes) == 0 {
		beside.Go(func() { l.startRegistries(ctx) })
	}
	// A killed add may have left a container without its files.
	complete := func(n *machine) bool { return n.State != provider.StateCreated || n.Labels[addedLabel] == "" }
	return l.each(func(n *machine) bool { return isDown(n) && complete(n) }, func(n *machine) error {
		n.since = time.Now()
		err := l.m.Provider.StartNode(ctx, n.ID)
		if errors.Is(err, provider.ErrPortTaken) {
			if cluster.IsPort(n.Node) {
				err = failure.With(err, failure.Hint("or do without: kluster port remove %d --cluster %s", n.Ports[0].HostPort, l.opt.Cluster))
			}
			return cluster.UnfitError(err, "%s keeps its port of the host, which something else has taken meanwhile: end that, and try again", n.Name)
		}
		if err != nil {
			return err
		}
		n.become(provider.StateRunning)
		return nil
	})
}

const (
	// rebootPoll is how often it is looked whether a node has begun anew.
	rebootPoll = 500 * time.Millisecond
	// rebootTime is how long the engine may take to start a node that has ended by
	// itself; after that it is started.
	rebootTime = 5 * time.Second
)

// reboot tells systemd to, and waits until it is another's turn: the engine starts what
// ends by itself.
func (l *lifecycle) reboot(ctx context.Context, step status.Step) error {
	return l.each(isUp, func(n *machine) error {
		before, err := l.firstProcess(ctx, n)
		if err != nil {
			return err
		}
		n.since = time.Now()
		err = l.m.Provider.Exec(ctx, n.ID, provider.Command{Args: []string{"systemctl", "--no-block", "reboot"}})
		if ended := (*provider.ExecError)(nil); err != nil && (!errors.As(err, &ended) || ended.Code < 128) {
			return err // and not one that the reboot has ended itself
		}
		n.life.Changed = true
		step.Detail(n.Name + " has begun")
		return l.awaitReboot(ctx, n, before)
	})
}

// awaitReboot returns when a node's first process is another than it was.
func (l *lifecycle) awaitReboot(ctx context.Context, n *machine, before string) error {
	var ended time.Time
	for {
		now, err := l.firstProcess(ctx, n)
		if err == nil && now != before {
			return nil
		}
		if err != nil && ended.IsZero() {
			ended = time.Now()
		}
		if err != nil && time.Since(ended) > rebootTime {
			if err := l.m.Provider.StartNode(ctx, n.ID); err != nil {
				return err
			}
		}
		if !wait.For(ctx, rebootPoll) {
			return context.Cause(ctx)
		}
	}
}

// firstProcess tells a node's first process from those before it: by when it began, in
// clock ticks of the machine.
func (l *lifecycle) firstProcess(ctx context.Context, n *machine) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.LookTime)
	defer cancel()
	var stat bytes.Buffer
	err := l.m.Provider.Exec(ctx, n.ID, provider.Command{Args: []string{"cat", "/proc/1/stat"}, Stdout: &stat})
	if err != nil {
		return "", err
	}
	_, rest, _ := strings.Cut(stat.String(), ") ")
	fields := strings.Fields(rest)
	if len(fields) < 20 {
		return "", fmt.Errorf("%s: /proc/1/stat has an unknown form", n.Name)
	}
	return fields[19], nil
}

// keepsQuorum checks that etcd is left with a majority of its members, if it has one.
func (l *lifecycle) keepsQuorum(ctx context.Context) error {
	var leaving []string
	for _, n := range l.chosen {
		if cluster.IsControlPlane(n.Node) && isUp(n) {
			leaving = append(leaving, n.Name)
		}
	}
	if !l.plan.away || len(l.opt.Nodes) == 0 || l.opt.Force || len(leaving) == 0 {
		return nil
	}
	members := slices.DeleteFunc(slices.Clone(l.machines), func(n *machine) bool { return !cluster.IsControlPlane(n.Node) })
	healthy := l.serving(ctx, members)
	quorum := len(members)/2 + 1
	left := len(slices.DeleteFunc(slices.Clone(healthy), func(name string) bool { return slices.Contains(leaving, name) }))
	if l.plan.inTurn && left < len(healthy) { // one at a time; one that does not serve takes nothing away
		left = len(healthy) - 1
	}
	switch {
	case len(healthy) < quorum || left >= quorum:
		return nil
	case l.plan.inTurn && len(healthy) == len(members):
		l.m.Reporter.Note("the API is away until %s is back", strings.Join(leaving, ", "))
		return nil
	}
	return cluster.UnfitError(
		fmt.Errorf("%s %s leaves %d of %d control planes, and etcd needs %d: the API would be away; nothing was changed",
			l.plan.doing, strings.Join(leaving, ", "), left, len(members), quorum),
		"%s", l.quorumHint(members, healthy))
}

func (l *lifecycle) quorumHint(members []*machine, healthy []string) string {
	hint := fmt.Sprintf("--force does it all the same; kluster stop %s stops the whole cluster", l.opt.Cluster)
	for _, n := range members {
		if !slices.Contains(healthy, n.Name) {
			return fmt.Sprintf("see to %s first, which does not serve; %s", n.Name, hint)
		}
	}
	return hint
}

// serving names the control planes whose API server answers, which asks its etcd.
func (l *lifecycle) serving(ctx context.Context, members []*machine) []string {
	serves := make([]bool, len(members))
	var asked sync.WaitGroup
	for i, n := range members {
		asked.Go(func() { serves[i] = isUp(n) && l.m.OwnAPIServes(ctx, n.Node) == nil })
	}
	asked.Wait()
	var names []string
	for i, n := range members {
		if serves[i] {
			names = append(names, n.Name)
		}
	}
	return names
}
