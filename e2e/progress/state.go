package progress

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/e2e/timings"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

type state struct {
	started   time.Time
	known     map[string]float64 // expected seconds, by spec name
	specs     map[string]*spec
	procs     map[string]int // by cluster
	hasEvents bool           // at least one event has arrived
	lastEnd   time.Time      // when a spec last ended, or the run started

	// Total actual and estimated seconds of the passed specs, ignoring those with no estimate.
	took, expected float64
}

type spec struct {
	name, cluster string
	serial, long  bool
	phase         phase
	since         time.Time // when the spec started; valid only until it finishes
	failed        bool      // some attempt failed
	result        string    // Ginkgo state of the last attempt; empty if its process died
}

type phase int

const (
	waiting phase = iota
	running
	failing // evidence is being collected
	ended
)

func newState(known map[string]float64) *state {
	return &state{started: time.Now(), lastEnd: time.Now(), known: known, specs: map[string]*spec{}, procs: map[string]int{}}
}

// begin registers the specs that are about to run.
func (s *state) begin(b runner.Begin) {
	s.procs[b.Cluster] = b.Procs
	for _, planned := range slices.Concat(b.Specs, b.Later) {
		before := s.specs[planned.Name]
		now := &spec{name: encode.TerminalLine(planned.Name), cluster: b.Cluster, serial: planned.Serial || b.Round > 0}
		if slices.Contains(b.Long, planned.Name) {
			now.long, now.phase, now.since = true, running, time.Now()
		}
		if before != nil {
			now.failed = before.failed
		}
		s.specs[planned.Name] = now
	}
	s.inferRunning(b.Cluster)
}

// inferRunning marks a cluster's last parallel specs as running. Ginkgo does not report their start,
// but each must have a process once there are enough.
func (s *state) inferRunning(cluster string) {
	var left []*spec
	for _, sp := range s.specs {
		if sp.cluster == cluster && sp.phase != ended && !sp.serial && !sp.long {
			left = append(left, sp)
		}
	}
	if procs := s.procs[cluster]; procs < 2 || len(left) > procs {
		return
	}
	for _, sp := range left {
		if sp.phase == waiting {
			sp.phase = running
			sp.since = time.Now()
		}
	}
}

// event applies e and returns the affected spec.
func (s *state) event(cluster string, e event.Event) *spec {
	s.hasEvents = true
	sp := s.specs[e.Spec]
	if sp == nil {
		sp = &spec{name: encode.TerminalLine(e.Spec)}
		s.specs[e.Spec] = sp
	}
	sp.cluster = cluster
	switch e.Kind {
	case event.Start:
		sp.phase = running
		sp.since = time.Now().Add(-time.Duration(e.Seconds * float64(time.Second)))
	case event.Failing:
		sp.phase = failing
	case event.End:
		sp.phase, sp.result = ended, e.State
		sp.failed = sp.failed || runner.Failed(e.State)
		if known, ok := s.known[e.Spec]; ok && e.State == "passed" {
			s.took, s.expected = s.took+e.Seconds, s.expected+known
		}
		s.lastEnd = time.Now()
		s.inferRunning(cluster)
	}
	return sp
}

// counts holds the number of specs in each state.
type counts struct{ total, done, failed, flaky, skipped, notRun, lost, running int }

func (s *state) counts() counts {
	c := counts{total: len(s.specs)}
	for _, sp := range s.specs {
		switch sp.phase {
		case running, failing:
			c.running++
		case ended:
			if sp.result == "interrupted" {
				continue
			}
			c.done++
			switch {
			case sp.failed && sp.result == "passed":
				c.flaky++
			case sp.failed:
				c.failed++
			case sp.result == "skipped":
				c.skipped++
			case sp.result == report.AttemptNotRun:
				c.notRun++
			case sp.result == "":
				c.lost++
			}
		}
	}
	return c
}

// running returns the running specs, longest-running first.
func (s *state) running() []*spec {
	out := xslices.Filter(slices.Collect(maps.Values(s.specs)), func(sp *spec) bool { return sp.phase == running || sp.phase == failing })
	slices.SortFunc(out, func(a, b *spec) int {
		return cmp.Or(a.since.Compare(b.since), strings.Compare(a.name, b.name))
	})
	return out
}

// left estimates the remaining time. It returns 0 if most remaining specs have no known duration.
func (s *state) left(now time.Time) time.Duration {
	scale := 1.0
	if s.expected > 60 { // enough data to adjust for the host's speed
		scale = min(max(s.took/s.expected, 0.5), 3)
	}
	work := map[string]*timings.Work{}
	known, unknown := 0, 0
	for name, sp := range s.specs {
		if sp.phase == ended {
			continue
		}
		w := work[sp.cluster]
		if w == nil {
			w = &timings.Work{Procs: s.procs[sp.cluster]}
			work[sp.cluster] = w
		}
		seconds, ok := s.known[name]
		if ok {
			known++
		} else {
			unknown++
			seconds = timings.Unknown
		}
		seconds *= scale
		switch {
		case sp.long:
			w.Long = append(w.Long, max(0, seconds-now.Sub(sp.since).Seconds()))
		case sp.phase != waiting:
			w.Running = append(w.Running, max(0, seconds-now.Sub(sp.since).Seconds()))
		case sp.serial:
			w.Serial = append(w.Serial, seconds)
		default:
			w.Parallel = append(w.Parallel, seconds)
		}
	}
	var longest time.Duration
	if known >= unknown {
		for _, w := range work {
			longest = max(longest, w.Left())
		}
	}
	return longest
}
