package runner

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
)

// longLogFile names the log of the long specs, because Ginkgo's processes must not share a file.
const longLogFile = "e2e-long.log"

// round is a set of specs that run together. The journal records its begin and its end.
type round struct {
	Plan
	exact  bool // select specs by name instead of by Options.Filter
	procs  int  // for the specs that are not long
	number int
	long   []string // each of these specs has a process of its own
	// continues is set if another round with the same number precedes this one. later holds the specs
	// of those that follow.
	continues bool
	later     []Spec
}

// mainRounds returns the rounds that run each of the specs once.
func (r *run) mainRounds(todo Plan, exact bool) []round {
	long := todo.where(func(s Spec) bool { return s.isLong(r.Long) }).Names()
	rounds := []round{{Plan: todo, exact: exact, procs: r.Procs}}
	// Ginkgo runs Serial specs last, but it knows neither tags nor the long specs' processes.
	if r.Tagged || len(long) > 0 {
		parallel := todo.where(func(s Spec) bool { return !s.Serial })
		serial := todo.where(func(s Spec) bool { return s.Serial })
		rounds = []round{
			{Plan: parallel, exact: true, procs: r.Procs, long: long, later: serial.Specs},
			{Plan: serial, exact: true, procs: 1, continues: len(parallel.Specs) > 0},
		}
	}
	return slices.DeleteFunc(rounds, func(rnd round) bool { return len(rnd.Specs) == 0 })
}

// invocations returns the invocations of the test binary that run the round. Ginkgo shuffles its
// specs, so the only way to start the long ones first is to give them a second invocation.
func (rnd round) invocations() []invocation {
	long := rnd.where(func(s Spec) bool { return s.isLong(rnd.long) })
	others := rnd.where(func(s Spec) bool { return !s.isLong(rnd.long) })
	ordinary := invocation{Plan: others, exact: rnd.exact, procs: others.usefulProcs(rnd.procs), log: LogFile}
	switch {
	case len(long.Specs) == 0:
		return []invocation{ordinary}
	case len(others.Specs) == 0:
		return []invocation{{Plan: long, exact: true, procs: len(long.Specs), log: LogFile}}
	}
	first := invocation{Plan: long, exact: true, procs: len(long.Specs), log: longLogFile, procOffset: ordinary.procs}
	return []invocation{ordinary, first}
}

// round runs a round. It returns an error if the round ended abnormally.
func (r *run) round(ctx context.Context, rnd round) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if !time.Now().Before(r.Deadline) {
		return errTimedOut
	}
	invocations := rnd.invocations()
	logFrom, err := r.begin(rnd, invocations)
	if err != nil {
		return err
	}
	errs := make([]error, len(invocations))
	var group sync.WaitGroup
	for i, inv := range invocations {
		group.Go(func() { errs[i] = r.invoke(ctx, inv) })
	}
	group.Wait()
	sameText := func(a, b error) bool { return fmt.Sprint(a) == fmt.Sprint(b) }
	errs = slices.CompactFunc(errs, sameText) // an interrupt ends all invocations
	err = errors.Join(errors.Join(errs...), r.moveRawLogs(), r.hideLog(logFrom))
	over := entry{Event: event.Event{Kind: kindOver}}
	if err != nil {
		over.Message = err.Error()
	}
	return errors.Join(err, r.write(over))
}

// begin tells Options.Watch that a round is starting, and records that in the journal. It returns
// where the round starts in the suite's log.
func (r *run) begin(rnd round, invocations []invocation) (int64, error) {
	log, logFrom, err := r.openLog(LogFile, 0o644)
	if err != nil {
		return 0, err
	}
	log.Close()
	b := &begin{
		Suite: r.Suite, Round: rnd.number, Continues: rnd.continues, Seed: r.Seed, Filter: r.Filter,
		Clusters: r.Clusters, Parts: r.Parts, LogFrom: &logFrom,
	}
	for _, inv := range invocations {
		b.Procs += inv.procs
	}
	if len(r.journal.history()) == 0 {
		b.Plan = &r.Plan
	}
	r.Watch.Begin(Begin{
		Cluster: r.Cluster, Round: rnd.number, Procs: b.Procs - len(rnd.long),
		Specs: rnd.Specs, Long: rnd.long, Later: rnd.later,
	})
	if err := r.write(entry{Event: event.Event{Kind: kindBegin}, Begin: b}); err != nil {
		return 0, err
	}
	r.startMonitor()
	return logFrom, nil
}
