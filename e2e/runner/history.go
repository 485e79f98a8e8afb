package runner

import (
	"errors"
	"os"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// history holds the entries of a journal.
type history []entry

// plan returns the list of all specs in the run.
func (h history) plan() Plan { return *h[0].Begin.Plan }

func (h history) report() *report.Report {
	first := h[0]
	r := &report.Report{
		APIVersion: report.APIVersion, Kind: report.Kind,
		Suite: first.Begin.Suite, Started: first.Time, Ended: first.Time,
		Procs: first.Begin.Procs, Seed: first.Begin.Seed, Filter: first.Begin.Filter,
	}
	specs, over := newSpecs(h.plan()), true
	for i, e := range h {
		if e.Time.After(r.Ended) {
			r.Ended = e.Time
		}
		switch e.Kind {
		case kindBegin:
			if i > 0 && e.Begin.Round == 0 && !e.Begin.Continues {
				r.Resumed++
			}
			r.Clusters, r.Parts = addNew(r.Clusters, e.Begin.Clusters), addNew(r.Parts, e.Begin.Parts)
			r.Interrupted, over = "", false
			clear(specs.open) // unfinished attempts belong to a process that has exited
		case kindOver:
			r.Interrupted, over = e.Message, true
		case kindIncident:
			r.Incidents = append(r.Incidents, report.Incident{Time: e.Time, Text: e.Message})
		case kindCorrection, kindEvidence:
			specs.amend(e)
		default:
			specs.add(e)
		}
	}
	r.Specs = specs.all()
	if !over && slices.ContainsFunc(r.Specs, func(s report.Spec) bool { return s.State == report.Missing }) {
		r.Interrupted = errLost.Error()
	}
	return r
}

// errLost is the error for a run whose journal ends abruptly.
var errLost = errors.New("the runner was killed")

// Recorded builds a report from the journal in dir. It returns nil if the run never started.
func Recorded(dir string) (*report.Report, error) {
	h, err := readJournal(dir)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, errNotStarted) {
		return nil, nil //nolint:nilnil // a run that never started is not an error
	}
	if err != nil {
		return nil, err
	}
	return h.report(), nil
}

// specs collects attempts by spec name.
type specs struct {
	list []*report.Spec // in plan order, followed by unplanned specs
	by   map[string]*report.Spec
	open map[string]int // spec name -> index of the unfinished attempt
}

func newSpecs(p Plan) *specs {
	s := &specs{by: map[string]*report.Spec{}, open: map[string]int{}}
	for _, spec := range p.Specs {
		s.spec(spec.Name, spec.Labels)
	}
	return s
}

// spec returns the named spec, adding it if necessary.
func (s *specs) spec(name string, labels []string) *report.Spec {
	if spec := s.by[name]; spec != nil {
		return spec
	}
	spec := &report.Spec{Name: name, Labels: labels}
	s.list, s.by[name] = append(s.list, spec), spec
	return spec
}

// add applies an event to its spec.
func (s *specs) add(e entry) {
	spec := s.spec(e.Spec, e.Labels)
	at, ok := s.open[e.Spec]
	if !ok && e.Kind == event.End && e.State == "passed" {
		return // ignore a "passed" event for a spec that never started
	}
	if !ok || e.Kind == event.Start {
		at = len(spec.Attempts)
		spec.Attempts = append(spec.Attempts, report.Attempt{Cluster: e.Cluster, Proc: e.Proc, Started: e.began()})
		s.open[e.Spec] = at
	}
	a := &spec.Attempts[at]
	if e.Evidence != "" {
		a.Evidence = e.Evidence
	}
	if e.Message != "" {
		a.Message, a.Location = e.Message, e.Location
	}
	if e.Kind == event.End {
		a.State, a.Seconds, a.Output = e.attemptState(), e.Seconds, e.Output
		delete(s.open, e.Spec)
	}
}

// amend applies an entry to the last attempt of its spec.
func (s *specs) amend(e entry) {
	spec := s.by[e.Spec]
	if spec == nil || len(spec.Attempts) == 0 {
		return
	}
	a := &spec.Attempts[len(spec.Attempts)-1]
	if e.Kind == kindEvidence {
		a.Evidence = e.Evidence
		return
	}
	*a = report.Attempt{
		Cluster: a.Cluster, Evidence: a.Evidence, Proc: e.Proc, Started: e.began(),
		State: e.attemptState(), Seconds: e.Seconds, Message: e.Message, Location: e.Location, Output: e.Output,
	}
}

// stateInterrupted is the state of an attempt that had no chance to finish.
const stateInterrupted = "interrupted"

// suiteTimeout starts Ginkgo's message for a spec that was running when the time limit ended the run.
const suiteTimeout = "A suite timeout occurred"

// attemptState returns the state of the attempt that e ends. A spec that the run's time limit cut off
// has not failed, although Ginkgo gives it the same state as one that exceeded its own limit.
func (e entry) attemptState() string {
	if e.State == "timedout" && strings.HasPrefix(e.Message, suiteTimeout) {
		return stateInterrupted
	}
	return e.State
}

// began derives the spec's start time from the event's time and duration.
func (e entry) began() time.Time {
	return e.Time.Add(-time.Duration(e.Seconds * float64(time.Second)))
}

// all returns the specs with their final states.
func (s *specs) all() []report.Spec {
	out := make([]report.Spec, len(s.list))
	for i, spec := range s.list {
		spec.State = stateOf(spec.Attempts)
		spec.NotRun = whyNotRun(*spec)
		out[i] = *spec
	}
	return out
}

// whyNotRun returns the reason why a spec could not run, if that is why it is missing.
func whyNotRun(spec report.Spec) string {
	if spec.State != report.Missing {
		return ""
	}
	if n := len(spec.Attempts); n > 0 && spec.Attempts[n-1].State == report.AttemptNotRun { // from an earlier release
		return spec.Attempts[n-1].Message
	}
	return spec.NotRun
}

// failedStates lists the Ginkgo states that count as failures. It excludes "interrupted", because
// such a spec had no chance to finish.
var failedStates = []string{"failed", "panicked", "timedout", "aborted"}

// Failed reports whether a Ginkgo state counts as a failure.
func Failed(state string) bool { return slices.Contains(failedStates, state) }

// stateOf derives a spec's state from its attempts.
func stateOf(attempts []report.Attempt) report.State {
	states := sets.New(xslices.Map(attempts, func(a report.Attempt) string { return a.State })...)
	failed := states.HasAny(failedStates...)
	switch {
	case failed && states.Has("passed"):
		return report.Flaky
	case failed:
		return report.Failed
	case states.Has("passed"):
		return report.Passed
	case states.Has("skipped"):
		return report.Skipped
	default:
		return report.Missing
	}
}
