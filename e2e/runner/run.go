package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/kluster-project/kluster/e2e/report"
)

// IncompleteError means that some specs did not finish, or that the suite was interrupted.
type IncompleteError struct {
	Ran, Planned int
	Cause        error // the reason why the run ended
}

// Error reports how many specs ran and why the run ended.
func (e *IncompleteError) Error() string {
	return fmt.Sprintf("%d of %d specs ran: %v", e.Ran, e.Planned, e.Cause)
}

// Unwrap returns the cause.
func (e *IncompleteError) Unwrap() error { return e.Cause }

// Run runs a suite. Canceling ctx interrupts the suite and lets its specs clean up.
//
// If the suite was started, Run returns a report even when it also returns an error. Failed specs
// are recorded in the report and do not cause an error.
func Run(ctx context.Context, o Options) (*report.Report, error) {
	j, err := openJournal(o.Dir, o.Resume)
	if err != nil {
		return nil, err
	}
	defer j.close()
	ctx, lose := context.WithCancelCause(ctx)
	defer lose(nil)
	r := &run{Options: o.withDefaults(), journal: j}
	var stopMonitor func() error
	r.startMonitor, stopMonitor = r.newMonitor(ctx, lose)
	err = r.all(ctx)
	err = errors.Join(err, stopMonitor())
	var rep *report.Report
	switch {
	case len(j.history()) > 0:
		rep = j.history().report()
	case err == nil && len(o.CannotRun) > 0: // none of the specs can
		rep = NotRun(o, nil)
		rep.Clusters = o.Clusters
	default:
		return nil, err
	}
	for i, s := range rep.Specs {
		if s.State == report.Missing {
			rep.Specs[i].NotRun = cmp.Or(o.CannotRun[s.Name], s.NotRun)
		}
	}
	return rep, incomplete(rep, err)
}

// incomplete returns an *IncompleteError if cause is set, or if specs are missing without a reason.
func incomplete(r *report.Report, cause error) error {
	s := r.Summarize()
	e := &IncompleteError{Ran: s.Planned - s.Missing, Planned: s.Planned, Cause: cause}
	if s.Missing > s.NotRun && cause == nil {
		e.Cause = fmt.Errorf("the suite exited early; see %s", LogFile)
	}
	if e.Cause == nil {
		return nil
	}
	return e
}

type run struct {
	Options
	journal      *journal
	startMonitor func()
}

// all runs the pending specs, then reruns the failed ones.
func (r *run) all(ctx context.Context) error {
	if err := r.catchUp(ctx); err != nil {
		return err
	}
	todo, exact := r.Plan, r.Exact
	if len(r.journal.history()) > 0 {
		todo, exact = r.inState(report.Missing), true // resume with the unfinished specs
	}
	if len(r.CannotRun) > 0 {
		todo = todo.where(func(s Spec) bool { return r.CannotRun[s.Name] == "" })
		exact = true
	}
	for _, rnd := range r.mainRounds(todo, exact) {
		if err := r.round(ctx, rnd); err != nil {
			return err
		}
	}
	for n := 1; n <= r.RerunFailed; n++ {
		failed := r.inState(report.Failed)
		if len(failed.Specs) == 0 {
			break
		}
		if err := r.round(ctx, round{Plan: failed, exact: true, procs: 1, number: n}); err != nil {
			return fmt.Errorf("rerunning failed specs: %w", err)
		}
	}
	return nil
}

// inState returns the specs that are in the given state, plus any that must run with them.
func (r *run) inState(state report.State) Plan {
	h := r.journal.history()
	names := map[string]bool{}
	for _, s := range h.report().InState(state) {
		names[s.Name] = true
	}
	return h.plan().only(names)
}

// write appends e to the journal, tagged with the cluster name.
func (r *run) write(e entry) error {
	e.Cluster = r.Cluster
	return r.journal.add(e)
}
