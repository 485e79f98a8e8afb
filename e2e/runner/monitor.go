package runner

import (
	"context"
	"errors"
	"sync"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
)

// newMonitor returns functions that start and stop the cluster monitor (Options.Beside). start is
// idempotent, and stop returns any journal write errors. Canceling ctx does not stop the monitor,
// which must keep running while an interrupted suite cleans up.
func (r *run) newMonitor(ctx context.Context, lose func(error)) (start func(), stop func() error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var group sync.WaitGroup
	var errs []error
	start = sync.OnceFunc(func() {
		if r.Beside != nil {
			group.Go(func() { r.Beside(ctx, func(i report.Incident) { errs = append(errs, r.incident(i)) }, lose) })
		}
	})
	return start, func() error {
		cancel()
		group.Wait()
		return errors.Join(errs...)
	}
}

// incident displays a problem, such as a node outage, and records it in the journal.
func (r *run) incident(i report.Incident) error {
	i.Text = r.hideString(i.Text)
	r.Watch.Incident(r.Cluster, i.Text)
	return r.write(entry{Event: event.Event{Time: i.Time, Kind: kindIncident, Message: i.Text}})
}
