package runner_test

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
)

func TestMerge(t *testing.T) {
	at := func(minute int) time.Time { return time.Date(2026, 1, 1, 0, minute, 0, 0, time.UTC) }
	one := &report.Report{
		APIVersion: report.APIVersion, Kind: report.Kind, Suite: "tiny", Started: at(1), Ended: at(5), Procs: 2, Seed: 7,
		Clusters: []report.Cluster{{Name: "one"}}, Parts: []report.Part{{Name: "e2e.test", Digest: "x"}},
		Incidents: []report.Incident{{Time: at(4), Text: "later"}}, Interrupted: "enough",
		Specs: []report.Spec{
			{Name: "a", State: report.Passed, Attempts: []report.Attempt{{Started: at(4), State: "passed"}}},
			{Name: "b", State: report.Missing},
		},
	}
	two := &report.Report{
		Suite: "tiny", Started: at(0), Ended: at(9), Procs: 3, Resumed: 1,
		Clusters: []report.Cluster{{Name: "two"}, {Name: "one"}}, Parts: []report.Part{{Name: "e2e.test", Digest: "x"}, {Name: "y"}},
		Incidents: []report.Incident{{Time: at(2), Text: "earlier"}}, Interrupted: "enough",
		Specs: []report.Spec{{Name: "a", State: report.Failed, Attempts: []report.Attempt{{Started: at(2), State: "failed", Evidence: "failures/a"}}}},
	}
	want := &report.Report{
		APIVersion: report.APIVersion, Kind: report.Kind, Suite: "tiny", Started: at(0), Ended: at(9), Procs: 5, Seed: 7, Resumed: 1,
		Clusters: []report.Cluster{{Name: "one"}, {Name: "two"}}, Parts: []report.Part{{Name: "e2e.test", Digest: "x"}, {Name: "y"}},
		Incidents: []report.Incident{{Time: at(2), Text: "earlier"}, {Time: at(4), Text: "later"}}, Interrupted: "enough",
		Specs: []report.Spec{
			{Name: "a", State: report.Flaky, Attempts: []report.Attempt{
				{Started: at(2), State: "failed", Evidence: "two/failures/a"}, {Started: at(4), State: "passed"},
			}},
			{Name: "b", State: report.Missing},
		},
	}
	if diff := cmp.Diff(want, runner.Merge([]runner.Part{{Report: one, Dir: "one"}, {Report: two, Dir: "two"}})); diff != "" {
		t.Errorf("merged (-want +got):\n%s", diff)
	}
	if two.Specs[0].Attempts[0].Evidence != "failures/a" {
		t.Error("the part was changed")
	}
}

func TestNotRunWithoutCause(t *testing.T) {
	if r := runner.NotRun(runner.Options{Suite: "s"}, nil); r.Interrupted != "" || len(r.Specs) > 0 {
		t.Errorf("report of an empty shard: %+v", r)
	}
}
