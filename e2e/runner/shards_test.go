//go:build integration

package runner_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
)

func TestRunAll(t *testing.T) {
	p := program(t)
	filter := report.Filter{Labels: "plain"}
	plan, err := runner.MakePlan(t.Context(), p, filter)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	var parts []runner.Options
	var finished atomic.Int32
	procs := []int{2, 1, 0}
	for i, shard := range plan.Split(procs, nil, map[string]float64{"tiny runs alone": 1000}) {
		o := options(t, p, filter.Labels)
		o.Cluster = fmt.Sprint("cluster-", i)
		o.Dir, o.Plan, o.Exact, o.Procs = filepath.Join(dir, o.Cluster), shard, true, procs[i]
		o.Finished = func() { finished.Add(1) }
		parts = append(parts, o)
	}
	r, err := runner.RunAll(t.Context(), dir, parts)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(plain, outcome(r)); diff != "" {
		t.Errorf("outcome (-want +got):\n%s", diff)
	}
	if got := finished.Load(); got != 3 {
		t.Errorf("%d parts reported that they had finished, want 3", got)
	}
	used := map[string]bool{}
	for _, s := range r.Specs {
		used[s.Attempts[0].Cluster] = true
	}
	if got := slices.Sorted(maps.Keys(used)); len(got) != 3 || spec(t, r, "runs alone").Attempts[0].Cluster != "cluster-2" {
		t.Errorf("specs ran on %v", got)
	}
}

// TestUnstartedShardIsMissing checks that the specs of a shard that never started count as missing.
// Otherwise the remaining shards would look like a successful run.
func TestUnstartedShardIsMissing(t *testing.T) {
	p := program(t)
	filter := report.Filter{Labels: "timed"}
	plan, err := runner.MakePlan(t.Context(), p, filter)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	var parts []runner.Options
	for i, shard := range plan.Split([]int{1, 1}, nil, nil) {
		o := options(t, p, filter.Labels)
		o.Cluster = fmt.Sprint("cluster-", i)
		o.Dir, o.Plan, o.Exact = filepath.Join(dir, o.Cluster), shard, true
		parts = append(parts, o)
	}
	occupied := parts[0]
	if err := os.MkdirAll(occupied.Dir, 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(occupied.Dir, runner.JournalFile), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	r, err := runner.RunAll(t.Context(), dir, parts)
	if err == nil || !strings.Contains(err.Error(), "already contains a run") {
		t.Errorf("err = %v", err)
	}
	s := r.Summarize()
	if s.Planned != len(plan.Specs) || s.Missing != len(occupied.Plan.Specs) || s.Missing == 0 || s.Verdict != report.VerdictIncomplete {
		t.Errorf("of %d specs: %+v", len(plan.Specs), s)
	}
}
