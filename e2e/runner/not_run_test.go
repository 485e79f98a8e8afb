//go:build integration

package runner_test

import (
	"testing"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
)

func TestSpecsThatCannotRun(t *testing.T) {
	o := options(t, program(t), "plain")
	o.CannotRun = map[string]string{"tiny passes": "known before"}

	r, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if got := spec(t, r, "passes"); got.NotRun != "known before" || len(got.Attempts) != 0 {
		t.Errorf("got %+v, want a reason and no attempt", got)
	}
	if s := r.Summarize(); s.NotRun != 1 || s.Missing != 1 {
		t.Errorf("got %+v, want one spec that did not run", s)
	}

	o.Resume = true
	o.CannotRun = nil
	if r, err = runner.Run(t.Context(), o); err != nil {
		t.Fatal(err)
	}
	if s := r.Summarize(); s.NotRun != 0 || s.Missing != 0 || s.Failed != 2 {
		t.Errorf("after resuming: got %+v, want all specs to have run", s)
	}
}

func TestNoSpecCanRun(t *testing.T) {
	o := options(t, program(t), "plain")
	o.CannotRun = map[string]string{}
	for _, name := range o.Plan.Names() {
		o.CannotRun[name] = "no image"
	}

	r, err := runner.Run(t.Context(), o)
	if err != nil {
		t.Fatal(err)
	}
	if s := r.Summarize(); s.Verdict != report.VerdictIncomplete || s.NotRun != len(o.Plan.Specs) {
		t.Errorf("got %+v, want an incomplete run in which no spec ran", s)
	}
}
