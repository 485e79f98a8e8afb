package trace_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/trace"
)

// event is a Chrome trace event as a viewer reads it.
type event struct {
	Name string
	Ph   string
	Cat  string
	Ts   *int64
	Dur  *int64
	Pid  *int
	Tid  *int
	Args map[string]any
}

type document struct {
	TraceEvents []event
	OtherData   map[string]string
}

// written returns a recorder's trace after checking that viewers can read it.
func written(t *testing.T, r *trace.Recorder) document {
	t.Helper()
	var out bytes.Buffer
	if err := r.Write(&out); err != nil {
		t.Fatal(err)
	}
	var doc document
	d := json.NewDecoder(&out)
	if err := d.Decode(&doc); err != nil {
		t.Fatal(err)
	}
	named := map[string]bool{}
	for _, e := range doc.TraceEvents {
		if e.Pid == nil || e.Tid == nil || e.Ts == nil || e.Name == "" {
			t.Fatalf("an event lacks fields: %+v", e)
		}
		thread := fmt.Sprint(*e.Pid, "/", *e.Tid)
		switch {
		case e.Ph == "M":
			named[e.Name+" "+thread] = true
			continue
		case e.Ph == "X" && (e.Dur == nil || *e.Dur < 0):
			t.Errorf("no duration: %+v", e)
		case e.Ph != "X":
			t.Errorf("unknown phase: %+v", e)
		}
		if !named["thread_name "+thread] || !named[fmt.Sprint("process_name ", *e.Pid, "/0")] {
			t.Errorf("%q is in a thread or process that has no name yet", e.Name)
		}
	}
	return doc
}

// threads returns the span names in each thread, by thread ID.
func (d document) threads() map[int][]string {
	all := map[int][]string{}
	for _, e := range d.TraceEvents {
		if e.Ph != "M" {
			all[*e.Tid] = append(all[*e.Tid], e.Name)
		}
	}
	return all
}

func (d document) names(metadata string) []string {
	var names []string
	for _, e := range d.TraceEvents {
		if e.Ph == "M" && e.Name == metadata {
			names = append(names, e.Args["name"].(string))
		}
	}
	return names
}

// recorded runs f in a synctest bubble.
func recorded(t *testing.T, f func(r *trace.Recorder)) *trace.Recorder {
	t.Helper()
	var r *trace.Recorder
	synctest.Test(t, func(*testing.T) {
		r = trace.New()
		f(r)
		r.Finish()
	})
	return r
}

func TestWrite(t *testing.T) {
	r := recorded(t, func(r *trace.Recorder) {
		ctx := trace.NewContext(t.Context(), r)
		step := trace.Start(ctx, trace.Step, "plan", "nodes")
		time.Sleep(1500 * time.Microsecond)
		act := trace.Start(ctx, trace.Act, "c-1", "start")
		time.Sleep(time.Millisecond)
		act.EndWith(errors.New("broken"))
		step.End()
	})
	doc := written(t, r)
	if diff := cmp.Diff([]string{"host"}, doc.names("process_name")); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"plan", "c-1"}, doc.names("thread_name")); diff != "" {
		t.Error(diff)
	}
	found := 0
	for _, e := range doc.TraceEvents {
		switch {
		case e.Ph == "X" && e.Name == "start":
			found++
			if *e.Ts != 1500 || *e.Dur != 1000 || e.Cat != "act" || e.Args["error"] != "broken" {
				t.Errorf("got %+v at %d for %d", e, *e.Ts, *e.Dur)
			}
		case e.Ph == "X" && e.Name == "nodes":
			found++
			if *e.Ts != 0 || *e.Dur != 2500 || e.Cat != "step" {
				t.Errorf("got %+v", e)
			}
		}
	}
	if found != 2 {
		t.Errorf("%d of 2 events", found)
	}
	if _, err := time.Parse(time.RFC3339Nano, doc.OtherData["began"]); err != nil {
		t.Error(err)
	}
}

// Overlapping spans in a lane get separate threads. Nested spans stay in the same thread.
func TestOverlappingSpansGetSeparateRows(t *testing.T) {
	r := recorded(t, func(r *trace.Recorder) {
		at := func(ms int) time.Time { return time.Now().Add(time.Duration(ms) * time.Millisecond) }
		for _, s := range []struct {
			name     string
			from, to int
		}{{"outer", 0, 10}, {"inner", 2, 5}, {"over the edge", 4, 12}, {"after", 10, 11}} {
			r.Add(trace.Span{Lane: "l", Name: s.name, Start: at(s.from), End: at(s.to)})
		}
	})
	var rows [][]string
	for _, names := range written(t, r).threads() {
		rows = append(rows, names)
	}
	slices.SortFunc(rows, func(a, b []string) int { return strings.Compare(a[0], b[0]) })
	want := [][]string{{"outer", "inner", "after"}, {"over the edge"}}
	if diff := cmp.Diff(want, rows); diff != "" {
		t.Error(diff)
	}
}

func TestWithoutRecorder(t *testing.T) {
	var r *trace.Recorder
	r.Finish()
	ctx := t.Context()
	if allocs := testing.AllocsPerRun(100, func() {
		defer trace.Start(ctx, trace.Act, "n", "wait").End()
	}); allocs != 0 {
		t.Errorf("%v allocations where nobody records", allocs)
	}
}

func TestManyAtOnce(t *testing.T) {
	r := trace.New()
	ctx := trace.NewContext(t.Context(), r)
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			for range 100 {
				trace.Start(ctx, trace.Act, "n", "x").End()
				_ = r.Spans()
			}
		})
	}
	group.Wait()
	if n := len(r.Spans()); n != 800 {
		t.Errorf("%d spans", n)
	}
	written(t, r)
}
