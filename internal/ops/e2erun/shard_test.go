package e2erun

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/e2e/timings"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// defaultSuite returns the default Kubernetes version and the conformance specs that kluster ships timings for.
func defaultSuite(t *testing.T) (string, runner.Plan, map[string]float64) {
	t.Helper()
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	version := catalog.Kubernetes[0].Version
	table, err := timings.Builtin(version)
	if err != nil {
		t.Fatal(err)
	}
	maps.DeleteFunc(table, func(name string, _ []float64) bool { return !strings.Contains(name, "[Conformance]") })
	var whole runner.Plan
	for _, name := range slices.Sorted(maps.Keys(table)) {
		whole.Specs = append(whole.Specs, runner.Spec{Name: name, Serial: strings.Contains(name, "[Serial]")})
	}
	return version, whole, table.Seconds()
}

func shardOf(t *testing.T, runs *Runner, version string, whole runner.Plan, index int) *run {
	t.Helper()
	x := runs.newRun(Options{Shard: &report.Shard{Index: index, Count: 4}})
	x.version, x.binaries = version, []binary{{plan: whole}}
	if err := x.selectShard(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	return x
}

func TestShardsAreBalancedAndHaveEachSpecOnce(t *testing.T) {
	version, whole, seconds := defaultSuite(t)
	runs, _ := newRunner(t)
	var names []string
	var durations []time.Duration
	for index := 1; index <= 4; index++ {
		x := shardOf(t, runs, version, whole, index)
		shard := x.binaries[0].plan
		names = append(names, shard.Names()...)
		s := newSchedule(Options{}, x.suite, shard, seconds, capacity{cpus: 2}, 1)
		durations = append(durations, s.duration(s.bestClusters(4)))
	}
	longest := slices.Max(slices.Collect(maps.Values(seconds)))
	if slices.Max(durations).Seconds() > 1.3*longest {
		t.Errorf("the shards take %v, want at most 1.3 times the longest spec's %.0fs", durations, longest)
	}
	slices.Sort(names)
	if diff := cmp.Diff(whole.Names(), names); diff != "" {
		t.Errorf("specs of all shards (-want +got):\n%s", diff)
	}
}

func TestShardsIgnoreCachedTimings(t *testing.T) {
	version, whole, _ := defaultSuite(t)
	runs, _ := newRunner(t)
	want := shardOf(t, runs, version, whole, 2)

	slow := &report.Report{}
	for _, spec := range whole.Specs[:50] {
		slow.Specs = append(slow.Specs, report.Spec{Name: spec.Name, Attempts: []report.Attempt{{State: "passed", Seconds: 900}}})
	}
	if err := timings.Update(timingsDir(runs), version, slow); err != nil {
		t.Fatal(err)
	}
	got := shardOf(t, runs, version, whole, 2)
	if diff := cmp.Diff(want.binaries[0].plan, got.binaries[0].plan); diff != "" {
		t.Errorf("shard with cached timings (-want +got):\n%s", diff)
	}

	whole.Specs = whole.Specs[1:]
	other := shardOf(t, runs, version, whole, 2)
	if *got.opt.Shard != *want.opt.Shard || other.opt.Shard.Plan == want.opt.Shard.Plan {
		t.Errorf("got plan %s, and %s without one spec; want only the first to be %s",
			got.opt.Shard.Plan, other.opt.Shard.Plan, want.opt.Shard.Plan)
	}
}
