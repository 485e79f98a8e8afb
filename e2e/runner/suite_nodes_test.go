//go:build integration

package runner_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
)

const (
	sentinel   = "tiny turns on a check"
	invariants = "[ReportAfterSuite] invariants"
)

// plant creates a file that changes what the tiny suite does, and returns a function that removes it.
func plant(t *testing.T, p runner.Program, name string) (remove func()) {
	t.Helper()
	path := filepath.Join(dirOf(p), name)
	if err := os.WriteFile(path, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	return func() {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}

func mustRun(t *testing.T, o runner.Options) *report.Report {
	t.Helper()
	r, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func checkOnlyFailure(t *testing.T, r *report.Report, name, message string) {
	t.Helper()
	failed := r.InState(report.Failed)
	if len(failed) != 1 || failed[0].Name != name || !strings.Contains(failed[0].Message(), message) {
		t.Fatalf("got the failures %+v, want only %s with %q", failed, name, message)
	}
	if s := r.Summarize(); s.Verdict != report.VerdictFailed || s.Missing > 0 || r.Interrupted != "" {
		t.Errorf("got %+v and the interruption %q, want a complete run that has failed", s, r.Interrupted)
	}
}

func TestAFailureOutsideTheSpecsLasts(t *testing.T) {
	for _, test := range []struct {
		name, file            string
		wantName, wantMessage string
	}{
		{name: "AfterSuite", file: "dirty", wantName: "[AfterSuite]", wantMessage: "cannot clean up"},
		{name: "a report node", file: "violated", wantName: invariants, wantMessage: "an invariant is violated"},
		{name: "the exit status", file: "leak", wantName: "[Suite]", wantMessage: "although no spec failed"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			o := options(t, program(t), "sentinel || (plain && !bad)")
			o.Long = []string{"tiny passes"} // gives the Serial spec a round of its own
			o.RerunFailed = 1
			o.CannotRun = map[string]string{"tiny skips itself": "left for the resumed run"}
			repair := plant(t, o.Program, test.file)
			mustRun(t, o)

			repair()
			o.Resume = true
			o.CannotRun = nil
			resumed := mustRun(t, o)

			checkOnlyFailure(t, resumed, test.wantName, test.wantMessage)
			checkOnlyFailure(t, runner.Merge([]runner.Part{{Report: resumed}}), test.wantName, test.wantMessage)
			if alone := spec(t, resumed, "runs alone").Attempts; len(alone) != 1 || !alone[0].Started.Before(spec(t, resumed, "skips itself").Attempts[0].Started) {
				t.Errorf("the Serial spec has the attempts %+v, want one in the first run", alone)
			}
		})
	}
}

func TestACheckFollowsAllSpecs(t *testing.T) {
	for _, test := range []struct {
		name, planned string
		wantSentinel  string
	}{
		{name: "the Serial round", planned: "sentinel || violator || odd", wantSentinel: "passed: passed"},
		{name: "a shard without the sentinel", planned: "violator || odd"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			o := options(t, program(t), test.planned)
			o.Filter.Labels = "sentinel || violator || odd"
			o.Long = []string{"tiny passes (too) [odd] a|b"}
			o.Sentinels = []string{sentinel}

			r := mustRun(t, o)

			checkOnlyFailure(t, r, invariants, "an invariant is violated")
			if got := outcome(r)["turns on a check"]; got != test.wantSentinel {
				t.Errorf("the sentinel is %q, want %q", got, test.wantSentinel)
			}
		})
	}
}

func TestAFailureAfterTheRunnerWasKilledIsKept(t *testing.T) {
	for _, test := range []struct {
		name  string
		procs int
	}{{name: "serial", procs: 1}, {name: "parallel", procs: 2}} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			p := program(t)
			repair := plant(t, p, "dirty")
			killRunner(t, p, helped{Labels: "hang || odd", Procs: test.procs, Grace: time.Minute})
			awaitNone(t, p)
			repair()
			release(t, p)
			o := options(t, p, "hang || odd")
			o.Dir = filepath.Join(dirOf(p), "report")
			o.Resume = true

			checkOnlyFailure(t, mustRun(t, o), "[AfterSuite]", "cannot clean up")
			if runner.HasUnreadResults(o.Dir) {
				t.Error("Ginkgo's report is left after the resumed run")
			}
		})
	}
}

func TestASuiteThatIsKilledAfterItsSpecsIsIncomplete(t *testing.T) {
	p := program(t)
	repair := plant(t, p, "stuck")
	killRunner(t, p, helped{Labels: "odd", Procs: 1, Grace: time.Second})
	awaitNone(t, p)
	repair()
	o := options(t, p, "odd")
	o.Dir = filepath.Join(dirOf(p), "report")
	o.Resume = true

	if s := mustRun(t, o).Summarize(); s.Verdict != report.VerdictIncomplete || s.Passed != 1 {
		t.Errorf("got %+v, want an incomplete run whose spec has passed", s)
	}
}

func TestSpecsThatShareANameKeepTheirOwnResults(t *testing.T) {
	o := options(t, program(t), "twins")
	o.RerunFailed = 2

	r := mustRun(t, o)

	if diff := cmp.Diff([]string{"tiny has a twin", "tiny has a twin", "tiny has a twin"}, o.Plan.GinkgoNames()); diff != "" {
		t.Errorf("planned specs (-want +got):\n%s", diff)
	}
	if s := r.Summarize(); s.Planned != 3 || s.Passed != 2 || s.Failed != 1 {
		t.Fatalf("got %v, want two passed specs and a failed one", outcome(r))
	}
	if failed := r.InState(report.Failed)[0]; failed.Message() != "the evil one" || len(failed.Attempts) != 3 {
		t.Errorf("got %+v, want three attempts of the spec that fails", failed)
	}
}

func TestTheBinarysDefaultFilterDoesNotApply(t *testing.T) {
	p := program(t)
	p.Tagged = true
	p.Env = append(p.Env, "SUITE_DEFAULT_FILTER=1")

	r := mustRun(t, options(t, p, "Feature: containsAny More"))

	want := map[string]string{"[sig-old] needs more [Feature:More] [Conformance]": "passed: passed"}
	if diff := cmp.Diff(want, outcome(r)); diff != "" {
		t.Errorf("outcome (-want +got):\n%s", diff)
	}
}
