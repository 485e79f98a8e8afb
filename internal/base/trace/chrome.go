package trace

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"time"
)

// event is an event in the Chrome trace event format. Times are in microseconds since the recorder
// started.
type event struct {
	Name     string `json:"name"`
	Phase    string `json:"ph"`
	Category string `json:"cat,omitempty"`
	Time     int64  `json:"ts"`
	Duration *int64 `json:"dur,omitempty"`
	Process  int    `json:"pid"`
	Thread   int    `json:"tid"`
	Args     any    `json:"args,omitempty"`
}

// document is a trace in the JSON object format.
type document struct {
	Events []event           `json:"traceEvents"`
	Unit   string            `json:"displayTimeUnit"`
	Other  map[string]string `json:"otherData"`
}

// Mark is the prefix of every trace file.
const Mark = `{"traceEvents":[{"name":"process_name","ph":"M","ts":0,"pid":1,"tid":0,"args":{"name":"host"}}`

// host is the PID of the only process in a trace, which represents the host.
const host = 1

// Write writes the trace in the Chrome trace event format. Each lane becomes a thread, or several
// threads if its spans overlap.
func (r *Recorder) Write(w io.Writer) error {
	r.Finish()
	doc := document{Unit: "ms", Other: map[string]string{
		"began": r.began.UTC().Format(time.RFC3339Nano), "ended": r.ended.UTC().Format(time.RFC3339Nano),
	}}
	doc.Events = append(doc.Events, named("process_name", 0, "host"), sorted("process_sort_index", 0, host))
	thread := 0
	for _, lane := range byLane(r.Spans()) {
		for _, row := range rows(lane, r.began) {
			thread++
			doc.Events = append(doc.Events, named("thread_name", thread, row[0].Lane), sorted("thread_sort_index", thread, thread))
			for _, s := range row {
				doc.Events = append(doc.Events, eventOf(s, r.began, thread))
			}
		}
	}
	doc.Events = append(doc.Events, counters(r.cpu(), r.began)...)
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	if err := e.Encode(doc); err != nil {
		return fmt.Errorf("writing the trace: %w", err)
	}
	return nil
}

func named(what string, tid int, name string) event {
	return event{Name: what, Phase: "M", Process: host, Thread: tid, Args: map[string]string{"name": name}}
}

// sorted returns a metadata event that sets the display order of a process or thread.
func sorted(what string, tid, place int) event {
	return event{Name: what, Phase: "M", Process: host, Thread: tid, Args: map[string]int{"sort_index": place}}
}

func eventOf(s Span, began time.Time, tid int) event {
	start := micros(s.Start, began)
	took := micros(s.End, began) - start
	e := event{Name: s.Name, Phase: "X", Category: string(s.Kind), Time: start, Duration: &took, Process: host, Thread: tid}
	if s.Within != "" {
		if s.Args == nil {
			s.Args = map[string]string{}
		}
		s.Args["step"] = s.Within // safe to modify: Recorder.Spans returns copies
	}
	if len(s.Args) > 0 {
		e.Args = s.Args
	}
	return e
}

// counters converts samples to counter events that show CPU usage as a percentage of all CPUs.
func counters(samples []sample, began time.Time) []event {
	var events []event
	for i := 1; i < len(samples); i++ {
		a, b := samples[i-1], samples[i]
		if b.total <= a.total {
			continue
		}
		busy := 100 * float64(b.busy-a.busy) / float64(b.total-a.total)
		events = append(events, event{
			Name: "CPU busy %", Phase: "C", Time: micros(a.at, began), Process: host, Args: map[string]float64{"busy": busy},
		})
	}
	return events
}

func micros(t, began time.Time) int64 { return t.Sub(began).Microseconds() }

// byLane groups spans by lane, ordering the lanes by their first span.
func byLane(spans []Span) [][]Span {
	slices.SortStableFunc(spans, func(a, b Span) int {
		return cmp.Or(a.Start.Compare(b.Start), b.End.Compare(a.End))
	})
	var lanes [][]Span
	for _, s := range spans {
		i := slices.IndexFunc(lanes, func(lane []Span) bool { return lane[0].Lane == s.Lane })
		if i < 0 {
			i, lanes = len(lanes), append(lanes, nil)
		}
		lanes[i] = append(lanes[i], s)
	}
	return lanes
}

// rows splits a lane's spans into as few rows as possible. The input must be sorted by start time.
// Viewers cannot show partial overlaps, so the spans in each row are disjoint or nested.
func rows(spans []Span, began time.Time) [][]Span {
	var out [][]Span
	var open [][]int64 // end times of the open spans in each row
	for _, s := range spans {
		start, end := micros(s.Start, began), micros(s.End, began)
		i := slices.IndexFunc(open, func(ends []int64) bool {
			ends = slices.DeleteFunc(slices.Clone(ends), func(e int64) bool { return e <= start })
			return len(ends) == 0 || end <= ends[len(ends)-1]
		})
		if i < 0 {
			i, out, open = len(out), append(out, nil), append(open, nil)
		}
		out[i] = append(out[i], s)
		open[i] = append(slices.DeleteFunc(open[i], func(e int64) bool { return e <= start }), end)
	}
	return out
}
