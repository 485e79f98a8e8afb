//go:build integration

package e2erun

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
)

func TestRunOnTemporaryCluster(t *testing.T) {
	t.Setenv("WANT_CLUSTER", "c")
	r, clusters := newRunner(t)
	dir := filepath.Join(t.TempDir(), "report")
	got, err := r.Run(t.Context(), Options{Suite: specs, Dir: dir, Target: toCreate("c")})
	if err != nil {
		t.Fatal(err)
	}
	if s := got.Summarize(); s.Passed != 1 || s.Failed != 1 || s.Verdict != report.VerdictFailed {
		t.Errorf("summary %+v", s)
	}
	if !slices.Equal(clusters.created, []string{"c"}) || !slices.Equal(clusters.deleted, []string{"c"}) {
		t.Errorf("created %v, deleted %v", clusters.created, clusters.deleted)
	}
	if len(got.Clusters) != 1 || len(got.Clusters[0].Nodes) != 1 {
		t.Errorf("clusters %+v", got.Clusters)
	}
	for _, name := range []string{report.FileName, JUnitFile, HTMLFile, MarkdownFile} {
		if info, err := os.Stat(filepath.Join(dir, name)); err != nil || info.Size() == 0 {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestOnlyCreatedClustersAreDeleted checks that the run does not delete a cluster that it failed to
// create. The name may belong to someone else's cluster, and Create cleans up after itself.
func TestOnlyCreatedClustersAreDeleted(t *testing.T) {
	r, clusters := newRunner(t)
	clusters.refuse = map[string]error{"b": errors.New("it exists")}
	dir := filepath.Join(t.TempDir(), "report")
	got, err := r.Run(t.Context(), Options{Suite: specs, Dir: dir, Target: toCreate("a", "b", "c")})
	if got != nil || !errors.Is(err, clusters.refuse["b"]) {
		t.Errorf("report %v, err %v", got, err)
	}
	if !slices.Equal(clusters.created, []string{"a", "b"}) || !slices.Equal(clusters.deleted, []string{"a"}) {
		t.Errorf("created %v, deleted %v", clusters.created, clusters.deleted)
	}
	if _, err := os.Stat(dir); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the unused report directory: %v", err)
	}
}

func TestReportIsNotOverwritten(t *testing.T) {
	r, clusters := newRunner(t)
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, report.FileName), []byte("{}"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, err := r.Run(t.Context(), Options{Suite: specs, Dir: dir, Target: toCreate("c")})
	if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "another run") || len(clusters.created) > 0 {
		t.Errorf("err %v, created %v", err, clusters.created)
	}
}

func TestAPlanTouchesNothing(t *testing.T) {
	r, clusters := newRunner(t)
	got, err := r.Plan(t.Context(), Options{Suite: specs, Filter: report.Filter{Focus: []string{"names"}}, Target: toCreate("c")})
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Specs) != 1 || !strings.HasSuffix(got.Specs[0].Name, "names the cluster") {
		t.Errorf("specs %+v", got.Specs)
	}
	if len(clusters.created) > 0 {
		t.Errorf("created %v", clusters.created)
	}
}

func TestEmptyFilterResultCreatesNoCluster(t *testing.T) {
	r, clusters := newRunner(t)
	got, err := r.Run(t.Context(), Options{Suite: specs, Dir: t.TempDir(), Filter: report.Filter{Focus: []string{"nowhere"}}, Target: toCreate("c")})
	if got != nil || failure.Code(err) != failure.CodeUsage {
		t.Errorf("report %v, err %v", got, err)
	}
	if len(clusters.created) > 0 {
		t.Errorf("created %v", clusters.created)
	}
}

// The suite has two specs, so the third shard is empty.
func TestShardsRunAndMerge(t *testing.T) {
	t.Setenv("WANT_CLUSTER", "c")
	r, clusters := newRunner(t)
	var dirs []string
	for index := 1; index <= 3; index++ {
		opt := Options{Suite: specs, Dir: t.TempDir(), Target: toCreate("c"), Shard: &report.Shard{Index: index, Count: 3}}
		got, err := r.Run(t.Context(), opt)
		if err != nil {
			t.Fatal(err)
		}
		if s := got.Summarize(); s.Planned > 1 || s.Verdict == report.VerdictIncomplete {
			t.Errorf("shard %d: got %+v, want at most one spec, which ran", index, s)
		}
		dirs = append(dirs, opt.Dir)
	}
	if len(clusters.created) != 2 {
		t.Errorf("created %v, want a cluster for each shard with specs", clusters.created)
	}

	resumed := Options{Suite: specs, Dir: dirs[0], Target: toCreate("c"), Resume: true, Shard: &report.Shard{Index: 2, Count: 3}}
	if _, err := r.Run(t.Context(), resumed); err == nil || !strings.Contains(err.Error(), "with --shard 1/3, not 2/3") {
		t.Errorf("resuming as another shard: got error %v", err)
	}
	resumed.Shard.Index = 1
	if _, err := r.Run(t.Context(), resumed); err != nil {
		t.Fatal(err)
	}

	merged, err := Merge(MergeOptions{Shards: dirs, Dir: t.TempDir()})
	if err != nil {
		t.Fatal(err)
	}
	if s := merged.Summarize(); s.Planned != 2 || s.Passed != 1 || s.Failed != 1 {
		t.Errorf("got %+v, want one passed and one failed spec", s)
	}
}
