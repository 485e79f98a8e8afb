package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/certexpiry"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/ops/clusterimages"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/provider"
)

// verbPlans returns the steps of each action (stop, start, ...). The target argument is the cluster
// or node name to show in progress messages.
func verbPlans(target string) map[Verb][]steps.Step[*operation] {
	var (
		// A paused machine cannot handle signals, so it must be resumed before it can stop.
		resume = steps.Step[*operation]{Name: "resume", Title: "Resuming " + target, When: some(isPaused), Run: steps.Quiet((*operation).resume)}
		// Stop all machines in parallel. Include those that are already down, or they might come back
		// when the container engine restarts.
		down = steps.Step[*operation]{Name: "stop", Title: "Stopping " + target, Run: steps.Quiet((*operation).stop)}
		stop = steps.Step[*operation]{Name: "stop", Title: "Stopping " + target, When: some(isUp), Run: steps.Quiet((*operation).stop)}
		// Start all machines at once, because etcd needs a quorum before it responds. This step
		// also starts the registries, so it runs even if the cluster is up.
		start = steps.Step[*operation]{Name: "start", Title: "Starting " + target, Run: steps.Quiet((*operation).start)}
		// If an earlier command was interrupted, the container engine may still be stopping nodes.
		settle = steps.Step[*operation]{Name: "finish stopping", When: some(isUp), Run: steps.Quiet((*operation).finishStopping)}
		// Check the certificates first. If they have expired, the wait for readiness would time
		// out.
		expiry    = steps.Step[*operation]{Name: "certificates", Run: steps.Quiet((*operation).checkCerts)}
		readiness = steps.Step[*operation]{Name: "readiness", Title: "Waiting for nodes", Run: (*operation).waitReady}
		images    = steps.Step[*operation]{Name: "missed images", Run: steps.Quiet((*operation).catchUp)}
		workloads = steps.Step[*operation]{Name: "workloads", When: startsPods, Run: steps.Quiet((*operation).expectWorkloads)}
		recovery  = steps.Step[*operation]{Name: "recovery", Title: "Waiting for leaders", When: resumedCluster, Run: (*operation).waitRecovered}
		freeze    = steps.Step[*operation]{Name: "freeze pods", When: pausesCluster, Run: steps.Quiet((*operation).preparePause)}
		reboot    = steps.Step[*operation]{Name: "reboot", Title: "Rebooting " + target, When: some(isUp), Run: (*operation).reboot}
		pause     = steps.Step[*operation]{Name: "pause", Title: "Pausing " + target, When: some(isUp), Run: steps.Quiet((*operation).pause)}
	)
	return map[Verb][]steps.Step[*operation]{
		Stop:    {resume, down},
		Start:   {resume, settle, start, expiry, readiness, images, workloads, recovery},
		Restart: {resume, stop, start, expiry, readiness, images, workloads},
		Reboot:  {resume, reboot, readiness, images, workloads},
		Pause:   {freeze, pause},
		Resume:  {resume, expiry, readiness, images, workloads, recovery},
	}
}

// some returns a Step.When condition: run the step if any machine being processed matches.
func some(of func(*machine) bool) func(*operation) bool {
	return func(l *operation) bool { return slices.ContainsFunc(l.batch, of) }
}

func anyMachine(*machine) bool { return true }
func isUp(n *machine) bool     { return n.State == provider.StateRunning }
func isPaused(n *machine) bool { return n.State == provider.StatePaused }
func isDown(n *machine) bool   { return !isUp(n) && !isPaused(n) }

// become records a machine's new state, unless err shows that the state change failed. It returns
// err unchanged.
func (n *machine) become(state provider.State, err error) error {
	if err == nil {
		n.State, n.result.Changed = state, true
	}
	return err
}

func (l *operation) resume(ctx context.Context) error {
	return l.each(isPaused, func(n *machine) error {
		n.since, n.resumed = time.Now(), true
		err := l.env.Provider.Abilities().Pauser.UnpauseNode(ctx, n.ID)
		if err == nil && isNode(n) {
			thawResumed(ctx, n)
		}
		return n.become(provider.StateRunning, err)
	})
}

func (l *operation) pause(ctx context.Context) error {
	return l.each(isUp, func(n *machine) error {
		return n.become(provider.StatePaused, l.env.Provider.Abilities().Pauser.PauseNode(ctx, n.ID))
	})
}

// catchUp gives the nodes the images that were loaded while they were down. It covers all running nodes, because
// one that has just started may be the only source. The nodes start even if that fails.
func (l *operation) catchUp(ctx context.Context) error {
	running := xslices.Filter(l.machines, func(n *machine) bool { return isNode(n) && isUp(n) && !n.leaving })
	l.notDone = clusterimages.CatchUp(ctx, nodesOf(running), nodesOf(l.machines))
	return context.Cause(ctx)
}

// stopGrace is how long a node may take to stop before it is killed.
const stopGrace = 20 * time.Second

// stop stops all machines in the batch, including those that are already down. Otherwise, a machine
// that was killed through the container engine would start again when the engine restarts.
func (l *operation) stop(ctx context.Context) error {
	return l.each(anyMachine, func(n *machine) error {
		err := l.env.Provider.Abilities().Stopper.StopNode(ctx, n.ID, stopGrace)
		if !isUp(n) {
			return err
		}
		return n.become(provider.StateStopped, err)
	})
}

