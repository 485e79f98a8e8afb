package runner_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/runner"
)

func namesOf(shards []runner.Plan) [][]string {
	var names [][]string
	for _, shard := range shards {
		names = append(names, shard.Names())
	}
	return names
}

func TestSplit(t *testing.T) {
	plan := runner.Plan{Description: "tiny", Specs: []runner.Spec{
		{Name: "a"},
		{Name: "b"},
		{Name: "c"},
		{Name: "unknown"},
		{Name: "first", Group: "g"},
		{Name: "second", Group: "g"},
		{Name: "alone", Serial: true},
		{Name: "alone too", Serial: true},
	}}
	seconds := map[string]float64{"a": 100, "b": 60, "c": 50, "first": 1, "second": 1, "alone": 40, "alone too": 45}
	for _, test := range []struct {
		name  string
		procs []int
		long  []string
		want  [][]string
	}{
		{
			name: "one shard has everything", procs: []int{4},
			want: [][]string{{"a", "b", "c", "unknown", "first", "second", "alone too", "alone"}},
		},
		{
			name: "Serial specs are spread", procs: []int{2, 2},
			want: [][]string{{"a", "unknown", "alone"}, {"b", "c", "first", "second", "alone too"}},
		},
		{
			name: "shards without processes get only Serial specs", procs: []int{4, 0, 0},
			want: [][]string{{"a", "b", "c", "unknown", "first", "second"}, {"alone too"}, {"alone"}},
		},
		{
			name: "long specs wait together, and others run meanwhile", procs: []int{1, 1}, long: []string{"a", "b"},
			want: [][]string{{"a", "b", "c", "unknown", "first", "second"}, {"alone too", "alone"}},
		},
		{
			name: "a Serial spec can be kept on the first shard", procs: []int{4, 0}, long: []string{"alone"},
			want: [][]string{{"alone", "a", "b", "c", "unknown", "first", "second"}, {"alone too"}},
		},
		{
			name: "a group stays together, and a shard may be empty", procs: []int{1, 1, 1, 1, 1, 1, 1, 1},
			want: [][]string{{"a"}, {"b"}, {"c"}, {"unknown"}, {"first", "second"}, {"alone too"}, {"alone"}, {}},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			shards := plan.Split(test.procs, test.long, seconds)
			if diff := cmp.Diff(test.want, namesOf(shards)); diff != "" {
				t.Errorf("shards (-want +got):\n%s", diff)
			}
			if got := shards[0].Description; got != "tiny" {
				t.Errorf("got description %q, want tiny", got)
			}
		})
	}
}

// Ginkgo lists the specs in a random order, so two CI jobs see different ones.
func TestSplitIgnoresTheOrderOfThePlan(t *testing.T) {
	plan := runner.Plan{Specs: []runner.Spec{{Name: "a"}, {Name: "b"}, {Name: "c"}, {Name: "d"}}}
	want := namesOf(plan.Split([]int{1, 1}, nil, nil))
	slices.Reverse(plan.Specs)
	if diff := cmp.Diff(want, namesOf(plan.Split([]int{1, 1}, nil, nil))); diff != "" {
		t.Errorf("shards of the reversed plan (-want +got):\n%s", diff)
	}
}
