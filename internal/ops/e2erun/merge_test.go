package e2erun

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
)

// writeShard writes the report of one of two shards, and returns its directory.
func writeShard(t *testing.T, index int, change func(*report.Report), specs ...report.Spec) string {
	t.Helper()
	r := &report.Report{
		Suite: "conformance", Shard: &report.Shard{Index: index, Count: 2, Plan: "sha256:1"}, Specs: specs,
		Clusters: []report.Cluster{{Name: "e2e", Kubernetes: "v1.37.3", Nodes: []report.Node{{Runtime: "containerd://2.4.3"}}}},
	}
	if change != nil {
		change(r)
	}
	dir := t.TempDir()
	if err := r.Write(dir); err != nil {
		t.Fatal(err)
	}
	return dir
}

func failedSpec(name, evidence string) report.Spec {
	return report.Spec{Name: name, State: report.Failed, Attempts: []report.Attempt{{State: "failed", Evidence: evidence}}}
}

func statesOf(r *report.Report) map[string]report.State {
	states := map[string]report.State{}
	for _, s := range r.Specs {
		states[s.Name] = s.State
	}
	return states
}

func TestMergeKeepsResultsAndEvidence(t *testing.T) {
	known := func(r *report.Report) { r.Expect("list", map[string]report.Expectation{"known": {Reason: "why"}}) }
	first := writeShard(t, 1, known, failedSpec("known", "evidence/not-uploaded"),
		report.Spec{Name: "excluded", State: report.Skipped, LeftOut: "why"})
	second := writeShard(t, 2, nil, failedSpec("new", "evidence/new"), report.Spec{Name: "cut off", State: report.Missing})
	evidence := filepath.Join(second, "evidence", "new")
	if err := errors.Join(os.MkdirAll(evidence, 0o755), os.WriteFile(filepath.Join(evidence, "pod.log"), nil, 0o644)); err != nil {
		t.Fatal(err)
	}

	dir := filepath.Join(t.TempDir(), "merged")
	if _, err := Merge(MergeOptions{Shards: []string{second, first}, Dir: dir}); err != nil {
		t.Fatal(err)
	}
	got, _, err := report.Load(dir)
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]report.State{
		"known": report.ExpectedFailure, "excluded": report.Skipped, "new": report.Failed, "cut off": report.Missing,
	}
	if diff := cmp.Diff(want, statesOf(got)); diff != "" || got.Shard != nil {
		t.Errorf("got shard %v, want none; states (-want +got):\n%s", got.Shard, diff)
	}
	copied := got.InState(report.Failed)[0].Attempts[0].Evidence
	for _, name := range []string{JUnitFile, HTMLFile, filepath.Join(copied, "pod.log")} {
		if !exists(filepath.Join(dir, name)) {
			t.Errorf("the merged report lacks %s", name)
		}
	}
}

func TestMergeReplacesKnownFailures(t *testing.T) {
	old := func(r *report.Report) { r.Expect("old", map[string]report.Expectation{"a": {}}) }
	shards := []string{writeShard(t, 1, old, failedSpec("a", "")), writeShard(t, 2, nil, failedSpec("b", ""))}
	list := &expect.List{Runtime: "containerd", Kubernetes: "v1.37", Failures: []expect.Failure{{Spec: "b"}}}
	got, err := Merge(MergeOptions{Shards: shards, Dir: t.TempDir(), Expectations: expect.Table{list}})
	if err != nil {
		t.Fatal(err)
	}
	want := map[string]report.State{"a": report.Failed, "b": report.ExpectedFailure}
	if diff := cmp.Diff(want, statesOf(got)); diff != "" {
		t.Errorf("states (-want +got):\n%s", diff)
	}
}

func TestMergeRefusesWrongShards(t *testing.T) {
	first := writeShard(t, 1, nil)
	second := func(change func(*report.Report)) []string { return []string{first, writeShard(t, 2, change)} }
	for _, test := range []struct {
		name   string
		shards []string
		want   string
	}{
		{"missing", []string{first}, "shard 2/2 is missing"},
		{"repeated", append(second(nil), writeShard(t, 2, nil)), "shard 2/2 is repeated"},
		{"another plan", second(func(r *report.Report) { r.Shard.Plan = "sha256:2" }), "from another plan"},
		{"another count", second(func(r *report.Report) { r.Shard.Count = 3 }), "from another plan"},
		{"another runtime", second(func(r *report.Report) { r.Clusters[0].Nodes[0].Runtime = "cri-o://1" }), "ran on cri-o"},
		{"a whole run", second(func(r *report.Report) { r.Shard = nil }), "is not the report of a shard"},
		{"an impossible shard", second(func(r *report.Report) { r.Shard.Index = 3 }), "invalid shard 3/2"},
		{"no report", []string{first, t.TempDir()}, "reading report"},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "merged")
			_, err := Merge(MergeOptions{Shards: test.shards, Dir: dir})
			if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got error %v, want a usage error with %q", err, test.want)
			}
			if exists(dir) {
				t.Error("the report directory was created")
			}
		})
	}
}

func TestMergeOverwritesNothing(t *testing.T) {
	first := writeShard(t, 1, nil)
	_, err := Merge(MergeOptions{Shards: []string{first, writeShard(t, 2, nil)}, Dir: first})
	if want := "is not empty"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

func TestMergeCopiesNothingFromOutsideAShard(t *testing.T) {
	shards := []string{writeShard(t, 1, nil, failedSpec("a", "../002")), writeShard(t, 2, nil)}
	_, err := Merge(MergeOptions{Shards: shards, Dir: t.TempDir()})
	if want := "copying the evidence of shard 1/2"; err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

func TestMergedReportListsItsShards(t *testing.T) {
	noon := time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC)
	tests := []struct {
		name   string
		second time.Duration // when the second shard starts
		want   time.Duration
	}{
		{"with a pause", time.Hour, 2 * time.Minute},
		{"overlapping", 30 * time.Second, 90 * time.Second},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			minuteFrom := func(start time.Time) func(*report.Report) {
				return func(r *report.Report) {
					r.Started = start
					r.Ended = start.Add(time.Minute)
				}
			}
			shards := []string{writeShard(t, 1, minuteFrom(noon)), writeShard(t, 2, minuteFrom(noon.Add(tt.second)), failedSpec("a", ""))}

			got, err := Merge(MergeOptions{Shards: shards, Dir: t.TempDir()})
			if err != nil {
				t.Fatal(err)
			}
			if got.Wall() != tt.want {
				t.Errorf("got the duration %s, want %s", got.Wall(), tt.want)
			}
			for _, text := range []string{got.Text(), got.Markdown(), got.JUnit()} {
				if want := "shard 2/2: 0 of 1 spec passed, 1 failed in 1m"; !strings.Contains(text, want) {
					t.Errorf("got:\n%s\nwant %q", text, want)
				}
			}
		})
	}
}

func TestHintForAMissingShardKeepsTheFlags(t *testing.T) {
	shard := writeShard(t, 1, func(r *report.Report) { r.Shard.Command = "kluster e2e run --create --suite all -- --v=4" })

	_, err := Merge(MergeOptions{Shards: []string{shard}, Dir: t.TempDir()})

	want := "kluster e2e run --shard 2/2 --create --suite all -- --v=4"
	if got := strings.Join(failure.Hints(err), "\n"); !strings.HasSuffix(got, want) {
		t.Errorf("got the hint %q, want %q", got, want)
	}
}
