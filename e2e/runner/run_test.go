//go:build integration

package runner_test

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/wait"
)

// options returns the options for running the specs with the given labels.
func options(t *testing.T, p runner.Program, labels string) runner.Options {
	t.Helper()
	filter := report.Filter{Labels: labels}
	plan, err := runner.MakePlan(t.Context(), p, filter)
	if err != nil {
		t.Fatal(err)
	}
	return runner.Options{
		Program: p, Suite: "tiny", Cluster: "one", Dir: filepath.Join(t.TempDir(), "report"),
		Filter: filter, Plan: plan, Procs: 2, Seed: 7, Grace: 20 * time.Second,
	}
}

// outcome maps each spec in a report to its state, followed by the states of its attempts.
func outcome(r *report.Report) map[string]string {
	out := map[string]string{}
	for _, s := range r.Specs {
		words := []string{string(s.State) + ":"}
		for _, a := range s.Attempts {
			words = append(words, cmpOr(a.State, "none"))
		}
		out[strings.TrimPrefix(s.Name, "tiny ")] = strings.TrimSuffix(strings.Join(words, " "), ":")
	}
	return out
}

func cmpOr(text, other string) string {
	if text == "" {
		return other
	}
	return text
}

func spec(t *testing.T, r *report.Report, name string) report.Spec {
	t.Helper()
	i := slices.IndexFunc(r.Specs, func(s report.Spec) bool { return s.Name == "tiny "+name })
	if i < 0 {
		t.Fatalf("no spec %q in %v", name, outcome(r))
	}
	return r.Specs[i]
}

var plain = map[string]string{
	"passes":                 "passed: passed",
	"passes (too) [odd] a|b": "passed: passed",
	"runs alone":             "passed: passed",
	"fails":                  "failed: failed",
	"panics":                 "failed: panicked",
	"skips itself":           "skipped: skipped",
}

func TestRun(t *testing.T) {
	for _, procs := range []int{1, 3} {
		t.Run(fmt.Sprint(procs), func(t *testing.T) {
			t.Parallel()
			rec := &recorder{}
			o := options(t, program(t), "plain")
			o.Procs, o.Watch = procs, rec
			r, err := runner.Run(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(plain, outcome(r)); diff != "" {
				t.Errorf("outcome (-want +got):\n%s", diff)
			}
			for _, s := range r.Specs {
				line := fmt.Sprintf("end %s %s", strings.TrimPrefix(s.Name, "tiny "), s.Attempts[0].State)
				if reported := slices.DeleteFunc(rec.all(), func(l string) bool { return l != line }); len(reported) != 1 {
					t.Errorf("%q was told %d times", line, len(reported))
				}
			}
			a := spec(t, r, "fails").Attempts[0]
			if a.Message != "one is not two" || !strings.Contains(a.Output, "what it wrote") || !strings.Contains(a.Location, "suite_test.go:") {
				t.Errorf("the failure is told as %+v", a)
			}
			if a := spec(t, r, "panics").Attempts[0]; !strings.Contains(a.Message, "at the disco") {
				t.Errorf("the panic is told as %+v", a)
			}
			if a := spec(t, r, "skips itself").Attempts[0]; a.Message != "not on this host" {
				t.Errorf("the skip is told as %+v", a)
			}
			if len(r.Incidents) > 0 || r.Interrupted != "" || r.Seed != 7 || r.Procs != procs {
				t.Errorf("report: %+v", r)
			}
		})
	}
}

// recorder is a Watch that records all calls.
type recorder struct {
	mu     sync.Mutex
	lines  []string
	onEach func(event.Event)
}

func (r *recorder) add(line string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lines = append(r.lines, line)
}

func (r *recorder) Begin(b runner.Begin) {
	r.add(fmt.Sprintf("begin %d: %d specs, %d procs", b.Round, len(b.Specs), b.Procs))
}

func (r *recorder) Event(_ string, e event.Event) {
	r.add(strings.TrimSpace(fmt.Sprintf("%s %s %s", e.Kind, strings.TrimPrefix(e.Spec, "tiny "), e.State)))
	if r.onEach != nil {
		r.onEach(e)
	}
}

func (r *recorder) Incident(_, text string) { r.add("incident " + text) }

func (r *recorder) all() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.lines)
}

