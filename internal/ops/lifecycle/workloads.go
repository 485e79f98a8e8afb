package lifecycle

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// workloadsTimeout limits the wait for the workloads if the operation has no limit.
const workloadsTimeout = 5 * time.Minute

// recentBoot is how long after a boot a node's pods may still be starting.
const recentBoot = 3 * time.Minute

// bootTime returns when a node booted, which restarts all of its pods. It returns zero if that was long ago.
func (l *operation) bootTime(ctx context.Context, n *machine) time.Time {
	if !n.since.IsZero() {
		return n.since
	}
	// The container engine has started the node, or the end of a fault has.
	asked := time.Now()
	out, err := n.Output(ctx, "ps", "-o", "etimes=", "-p", "1")
	if err != nil {
		return time.Time{}
	}
	age, err := time.ParseDuration(strings.TrimSpace(out) + "s")
	if err != nil || age > recentBoot {
		return time.Time{}
	}
	return asked.Add(-age)
}

func mayHaveBooted(n *machine) bool { return isNode(n) && isUp(n) && !n.resumed && !n.leaving }

func startsPods(l *operation) bool {
	return resumedCluster(l) || l.opt.Verb != Resume && some(mayHaveBooted)(l)
}

func allUp(machines []*machine) bool {
	return !slices.ContainsFunc(machines, func(n *machine) bool { return !isUp(n) })
}

// expectWorkloads makes the verdict wait for the pods of the nodes that have booted or resumed.
func (l *operation) expectWorkloads(ctx context.Context) error {
	since := map[string]time.Time{}
	nodes := xslices.Filter(l.batch, func(n *machine) bool { return mayHaveBooted(n) || wasResumed(n) })
	for _, n := range nodes {
		if at := l.bootTime(ctx, n); !at.IsZero() {
			since[n.Name] = at
		}
	}

	if len(since) == 0 {
		l.cluster.Survey(ctx)
	}
	l.cluster.IsBystander = !slices.ContainsFunc(l.chosen, hasBooted)
	l.cluster.BeginAfter(ctx, since)
	for _, n := range xslices.Filter(nodes, mayHaveBooted) {
		if at, booted := since[n.Name]; booted {
			l.cluster.Workloads.RestartedAt(n.Name, at)
		}
	}
	return nil
}
