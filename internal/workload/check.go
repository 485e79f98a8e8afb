// Package workload checks that the workloads that were ready before a change to a cluster's nodes are
// ready again after it, and explains those that are not.
package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/traffic"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/provider"
)

const (
	pollInterval = 300 * time.Millisecond
	// apiTimeout is how long the API may be down before the check gives up.
	apiTimeout = 30 * time.Second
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

// Check follows the workloads of a cluster through one command.
type Check struct {
	env     *cluster.Env
	cluster string
	client  kubernetes.Interface
	before  *State
	judge   *judge
	changed sets.Set[string]
	// clockAhead converts the host's times to the nodes' clock.
	clockAhead time.Duration
	// err is why the workloads could not be read at the start.
	err error
}

// Begin measures the workloads before a change. It does not fail, because the command may be repairing
// the cluster. If the API does not respond, the verdict says so.
func Begin(ctx context.Context, env *cluster.Env, opt Options) *Check {
	c := &Check{env: env, cluster: opt.Cluster, client: opt.Client, before: &State{}, changed: sets.New[string]()}
	c.clockAhead = provider.ClockAhead(ctx, env.Provider)
	c.err = opt.ClientErr
	if c.err == nil {
		c.err = c.readBefore(ctx)
	}
	c.judge = newJudge(c.before)
	c.judge.advance(c.before.at)
	return c
}

// BeginAfter is like Begin for a command that could not measure first, because the API was down. since
// holds the host time at which each node booted or resumed. It does not imply that containers restart.
func BeginAfter(ctx context.Context, env *cluster.Env, opt Options, since map[string]time.Time) *Check {
	c := Begin(ctx, env, opt)
	for _, at := range since {
		c.judge.advance(provider.NodeTime(ctx, env.Provider, at))
	}
	return c
}

// Changed records that the command has changed a node, or that the node already has the requested software.
func (c *Check) Changed(node string) { c.changed.Insert(node) }

// RestartedAt is like Restarting for an earlier time on the host's clock.
func (c *Check) RestartedAt(node string, at time.Time) {
	c.judge.restarted[node] = at.Add(c.clockAhead).Truncate(time.Second) // as in a pod's status
}

func (c *Check) readBefore(ctx context.Context) error {
	for began := time.Now(); ; wait.For(ctx, pollInterval) {
		now, err := c.read(ctx)
		if err != nil {
			return err
		}
		c.before = now
		if !now.hasNewContainers() || time.Since(began) > minUptimeBefore {
			return nil
		}
	}
}

// hasNewContainers reports whether a Ready pod has yet to show that it keeps running.
func (s *State) hasNewContainers() bool {
	for _, pods := range s.pods {
		for _, pod := range pods {
			if condition.PodReady(pod) && !s.isSteady(pod, minUptimeBefore) {
				return true
			}
		}
	}
	return false
}

func (c *Check) now(ctx context.Context) time.Time {
	return provider.NodeTime(ctx, c.env.Provider, time.Now())
}

func (c *Check) read(ctx context.Context) (*State, error) {
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	s, err := Read(ctx, c.client)
	if err != nil {
		return nil, err
	}
	s.at = c.now(ctx)
	return s, context.Cause(ctx)
}

// Before returns the workloads as they were at the start.
func (c *Check) Before() *State { return c.before }

// Restarting records that a node has no containers now, so that the statuses of its pods are outdated.
func (c *Check) Restarting(ctx context.Context, node string) {
	c.judge.restarted[node] = c.now(ctx).Truncate(time.Second) // as in a pod's status
	c.judge.advance(c.now(ctx))
}

// look returns the current state, and the workloads that are not back.
func (c *Check) look(ctx context.Context) (*State, []shortfall, error) {
	now, err := c.read(ctx)
	if err != nil {
		return nil, nil, err
	}
	short := c.judge.shortfalls(now)
	if len(short) == 0 {
		return now, nil, nil
	}
	ctx, cancel := context.WithTimeout(ctx, apiTimeout)
	defer cancel()
	return now, short, now.readEvents(ctx, c.client)
}

// IsBroken implements drain.Node.IsBroken.
func (c *Check) IsBroken(ctx context.Context, pods []corev1.Pod) bool {
	if c.err != nil {
		return false
	}
	now, all, err := c.look(ctx)
	if err != nil || !c.judge.isFinal(all, now) {
		return false
	}
	for _, short := range all {
		if slices.ContainsFunc(pods, func(pod corev1.Pod) bool { return now.refOf(&pod) == short.Ref }) {
			return true
		}
	}
	return false
}

// End takes the result of the change, and waits until each workload is back or has failed. It returns
// that result, even if it is interrupted. There is no verdict if the change failed for another
// reason than a broken workload.
func (c *Check) End(ctx context.Context, result error, timeout time.Duration) (*Verdict, error) {
	if result != nil && !errors.Is(result, drain.ErrReplicasDown) {
		return nil, result
	}
	step := c.env.Reporter.Step("Waiting for workloads", 0)
	verdict, err := c.await(ctx, time.Now().Add(timeout), step)
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		verdict = &Verdict{Broken: []Broken{}, Error: err.Error()}
	}
	if verdict.Ready {
		step.End(nil)
	} else {
		step.End(errors.New(verdict.summary()))
	}
	return verdict, result
}

func (c *Check) await(ctx context.Context, deadline time.Time, step status.Step) (*Verdict, error) {
	if c.err != nil {
		return nil, c.err
	}
	c.judge.advance(c.now(ctx))
	for pace := wait.Every(pollInterval); ; pace.For(ctx) {
		now, short, err := c.look(ctx)
		if err != nil {
			return nil, err
		}
		if c.judge.isFinal(short, now) || time.Now().After(deadline) {
			verdict := c.verdictOf(ctx, now, short)
			return verdict, c.awaitTraffic(ctx, verdict, step)
		}
		step.Detail(fmt.Sprintf("%d left; %s", len(short), short[0].Ref))
	}
}

// awaitTraffic waits until requests reach the workloads. A broken one, such as kube-proxy, may be the
// reason why they do not, so its verdict stands.
func (c *Check) awaitTraffic(ctx context.Context, verdict *Verdict, step status.Step) error {
	if verdict.Ready {
		return traffic.Await(ctx, c.env, c.cluster, step)
	}
	return traffic.AwaitOrWarn(ctx, c.env, c.cluster, step)
}