func TestRerun(t *testing.T) {
	for name, test := range map[string]struct {
		labels string
		want   map[string]string
	}{
		"by the runner": {"flaky || bad", map[string]string{
			"fails at first": "flaky: failed passed",
			"fails":          "failed: failed failed failed",
			"panics":         "failed: panicked panicked panicked",
		}},
		"by Ginkgo": {"stubborn", map[string]string{"fails at first and tries again itself": "flaky: failed passed"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := options(t, program(t), test.labels)
			o.RerunFailed = 2
			r, err := runner.Run(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, outcome(r)); diff != "" {
				t.Errorf("outcome (-want +got):\n%s", diff)
			}
		})
	}
}

// whenHanging calls a function once the hanging spec has started.
func whenHanging(t *testing.T, p runner.Program, do func()) {
	t.Helper()
	path := filepath.Join(dirOf(p), "hanging")
	done := make(chan struct{})
	go func() {
		defer close(done)
		for wait.For(t.Context(), 10*time.Millisecond) {
			if _, err := os.Stat(path); err == nil {
				do()
				return
			}
		}
	}()
	t.Cleanup(func() { <-done })
}

// dirOf returns the directory in which the specs write files.
func dirOf(p runner.Program) string { return strings.TrimPrefix(p.Env[0], "SUITE_DIR=") }

func TestInterrupt(t *testing.T) {
	stop := errors.New("enough")
	for _, procs := range []int{1, 2} {
		t.Run(fmt.Sprint(procs), func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancelCause(t.Context())
			o := options(t, program(t), "hang || timed")
			o.Procs = procs
			whenHanging(t, o.Program, func() { cancel(stop) })
			r, err := runner.Run(ctx, o)
			var incomplete *runner.IncompleteError
			if !errors.As(err, &incomplete) || !errors.Is(err, stop) || incomplete.Planned != 8 {
				t.Fatalf("error: %v, outcome %q", err, outcome(r))
			}
			if s := spec(t, r, "hangs"); s.State != report.Missing || s.Attempts[0].State != "interrupted" {
				t.Errorf("the spec that hangs is %+v", s)
			}
			if r.Interrupted != "enough" || len(r.Incidents) > 0 {
				t.Errorf("interrupted: %q, incidents %+v", r.Interrupted, r.Incidents)
			}
			if _, err := os.Stat(filepath.Join(dirOf(o.Program), "cleaned")); err != nil {
				t.Errorf("the spec did not clean up: %v", err)
			}
			resume(t, o, incomplete.Ran)
		})
	}
}

// resume continues an interrupted run and lets the hanging spec finish.
func resume(t *testing.T, o runner.Options, ran int) {
	t.Helper()
	release(t, o.Program)
	rec := &recorder{}
	o.Watch, o.Resume = rec, true
	r, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if want := fmt.Sprintf("begin 0: %d specs, %d procs", 8-ran, min(8-ran, o.Procs)); rec.all()[0] != want {
		t.Errorf("first heard: %q, want %q", rec.all()[0], want)
	}
	if got := outcome(r)["hangs"]; got != "passed: interrupted passed" {
		t.Errorf("the spec that hung: %s", got)
	}
	if r.Resumed != 1 || r.Interrupted != "" {
		t.Errorf("resumed %d times, interrupted %q", r.Resumed, r.Interrupted)
	}
	for _, s := range r.Specs {
		if s.State != report.Passed {
			t.Errorf("%s: %s", s.Name, s.State)
		}
	}
}

