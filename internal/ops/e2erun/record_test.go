package e2erun

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
)

func TestTheRecordIsReadAsItWasWritten(t *testing.T) {
	dir := t.TempDir()
	x := &Record{
		Begun: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC), Flags: map[string][]string{"focus": {"a", "b"}}, Suite: "smoke",
		Filter: report.Filter{Focus: []string{"a", "b"}}, Kubernetes: "v1.36.3", Seed: 7,
		Clusters: []recordedCluster{{Name: "c", Nodes: "n", Configuration: "d", CA: "e"}},
		Parts: []recordedPart{
			{Program: "p", Cluster: "c", Dir: "p/c", Plan: runner.Plan{Description: "d", Specs: []runner.Spec{{Name: "a"}}}, Exact: true},
			{Program: "p", Plan: runner.Plan{Description: "d", Specs: []runner.Spec{{Name: "b"}}}},
			{Program: "q", Plan: runner.Plan{Description: "e", Specs: []runner.Spec{{Name: "c"}}}},
		},
	}
	if err := x.write(dir); err != nil {
		t.Fatal(err)
	}
	got, err := LoadRecord(dir)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(x, got); diff != "" {
		t.Errorf("read (-want +got):\n%s", diff)
	}
	if p := got.plan("p"); p.Description != "d" || !slices.Equal(p.Names(), []string{"a", "b"}) {
		t.Errorf("plan %+v", p)
	}
	if files, err := os.ReadDir(dir); err != nil || len(files) != 1 {
		t.Errorf("in the directory: %v, %v", files, err)
	}
}

// TestResumeIgnoresChosenImage checks that the automatically chosen node image does not count as a
// changed setting. A resumed run compares settings before it has chosen an image.
func TestResumeIgnoresChosenImage(t *testing.T) {
	r, _ := newRunner(t)
	x := r.newRun(Options{Target: toCreate("c")})
	if err := x.checkSameRun(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	x.opt.Create[0].Image = "chosen"
	was, err := recordOf(x.opt, x.version, x.configurations, x.components)
	if err != nil {
		t.Fatal(err)
	}
	again := r.newRun(Options{Target: toCreate("c")})
	again.record = was
	if err := again.checkSameRun(t.Context(), nil); err != nil {
		t.Error(err)
	}
}