// finishStopping waits until nodes that are shutting down have stopped, so that the start step
// includes them.
func (l *operation) finishStopping(ctx context.Context) error {
	return l.each(func(n *machine) bool { return isUp(n) && isNode(n) }, func(n *machine) error {
		if !clusterstate.IsShuttingDown(ctx, n.Node) {
			return nil
		}
		return n.become(provider.StateStopped, l.env.Provider.Abilities().Stopper.StopNode(ctx, n.ID, stopGrace))
	})
}

func isNode(n *machine) bool { return !n.IsLoadBalancer() && !n.IsPort() }

// checkCerts warns about certificates that expire soon. It fails if the nodes cannot run with their
// current certificates.
func (l *operation) checkCerts(ctx context.Context) error {
	switch first := certexpiry.First(ctx, nodesOf(xslices.Filter(l.batch, isNode))); {
	case first.Fatal():
		return cluster.PreconditionError(fmt.Errorf("the nodes are running, but %s", first), "%s", first.Advice())
	case first.Soon():
		l.env.Reporter.Note("warning: %s; %s", first, first.Advice())
	}
	return nil
}

// startRegistries starts the cluster's registries. They are shared between clusters, so stopping a
// cluster leaves them running. A failure is only a warning, because it affects only image pulls.
func (l *operation) startRegistries(ctx context.Context) {
	started, err := registry.Servers(l.env).StartFor(ctx, l.network)
	for _, name := range started {
		l.env.Reporter.Note("started registry %s, which was not running", name)
	}
	if err != nil && ctx.Err() == nil {
		l.env.Reporter.Note("%v; starting the cluster without that registry", err)
	}
}

func (l *operation) start(ctx context.Context) error {
	var registries sync.WaitGroup
	defer registries.Wait()
	if len(l.opt.Nodes) == 0 {
		registries.Go(func() { l.startRegistries(ctx) })
	}
	// Skip containers that "kluster node add" created but never started: the command may have been
	// killed before it copied in the node's files.
	complete := func(n *machine) bool {
		return n.State != provider.StateCreated || n.Labels[clusterlock.AddedLabel] == ""
	}
	return l.each(func(n *machine) bool { return isDown(n) && complete(n) }, func(n *machine) error {
		n.since = time.Now()
		err := l.env.Provider.StartNode(ctx, n.ID)
		if errors.Is(err, provider.ErrPortTaken) {
			if n.IsPort() {
				err = failure.With(err, failure.Hint("or remove the port mapping: kluster port remove %d --cluster %s", n.Ports[0].HostPort, l.opt.Cluster))
			}
			return cluster.PreconditionError(err, "stop the process that is using the host port of %s, and try again", n.Name)
		}
		return n.become(provider.StateRunning, err)
	})
}

const (
	rebootPoll = 500 * time.Millisecond
	// rebootTime is how long the container engine gets to restart a rebooting node. After that,
	// kluster starts the node itself.
	rebootTime = 5 * time.Second
	// bootTime is how long a reboot waits for a node that is still booting.
	bootTime = 30 * time.Second
)

// reboot asks systemd to reboot each node and waits for the new boot. The container exits, and the
// engine's restart policy starts it again.
func (l *operation) reboot(ctx context.Context, step status.Step) error {
	return l.each(isUp, func(n *machine) error {
		l.finishBooting(ctx, n)
		before, err := l.initStartTime(ctx, n)
		if err != nil {
			return err
		}
		n.since = time.Now()
		err = n.Run(ctx, "systemctl", "--no-block", "reboot")
		if ended := (*provider.ExecError)(nil); err != nil && (!errors.As(err, &ended) || ended.Code < 128) {
			return err // exit codes of 128 and up are ignored: the reboot may kill the command
		}
		n.result.Changed = true
		step.Detail(n.Name + " is rebooting")
		return l.awaitReboot(ctx, n, before)
	})
}

// finishBooting waits for a node that has just started, because its systemd does not accept
// requests yet. It gives up after bootTime, so that a node whose boot hangs can be rebooted too.
func (l *operation) finishBooting(ctx context.Context, n *machine) {
	ctx, cancel := context.WithTimeout(ctx, bootTime)
	defer cancel()
	_ = n.WaitBooted(ctx) // if the node is gone, the next command reports it
}

// awaitReboot waits until a node has a new PID 1.
func (l *operation) awaitReboot(ctx context.Context, n *machine, before string) error {
	var ended time.Time
	for {
		now, err := l.initStartTime(ctx, n)
		if err == nil && now != before {
			return nil
		}
		if err != nil && ended.IsZero() {
			ended = time.Now()
		}
		if err != nil && time.Since(ended) > rebootTime {
			if err := l.env.Provider.StartNode(ctx, n.ID); err != nil {
				return err
			}
		}
		if !wait.For(ctx, rebootPoll) {
			return context.Cause(ctx)
		}
	}
}

// initStartTime returns the start time of a node's PID 1 in clock ticks, which identifies the
// current boot.
func (l *operation) initStartTime(ctx context.Context, n *machine) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.InspectTimeout)
	defer cancel()
	stat, err := n.Output(ctx, "cat", "/proc/1/stat")
	if err != nil {
		return "", err
	}
	_, rest, _ := strings.Cut(stat, ") ")
	fields := strings.Fields(rest)
	if len(fields) < 20 {
		return "", fmt.Errorf("%s: unexpected format of /proc/1/stat", n.Name)
	}
	return fields[19], nil
}