// TestFollowed checks that finished specs are reported while others still run.
func TestFollowed(t *testing.T) {
	o := options(t, program(t), "hang || timed")
	o.Deadline = time.Now().Add(time.Minute)
	rec := &recorder{}
	rec.onEach = func(e event.Event) {
		if strings.HasPrefix(e.Spec, "tiny takes its time") {
			_ = os.WriteFile(filepath.Join(dirOf(o.Program), "never"), nil, 0o644)
		}
	}
	o.Watch = rec
	r, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if got := outcome(r)["hangs"]; got != "passed: passed" {
		t.Errorf("the spec that waits for others' ends: %s", got)
	}
	if reported := slices.DeleteFunc(rec.all(), func(l string) bool { return !strings.HasPrefix(l, "end ") }); len(reported) != 8 {
		t.Errorf("told: %q", reported)
	}
}

func TestKill(t *testing.T) {
	for name, test := range map[string]struct {
		grace time.Duration
		do    func(cancel func(), kill chan struct{})
		want  string
	}{
		"at once":         {time.Minute, func(_ func(), kill chan struct{}) { close(kill) }, "killed"},
		"a second signal": {time.Minute, func(cancel func(), kill chan struct{}) { cancel(); close(kill) }, ""},
		"out of patience": {
			50 * time.Millisecond, func(cancel func(), _ chan struct{}) { cancel() },
			"context canceled; killed the suite because it did not exit within 50ms",
		},
	} {
		for _, procs := range []int{1, 2} {
			t.Run(fmt.Sprint(name, " ", procs), func(t *testing.T) {
				t.Parallel()
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				kill := make(chan struct{})
				o := options(t, program(t), "deaf || odd")
				o.Procs, o.Kill, o.Grace = procs, kill, test.grace
				whenHanging(t, o.Program, func() { test.do(cancel, kill) })
				r, err := runner.Run(ctx, o)
				if want := " of 2 specs ran: " + test.want; err == nil || !strings.Contains(err.Error(), want) {
					t.Fatalf("error %v, want %s", err, want)
				}
				if len(r.Incidents) > 0 {
					t.Errorf("incidents: %+v", r.Incidents)
				}
				if got := outcome(r)["ignores everybody"]; got != "missing" {
					t.Errorf("the spec that was killed: %s", got)
				}
			})
		}
	}
}

func TestDeadProcess(t *testing.T) {
	for _, procs := range []int{1, 2} {
		t.Run(fmt.Sprint(procs), func(t *testing.T) {
			t.Parallel()
			rec := &recorder{}
			o := options(t, program(t), "die")
			o.Procs, o.Watch = procs, rec
			r, err := runner.Run(t.Context(), o)
			var incomplete *runner.IncompleteError
			if !errors.As(err, &incomplete) {
				t.Fatalf("error: %v", err)
			}
			if got := outcome(r)["is killed at first"]; got != "missing" {
				t.Errorf("the spec that was killed: %s", got)
			}
			o.Resume = true
			if r, err = runner.Run(t.Context(), o); err != nil {
				t.Fatal(err)
			}
			if got := outcome(r)["is killed at first"]; got != "passed: passed" {
				t.Errorf("the spec that was killed, resumed: %s", got)
			}
		})
	}
}

func TestOrderedTogether(t *testing.T) {
	o := options(t, program(t), "ordered")
	if _, err := runner.Run(t.Context(), o); err == nil {
		t.Fatal("the dead process was not noticed")
	}
	o.Resume = true
	r, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{"in order begins": "passed: passed passed", "in order goes on": "passed: passed"}
	if diff := cmp.Diff(want, outcome(r)); diff != "" {
		t.Errorf("outcome (-want +got):\n%s", diff)
	}
}

