package workload

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/provider"
)

const (
	// apiTimeout is how long the API may be down before the check gives up. A command that may be
	// repairing the cluster waits only for baselineTimeout before it begins.
	apiTimeout      = 30 * time.Second
	baselineTimeout = 5 * time.Second
)

// Options describes the command that a Check follows.
type Options struct {
	// Trial is true for swaps and upgrades, which put workloads on new software.
	Trial bool
	// Watch is how long pods must keep working after a trial. It is at least DefaultWatch.
	Watch time.Duration
	// Inherited is what an earlier command has left to confirm.
	Inherited Baseline
	// Removing names the nodes whose pods should move, even if the nodes are down.
	Removing []string
}

// Check follows the workloads of a cluster through one command. It is not safe for concurrent use.
type Check struct {
	cluster *cluster.Cluster
	opt     Options
	judge   *judge
	// clockAhead converts the host's times to the nodes' clock.
	clockAhead time.Duration
	// latest is the last State, and fullRead the last time at which more than its pods was read.
	latest   *State
	fullRead time.Time
	// err is why the workloads could not be read at the start.
	err error
}

func newCheck(ctx context.Context, opened *cluster.Cluster, opt Options, timeout time.Duration) *Check {
	opt.Watch = max(opt.Watch, DefaultWatch)
	c := &Check{cluster: opened, opt: opt, judge: newJudge(opt, opened.IsDown), err: opened.Connect(ctx)}
	c.clockAhead = provider.ClockAhead(ctx, opened.Provider)
	if c.err == nil {
		c.readBefore(ctx, timeout)
	}
	return c
}

func (c *Check) readBefore(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	before, err := Read(ctx, c.cluster.Client)
	if err != nil {
		c.err = err
		return
	}
	before.at = c.now()
	c.judge.before = before
}

func (c *Check) now() time.Time { return time.Now().Add(c.clockAhead) }

// Begin measures the workloads before a change. It does not fail, because the command may be repairing
// the cluster. If the API does not respond, the verdict says so.
func Begin(ctx context.Context, opened *cluster.Cluster, opt Options) *Check {
	timeout := baselineTimeout
	if opt.Trial {
		timeout = apiTimeout
	}
	c := newCheck(ctx, opened, opt, timeout)
	began := c.Before().at
	if opt.Trial {
		c.awaitProof(ctx, began)
	}
	if c.err != nil {
		return c
	}

	before := c.Before()
	c.judge.expected = expectations(before, before.at, func(pod *corev1.Pod) bool {
		if opened.IsDown(pod.Spec.NodeName) && !slices.Contains(opt.Removing, pod.Spec.NodeName) {
			return false
		}
		return before.works(pod, opt.Trial) || opt.Trial && before.isProving(pod, began)
	})
	c.measureBefore(ctx)
	c.judge.inherit(opt.Inherited)
	return c
}

// awaitProof waits until each Ready pod has outlived its last crash, or has crashed again.
func (c *Check) awaitProof(ctx context.Context, began time.Time) {
	ref, isProving := c.Before().proving(began)
	if !isProving {
		return
	}
	step := c.cluster.Reporter.Step("Watching pods that have just started", 0)
	defer func() { step.End(c.err) }()

	for isProving && c.err == nil && c.now().Sub(began) < longestRun {
		step.Detail(ref.String())
		wait.For(ctx, pollInterval)
		c.readBefore(ctx, apiTimeout)
		ref, isProving = c.Before().proving(began)
	}
}

func (c *Check) measureBefore(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()

	var reads sync.WaitGroup
	reads.Go(func() { c.measureBaseline(ctx) })
	if c.opt.Trial {
		reads.Go(func() { c.readBaselineLogs(ctx) })
	}
	reads.Wait()
}

// BeginAfter is like Begin for a command that could not measure first. Without Options.Inherited, it expects
// the pods that are older than since, which holds the host time at which each node booted or resumed.
func BeginAfter(ctx context.Context, opened *cluster.Cluster, opt Options, since map[string]time.Time) *Check {
	c := newCheck(ctx, opened, opt, apiTimeout)
	if len(opt.Inherited.Workloads) > 0 {
		c.judge.inherit(opt.Inherited)
		return c
	}

	before := c.Before()
	began := before.at
	if len(since) > 0 {
		began = slices.MinFunc(slices.Collect(maps.Values(since)), time.Time.Compare).Add(c.clockAhead)
	}

	c.judge.expected = expectations(before, began, func(pod *corev1.Pod) bool {
		if back, wasDown := since[pod.Spec.NodeName]; wasDown {
			return workedUntil(pod, back.Add(c.clockAhead).Truncate(time.Second))
		}
		return !opened.IsDown(pod.Spec.NodeName) && pod.CreationTimestamp.Time.Before(began) && before.works(pod, false)
	})
	return c
}

// Before returns the workloads as they were at the start.
func (c *Check) Before() *State { return c.judge.before }

// Latest returns the workloads as the verdict has seen them.
func (c *Check) Latest() *State { return c.latest }

// Changed records that the command has changed a node, or that the node already has the requested software.
func (c *Check) Changed(node string) { c.judge.changed.Insert(node) }

// NoteProgress gives failing pods their full time again, because they may have waited for a node.
func (c *Check) NoteProgress() { c.judge.advance(c.now()) }

// RestartedAt records when a node had no containers, on the host's clock. Older statuses of its pods are outdated.
func (c *Check) RestartedAt(node string, at time.Time) {
	at = at.Add(c.clockAhead)
	c.judge.restarted[node] = at.Truncate(time.Second) // as in a pod's status
	c.judge.advance(at)
}

// Discard stops expecting the matching pods back, because the user has accepted their loss.
func (c *Check) Discard(matches func(*corev1.Pod) bool) {
	for ref, e := range c.judge.expected {
		lost := len(xslices.Filter(e.pods, matches))
		e.pods = slices.DeleteFunc(e.pods, matches)
		e.Ready -= lost
		if lost > 0 && e.Ready <= 0 {
			delete(c.judge.expected, ref)
			c.judge.discarded.Insert(ref)
		}
	}
}

// HasBaseline is false if the workloads could not be read before the change.
func (c *Check) HasBaseline() bool { return c.err == nil }

// IsBroken implements drain.Drain.IsBroken. Once ctx has timed out, no evidence is needed.
func (c *Check) IsBroken(ctx context.Context, pods []corev1.Pod) bool {
	isOver := hasTimedOut(ctx)
	if isOver {
		ctx = context.WithoutCancel(ctx)
	}
	l, err := c.look(ctx)
	if err != nil || (!isOver && !c.judge.isFinal(l)) {
		return false
	}
	return slices.ContainsFunc(l.standings, func(s standing) bool {
		return s.isDown() && slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return l.refOf(&pod) == s.Ref })
	})
}

// Await waits until each workload is back or has failed, at most for timeout. before has the problems that
// the cluster already had.
func (c *Check) Await(ctx context.Context, timeout time.Duration, before ready.Problems) *Verdict {
	if c.opt.Trial {
		timeout += c.opt.Watch
	}
	step := c.cluster.Reporter.Step("Waiting for workloads", 0)
	w := &waiter{Check: c, step: step, isFinal: c.judge.isFinal, skipsServices: before.Has(ready.KindServices, "")}
	verdict := w.conclude(ctx, timeout)
	if verdict.Ready {
		step.End(nil)
	} else {
		step.End(errors.New(verdict.summary()))
	}
	return verdict
}

func hasTimedOut(ctx context.Context) bool {
	_, timedOut := errors.AsType[*steps.TimeoutError](context.Cause(ctx))
	return timedOut
}
