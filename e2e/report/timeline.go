package report

import (
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// Heights in pixels.
const (
	laneHeight = 16
	axisHeight = 22
)

// timeline is the chart for one cluster. It has a lane per parallel process and a bar per attempt.
// The bar of an unfinished attempt extends to the end of the run. All timelines in a report share
// one scale. X positions and widths are percentages.
type timeline struct {
	Cluster string
	Height  int
	Ticks   []tick
	Lanes   []lane
	Bars    []bar
	Marks   []tick // incidents
	// Busy is the percentage of the run that the parallel Ginkgo processes spent running specs.
	Busy int
}

type tick struct {
	X    float64
	Text string
}

type lane struct {
	Proc int
	Y    int
}

type bar struct {
	ID       int // index of the spec
	State    State
	X, Width float64
	Y        int
	Text     string
}

// timelines builds one timeline per cluster. r.Specs must already be sorted by name, because each
// bar refers to its spec by index.
func timelines(r *Report) []timeline {
	from, to := r.span()
	if !to.After(from) {
		return nil
	}
	at := func(t time.Time) float64 { return 100 * t.Sub(from).Seconds() / to.Sub(from).Seconds() }
	var all []timeline
	for _, name := range r.clusterNames() {
		t := timeline{Cluster: name, Ticks: ticks(to.Sub(from))}
		t.lanes(r, name)
		busy := 0.0
		for id, a := range r.startedAttempts() {
			if a.Cluster != name {
				continue
			}
			took := a.Seconds
			if a.State == "" {
				took = to.Sub(a.Started).Seconds()
			}
			busy += took
			x := at(a.Started)
			s, state := r.Specs[id], a.state()
			if state == Failed && s.State == ExpectedFailure {
				state = ExpectedFailure
			}
			t.Bars = append(t.Bars, bar{
				ID: id, State: state, X: x, Width: max(0.1, min(100-x, 100*took/to.Sub(from).Seconds())),
				Y:    t.y(a.Proc) + 2,
				Text: fmt.Sprintf("%s\n%s, from +%s, %s", s.Name, a.word(), status.Short(a.Started.Sub(from)), shortSeconds(took)),
			})
		}
		t.Busy = int(100 * busy / (to.Sub(from).Seconds() * float64(max(1, len(t.Lanes)))))
		for _, i := range r.Incidents {
			if x := at(i.Time); x >= 0 && x <= 100 {
				t.Marks = append(t.Marks, tick{x, plain(i.Text)})
			}
		}
		all = append(all, t)
	}
	return all
}

// startedAttempts yields each started attempt with the index of its spec.
func (r *Report) startedAttempts() iter.Seq2[int, Attempt] {
	return func(yield func(int, Attempt) bool) {
		for id, s := range r.Specs {
			for _, a := range s.Attempts {
				if !a.Started.IsZero() && !yield(id, a) {
					return
				}
			}
		}
	}
}

// state maps the attempt's Ginkgo state to a State.
func (a Attempt) state() State {
	switch a.State {
	case "passed":
		return Passed
	case "skipped":
		return Skipped
	case "", AttemptNotRun:
		return Missing
	default:
		return Failed
	}
}

// span returns the time range that covers the run and all of its attempts.
func (r *Report) span() (from, to time.Time) {
	from, to = r.Started, r.Ended
	for _, a := range r.startedAttempts() {
		if from.IsZero() || a.Started.Before(from) {
			from = a.Started
		}
		if end := a.Started.Add(time.Duration(a.Seconds * float64(time.Second))); end.After(to) {
			to = end
		}
	}
	return from, to
}

// clusterNames returns the clusters that ran at least one attempt, in report order.
func (r *Report) clusterNames() []string {
	names := xslices.Map(r.Clusters, func(c Cluster) string { return c.Name })
	ran := map[string]bool{}
	for _, a := range r.startedAttempts() {
		ran[a.Cluster] = true
		if !slices.Contains(names, a.Cluster) {
			names = append(names, a.Cluster)
		}
	}
	return slices.DeleteFunc(names, func(n string) bool { return !ran[n] })
}

// lanes adds a lane for each process that ran a spec on the cluster.
func (t *timeline) lanes(r *Report, cluster string) {
	var procs []int
	for _, a := range r.startedAttempts() {
		if a.Cluster == cluster && !slices.Contains(procs, a.Proc) {
			procs = append(procs, a.Proc)
		}
	}
	slices.Sort(procs)
	for i, p := range procs {
		t.Lanes = append(t.Lanes, lane{p, axisHeight + i*laneHeight})
	}
	t.Height = axisHeight + len(procs)*laneHeight
}

func (t *timeline) y(proc int) int {
	return t.Lanes[slices.IndexFunc(t.Lanes, func(l lane) bool { return l.Proc == proc })].Y
}

// tickSteps lists the round intervals allowed between ticks.
var tickSteps = []time.Duration{
	time.Second, 2 * time.Second, 5 * time.Second, 10 * time.Second, 15 * time.Second, 30 * time.Second,
	time.Minute, 2 * time.Minute, 5 * time.Minute, 10 * time.Minute, 15 * time.Minute, 30 * time.Minute,
	time.Hour, 2 * time.Hour, 6 * time.Hour, 12 * time.Hour, 24 * time.Hour,
}

// ticks returns the ticks for a time axis of the given length. It divides the axis into at most ten
// steps, unless every interval in tickSteps is too short.
func ticks(length time.Duration) []tick {
	step := tickSteps[len(tickSteps)-1]
	if i := slices.IndexFunc(tickSteps, func(s time.Duration) bool { return length/s <= 10 }); i >= 0 {
		step = tickSteps[i]
	}
	step *= 1 + length/step/20
	var all []tick
	for at := time.Duration(0); at < length; at += step {
		all = append(all, tick{100 * at.Seconds() / length.Seconds(), tickText(at)})
	}
	return all
}

// tickText formats d compactly, such as 0, 30s, 4m, 1m30s or 2h15m.
func tickText(d time.Duration) string {
	if d == 0 {
		return "0"
	}
	return noZeros.Replace(d.String())
}

var noZeros = strings.NewReplacer("h0m0s", "h", "m0s", "m")