func TestEvidence(t *testing.T) {
	for name, test := range map[string]struct {
		procs     int
		err       error
		incidents int
	}{"serial": {1, nil, 0}, "parallel": {2, nil, 0}, "incomplete": {2, errors.New("no node answers"), 1}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			o := options(t, program(t), "evidence || odd")
			o.Procs = test.procs
			var calls []string
			o.Evidence = func(ctx context.Context, e event.Event, began time.Time) (string, error) {
				if began.IsZero() || began.After(e.Time) {
					t.Errorf("it began at %v and failed at %v", began, e.Time)
				}
				if _, ok := ctx.Deadline(); !ok || e.Message != "look at me" {
					t.Errorf("asked for evidence with %v of %+v", ctx, e)
				}
				calls = append(calls, fmt.Sprint("evidence ", e.Namespaces))
				return "failures/it", test.err
			}
			o.CleanUp = func(_ context.Context, e event.Event) error {
				calls = append(calls, fmt.Sprint("clean up ", e.Namespaces))
				return nil
			}
			r, err := runner.Run(t.Context(), o)
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff([]string{"evidence [tiny-1]", "clean up [tiny-1]"}, calls); diff != "" {
				t.Errorf("calls (-want +got):\n%s", diff)
			}
			if a := spec(t, r, "keeps its namespace").Attempts[0]; a.Evidence != "failures/it" || a.State != "failed" {
				t.Errorf("the attempt is %+v", a)
			}
			if len(r.Incidents) != test.incidents {
				t.Errorf("incidents: %+v", r.Incidents)
			}
		})
	}
}

func TestSuiteThatCannotStart(t *testing.T) {
	o := options(t, program(t), "plain")
	o.Env = append(o.Env, "SUITE_BROKEN=1")
	r, err := runner.Run(t.Context(), o)
	if _, ok := errors.AsType[*runner.IncompleteError](err); !ok {
		t.Fatalf("got error %v, want an incomplete run", err)
	}
	failed := r.InState(report.Failed)
	if len(failed) != 1 || failed[0].Name != "[BeforeSuite]" || failed[0].Message() != "no cluster here" {
		t.Errorf("got the failures %+v, want that of BeforeSuite", failed)
	}
	if missing := r.Summarize().Missing; missing != 6 {
		t.Errorf("got %d missing specs, want 6", missing)
	}
}

// TestLargeOutput checks that a spec with huge output cannot fill the runner's memory.
func TestLargeOutput(t *testing.T) {
	r, err := runner.Run(t.Context(), options(t, program(t), "much"))
	if err != nil {
		t.Fatal(err)
	}
	a := spec(t, r, "says very much").Attempts[0]
	if a.State != "failed" || len(a.Output) < 100<<10 || len(a.Output) > 256<<10 || len(a.Message) < 10<<10 || len(a.Message) > 65<<10 {
		t.Errorf("%s, %d bytes of message, %d of output", a.State, len(a.Message), len(a.Output))
	}
}

func TestWorkDir(t *testing.T) {
	for _, procs := range []int{1, 2} {
		o := options(t, program(t), "place || odd")
		o.Procs, o.WorkDir = procs, filepath.Join(t.TempDir(), "it's here")
		if err := os.Mkdir(o.WorkDir, 0o755); err != nil {
			t.Fatal(err)
		}
		if _, err := runner.Run(t.Context(), o); err != nil {
			t.Fatal(err)
		}
		if _, err := os.Stat(filepath.Join(o.WorkDir, "here")); err != nil {
			t.Errorf("%d processes: %v", procs, err)
		}
	}
}

func TestDeadline(t *testing.T) {
	o := options(t, program(t), "hang")
	o.Deadline = time.Now().Add(time.Second)
	r, err := runner.Run(t.Context(), o)
	if err == nil || !strings.Contains(err.Error(), "Suite Timeout Elapsed") {
		t.Errorf("error: %v", err)
	}
	if got, want := outcome(r)["hangs"], "missing: interrupted"; got != want {
		t.Errorf("the spec that was cut off: got %q, want %q", got, want)
	}

	release(t, o.Program)
	o.Resume, o.Deadline = true, time.Time{}
	if r, err = runner.Run(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	if got, want := outcome(r)["hangs"], "passed: interrupted passed"; got != want {
		t.Errorf("the spec that was cut off, resumed: got %q, want %q", got, want)
	}
}

func TestASpecThatExceedsItsOwnLimitFails(t *testing.T) {
	r, err := runner.Run(t.Context(), options(t, program(t), "overdue"))
	if err != nil {
		t.Fatal(err)
	}
	if got, want := outcome(r)["exceeds its own limit"], "failed: timedout"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// release lets the hanging spec finish.
func release(t *testing.T, p runner.Program) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(dirOf(p), "never"), nil, 0o644); err != nil {
		t.Error(err)
	}
}

