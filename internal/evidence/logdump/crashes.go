package logdump

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/provider"
)

// The kubelet reports an exit about a second later.
const (
	reportTimeout = 5 * time.Second
	reportPoll    = 250 * time.Millisecond
)

// Crashes returns the crashes since the last reset or checkpoint, and what it could not check. If it
// finds none, a node that it could not check is an error. It ignores o.Dir.
func Crashes(ctx context.Context, o Options) (crashes []diagnose.Crash, missing []string, err error) {
	o.Dir, err = os.MkdirTemp("", "kluster-crashes-")
	if err != nil {
		return nil, nil, fmt.Errorf("creating a temporary directory for logs: %w", err)
	}
	defer os.RemoveAll(o.Dir)
	o.Machines = xslices.Filter(o.Machines, func(m Machine) bool { return m.Runtime != nil })
	e, err := open(ctx, o)
	if err != nil {
		return nil, nil, err
	}
	defer e.out.Close()
	apiErr := e.awaitReports(ctx)
	e.miss("the pods' current status", apiErr)
	var all sync.WaitGroup
	for _, n := range e.nodes {
		all.Go(func() { n.gatherCrashes(ctx) })
	}
	all.Wait()
	if ctx.Err() != nil {
		return nil, nil, fmt.Errorf("looking for crashes: %w", context.Cause(ctx))
	}
	missing = e.missed()
	facts := e.facts()
	crashes = diagnose.Crashes(facts)
	if len(crashes) == 0 && slices.ContainsFunc(e.nodes, func(n *nodeExport) bool { return !n.hasHistory }) {
		return nil, nil, failure.New("cannot check all nodes for crashes: "+strings.Join(missing, "; "),
			failure.Hint("if a node is down, start it: kluster start %s", o.Cluster))
	}
	if len(crashes) == 0 && apiErr != nil && !diagnose.IsDisrupted(facts) { // its own crash would go unreported
		return nil, nil, failure.With(fmt.Errorf("cannot check for crashes, because the API server is unavailable: %w", apiErr),
			failure.Hint("see why: kluster export logs --cluster %s", o.Cluster))
	}
	if len(crashes) > 0 {
		e.api.answers = apiErr == nil
		_ = e.hideSecrets(ctx, e.answeringAPI()) // the error is about files, which are not kept
	}
	for i := range crashes {
		if e.withholds() {
			crashes[i] = crashes[i].WithoutQuotes()
		}
		e.hide(&crashes[i].Text, &crashes[i].Line)
	}
	return crashes, missing, nil
}

func (n *nodeExport) gatherCrashes(ctx context.Context) {
	n.readHistory(ctx)
	if !n.hasHistory {
		return
	}
	n.since = n.history.Began
	n.podLogs(ctx)
	n.export.miss(n.Name, n.share.Err())
}

// awaitReports lists the pods, once their status includes the exits that have happened so far.
func (e *export) awaitReports(ctx context.Context) error {
	if e.API == nil {
		return e.APIError
	}
	for began := time.Now(); ; {
		if err := retry(ctx, requestTimeout, e.listPods); err != nil {
			return err
		}
		isBehind := xslices.ParallelMap(e.nodes, func(n *nodeExport) bool { return n.hasUnreportedExit(ctx) })
		if !slices.Contains(isBehind, true) || time.Since(began) > reportTimeout || !wait.For(ctx, reportPoll) {
			return nil
		}
	}
}

// hasUnreportedExit reports whether a container has ended that the listed pods show as running.
func (n *nodeExport) hasUnreportedExit(ctx context.Context) bool {
	var running bytes.Buffer
	if n.State != provider.StateRunning || n.run(ctx, slices.Concat(n.Runtime.CrictlCommand, []string{"ps", "--quiet"}), &running) != nil {
		return false
	}
	for _, pod := range n.export.api.Pods {
		if pod.Spec.NodeName != n.Name || pod.DeletionTimestamp != nil {
			continue
		}
		for _, c := range history.Statuses(&pod) {
			_, id, _ := strings.Cut(c.ContainerID, "://")
			if c.State.Running != nil && !strings.Contains(running.String(), id) {
				return true
			}
		}
	}
	return false
}
