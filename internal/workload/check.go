// Package workload measures a cluster's workloads before a change, and says afterwards which of them work,
// are broken or were not tested. docs/verdict.md has the rules.
package workload

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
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
	Cluster string
	// Client is nil if there is none. ClientErr then says why, and the verdict has that error.
	Client    kubernetes.Interface
	ClientErr error
	// Trial is true for swaps and upgrades, which put workloads on new software.
	Trial bool
}

// Check follows the workloads of a cluster through one command. It is not safe for concurrent use.
type Check struct {
	env   *cluster.Env
	opt   Options
	judge *judge
	// clockAhead converts the host's times to the nodes' clock.
	clockAhead time.Duration
	// latest is the last State, and fullRead the last time at which more than its pods was read.
	latest   *State
	fullRead time.Time
	// hasStored is true if an earlier command has left expectations.
	hasStored bool
	// err is why the workloads could not be read at the start.
	err error
}

func newCheck(ctx context.Context, env *cluster.Env, opt Options, timeout time.Duration) *Check {
	c := &Check{env: env, opt: opt, judge: newJudge(opt.Trial), err: opt.ClientErr}
	c.clockAhead = provider.ClockAhead(ctx, env.Provider)
	if c.err == nil {
		c.readBefore(ctx, timeout)
	}
	return c
}

func (c *Check) readBefore(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	before, err := Read(ctx, c.opt.Client)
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
func Begin(ctx context.Context, env *cluster.Env, opt Options) *Check {
	timeout := baselineTimeout
	if opt.Trial {
		timeout = apiTimeout
	}
	c := newCheck(ctx, env, opt, timeout)
	for began := time.Now(); opt.Trial && c.err == nil && c.Before().hasNewContainers() && time.Since(began) <= margin; {
		wait.For(ctx, pollInterval)
		c.readBefore(ctx, timeout)
	}
	if c.err != nil {
		return c
	}

	before := c.Before()
	c.judge.expected = expectations(before, before.at, func(pod *corev1.Pod) bool { return before.works(pod, opt.Trial) })
	c.measureBefore(ctx)
	return c
}

func (c *Check) measureBefore(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()

	var inherited []storedWorkload
	var reads sync.WaitGroup
	reads.Go(func() { c.measureBaseline(ctx) })
	if c.opt.Trial {
		reads.Go(func() { c.readBaselineLogs(ctx) })
		reads.Go(func() { inherited = c.readStored(ctx) })
	}
	reads.Wait()

	c.hasStored = len(inherited) > 0
	c.judge.inherit(inherited)
}

// BeginAfter is like Begin for a command that could not measure first, because the API was down. since
// holds the host time at which each node booted or resumed. It does not imply that containers restart.
func BeginAfter(ctx context.Context, env *cluster.Env, opt Options, since map[string]time.Time) *Check {
	c := newCheck(ctx, env, opt, apiTimeout)
	before := c.Before()
	began := before.at
	if len(since) > 0 {
		began = slices.MinFunc(slices.Collect(maps.Values(since)), time.Time.Compare).Add(c.clockAhead)
	}

	c.judge.expected = expectations(before, began, func(pod *corev1.Pod) bool {
		back, wasDown := since[pod.Spec.NodeName]
		if wasDown {
			return workedUntil(pod, back.Add(c.clockAhead).Truncate(time.Second))
		}
		isReplacement := len(since) > 0 && !pod.CreationTimestamp.Time.Before(began.Truncate(time.Second))
		return isReplacement || before.works(pod, false)
	})
	return c
}

// Before returns the workloads as they were at the start.
func (c *Check) Before() *State { return c.judge.before }

// Changed records that the command has changed a node, or that the node already has the requested software.
func (c *Check) Changed(node string) { c.judge.changed.Insert(node) }

// Restarting records that a node has no containers now, so that the statuses of its pods are outdated.
func (c *Check) Restarting(_ context.Context, node string) { c.RestartedAt(node, time.Now()) }

// RestartedAt is like Restarting for an earlier time on the host's clock.
func (c *Check) RestartedAt(node string, at time.Time) {
	at = at.Add(c.clockAhead)
	c.judge.restarted[node] = at.Truncate(time.Second) // as in a pod's status
	c.judge.advance(at)
}

// IsBroken implements drain.Node.IsBroken.
func (c *Check) IsBroken(ctx context.Context, pods []corev1.Pod) bool {
	if c.err != nil {
		return false
	}
	c.judge.advance(c.Before().at)
	l, err := c.look(ctx)
	if err != nil || !c.judge.isFinal(l) {
		return false
	}
	return slices.ContainsFunc(l.standings, func(s standing) bool {
		return s.isShort() && slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return l.refOf(&pod) == s.Ref })
	})
}

// End takes the result of the change, and waits until each workload is back or has failed, at most for
// timeout. It returns that result, even if it is interrupted. There is no verdict if the change failed for
// another reason than a broken workload.
func (c *Check) End(ctx context.Context, result error, timeout time.Duration) (*Verdict, error) {
	if result != nil && !errors.Is(result, drain.ErrReplicasDown) {
		c.remember(ctx, nil)
		return nil, result
	}

	step := c.env.Reporter.Step("Waiting for workloads", 0)
	verdict := c.conclude(ctx, timeout, step)
	c.remember(ctx, verdict)
	if verdict.Ready {
		step.End(nil)
	} else {
		step.End(errors.New(verdict.summary()))
	}
	return verdict, result
}

func (c *Check) conclude(ctx context.Context, timeout time.Duration, step status.Step) *Verdict {
	w := &waiter{Check: c, step: step, isFinal: c.judge.isFinal}
	err := w.wait(ctx, timeout)
	if hasTimedOut(ctx) && w.last.State != nil {
		ctx, err = context.WithoutCancel(ctx), nil
	}
	if err = wait.CauseOr(ctx, err); err != nil {
		return &Verdict{Broken: []Broken{}, Error: err.Error(), Trial: c.opt.Trial}
	}

	verdict := c.verdictOf(ctx, w.last, w.complaints)
	switch {
	case w.trafficErr == nil:
	case verdict.Ready:
		verdict.Ready, verdict.Error = false, "requests to Services may fail: "+w.trafficErr.Error()
	default: // a broken workload, such as kube-proxy, may be the reason
		c.env.Reporter.Note("warning: requests to Services may fail: %v", w.trafficErr)
	}
	return verdict
}

func hasTimedOut(ctx context.Context) bool {
	_, timedOut := errors.AsType[*steps.TimeoutError](context.Cause(ctx))
	return timedOut
}

// remember stores what a swap or upgrade has not confirmed. verdict is nil if the command has failed.
func (c *Check) remember(ctx context.Context, verdict *Verdict) {
	if !c.opt.Trial || c.err != nil {
		return
	}
	if verdict == nil || verdict.All == nil {
		if len(c.judge.changed)+len(c.judge.restarted) > 0 {
			c.store(ctx, func(Ref) bool { return true })
		}
		return
	}

	open := map[Ref]bool{}
	for _, r := range verdict.All {
		if e := c.judge.expected[r.Ref]; e != nil {
			e.WasBroken = r.Status == StatusBroken || r.WasBroken && !r.isBack()
			open[r.Ref] = e.WasBroken || r.Status == StatusNotTested && !r.System
		}
	}
	for _, w := range verdict.Warnings {
		open[w.Ref] = true
	}
	c.store(ctx, func(ref Ref) bool { return open[ref] })
}