// TestDeadlineCoversReruns checks that failed specs are not rerun after the deadline.
func TestDeadlineCoversReruns(t *testing.T) {
	o := options(t, program(t), "hang")
	o.Deadline, o.RerunFailed = time.Now().Add(time.Second), 3
	r, err := runner.Run(t.Context(), o)
	if got := outcome(r)["hangs"]; got != "missing: interrupted" {
		t.Errorf("the spec that hangs: %s (%v)", got, err)
	}
	rec := &recorder{}
	o.Resume, o.Watch = true, rec
	if _, err := runner.Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "the run timed out") {
		t.Errorf("error: %v", err)
	}
	if reported := rec.all(); len(reported) > 0 {
		t.Errorf("told %q", reported)
	}
}

// TestHungSuiteIsKilledAtDeadline checks that a hung suite is killed.
func TestHungSuiteIsKilledAtDeadline(t *testing.T) {
	o := options(t, program(t), "deaf")
	o.Deadline, o.Grace, o.Procs = time.Now().Add(time.Second), time.Second, 1
	_, err := runner.Run(t.Context(), o)
	if err == nil || !strings.Contains(err.Error(), "the run timed out; killed the suite because it did not exit within 1s") {
		t.Errorf("error: %v", err)
	}
}

func TestBadInput(t *testing.T) {
	p := program(t)
	if _, err := runner.MakePlan(t.Context(), p, report.Filter{Labels: "(("}); err == nil || !strings.Contains(err.Error(), "planning the suite: ") {
		t.Errorf("a bad filter: %v", err)
	}
	gone := runner.Program{Path: "/nowhere/e2e.test"}
	if _, err := runner.MakePlan(t.Context(), gone, report.Filter{}); err == nil || !strings.Contains(err.Error(), "/nowhere/e2e.test: no such file") {
		t.Errorf("no program: %v", err)
	}
	o := options(t, p, "odd")
	if _, err := runner.Run(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	if _, err := runner.Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "already contains a run") {
		t.Errorf("a second time: %v", err)
	}
	o.Dir = "/proc/report"
	if _, err := runner.Run(t.Context(), o); err == nil || !strings.Contains(err.Error(), "creating report directory: ") {
		t.Errorf("no folder: %v", err)
	}
}

func TestPlan(t *testing.T) {
	plan, err := runner.MakePlan(t.Context(), program(t), report.Filter{Labels: "plain || ordered", Skip: []string{"panics"}})
	if err != nil {
		t.Fatal(err)
	}
	serial, grouped := 0, map[string]int{}
	for _, s := range plan.Specs {
		if s.Serial {
			serial++
		}
		grouped[s.Group]++
	}
	sizes := slices.Sorted(maps.Values(grouped))
	if len(plan.Specs) != 7 || serial != 1 || !slices.Equal(sizes, []int{2, 5}) || plan.Description != "a tiny suite" {
		t.Errorf("plan: %+v", plan)
	}
}

func TestTagsSelectSpecsThatHaveNoLabels(t *testing.T) {
	p := program(t)
	p.Tagged = true
	rep, err := runner.Run(t.Context(), options(t, p, "Conformance && Feature: isEmpty"))
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]string{
		"[sig-old] runs first [Conformance]":          "passed: passed",
		"[sig-old] runs second [Conformance]":         "passed: passed",
		"[sig-old] runs alone [Serial] [Conformance]": "passed: passed",
	}
	if diff := cmp.Diff(want, outcome(rep)); diff != "" {
		t.Error(diff)
	}
	if rep.Resumed != 0 {
		t.Errorf("the report says that the run was resumed %d times, want 0", rep.Resumed)
	}
}
