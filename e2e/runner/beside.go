package runner

import (
	"context"
	"errors"
	"sync"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
)

// beside runs Options.Beside from the start of the first round to the end of the run. It keeps
// running while an interrupted suite cleans up.
type beside struct {
	begin  func() // only the first call has an effect
	cancel context.CancelFunc
	group  sync.WaitGroup
	errs   []error
}

func (r *run) newBeside(ctx context.Context, lose func(error)) *beside {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	b := &beside{cancel: cancel}
	b.begin = sync.OnceFunc(func() {
		if r.Beside != nil {
			b.group.Go(func() { r.Beside(ctx, func(i report.Incident) { b.errs = append(b.errs, r.incident(0, i)) }, lose) })
		}
	})
	return b
}

// end stops Options.Beside, waits for it, and returns any errors from recording its incidents.
func (b *beside) end() error {
	b.cancel()
	b.group.Wait()
	return errors.Join(b.errs...)
}

// incident reports i to the Watch and records it in the journal. proc is the number of the suite
// process that died, or 0 for other incidents.
func (r *run) incident(proc int, i report.Incident) error {
	r.Watch.Incident(r.Cluster, i.Text)
	return r.write(entry{Event: event.Event{Time: i.Time, Kind: kindIncident, Proc: proc, Message: i.Text}})
}
