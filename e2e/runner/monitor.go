package runner

import (
	"context"
	"errors"
	"sync"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
)

// newMonitor returns functions that start and stop Options.Beside. The monitor runs from the first
// start call until the stop call, even while an interrupted suite cleans up. The stop function
// returns any errors from recording incidents.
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

// incident reports i to the Watch and records it in the journal. proc is the number of the suite
// process that died, or 0 for other incidents.
func (r *run) incident(proc int, i report.Incident) error {
	r.Watch.Incident(r.Cluster, i.Text)
	return r.write(entry{Event: event.Event{Time: i.Time, Kind: kindIncident, Proc: proc, Message: i.Text}})
}
