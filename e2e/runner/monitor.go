package runner

import (
	"context"
	"errors"
	"sync"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
)

// newMonitor returns functions that start and stop the caller's background monitor
// (Options.Beside). The monitor starts only once. It ignores the cancellation of ctx, so it keeps
// running while an interrupted suite cleans up. stop returns any errors from recording incidents.
func (r *run) newMonitor(ctx context.Context, lose func(error)) (start func(), stop func() error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var group sync.WaitGroup
	var errs []error
	start = sync.OnceFunc(func() {
		if r.Beside != nil {
			group.Go(func() { r.Beside(ctx, func(i report.Incident) { errs = append(errs, r.incident(0, i)) }, lose) })
		}
	})
	return start, func() error {
		cancel()
		group.Wait()
		return errors.Join(errs...)
	}
}

// incident reports i to Options.Watch and records it in the journal. If a suite process died, proc
// is its number. Otherwise proc is 0.
func (r *run) incident(proc int, i report.Incident) error {
	r.Watch.Incident(r.Cluster, i.Text)
	return r.write(entry{Event: event.Event{Time: i.Time, Kind: kindIncident, Proc: proc, Message: i.Text}})
}
