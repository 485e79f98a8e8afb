//go:build integration

package e2erun

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/e2e/report"
)

// TestReleasedRecords checks that kluster can resume the runs of earlier releases and read their
// reports. Each test directory is named after the commit that wrote it.
func TestReleasedRecords(t *testing.T) {
	t.Setenv("WAITING", t.TempDir()) // the path already exists, so no spec blocks
	releases, err := filepath.Glob("testdata/released/*")
	if err != nil || len(releases) == 0 {
		t.Fatal(releases, err)
	}
	for _, release := range releases {
		dir := t.TempDir()
		if err := os.CopyFS(dir, os.DirFS(release)); err != nil {
			t.Fatal(err)
		}
		if was, _, err := report.Load(dir); err != nil || was.Summarize().Passed != 4 {
			t.Errorf("%s: its report: %+v, %v", release, was, err)
		}
		namesThisSuite(t, filepath.Join(dir, RecordFile))
		if err := os.Remove(filepath.Join(dir, report.FileName)); err != nil {
			t.Fatal(err)
		}
		r, clusters := newRunner(t)
		got, err := r.Run(t.Context(), Options{Suite: cutOff, Dir: dir, Target: toCreate("a", "b"), Resume: true})
		if err != nil {
			t.Fatalf("%s: %v", release, err)
		}
		if s := got.Summarize(); s.Passed != 4 || got.Seed != 7 || len(clusters.created) > 0 {
			t.Errorf("%s: summary %+v, seed %d, created %v", release, s, got.Seed, clusters.created)
		}
	}
}

// namesThisSuite replaces the "SUITE" placeholder in a run record with the suite's absolute path.
func namesThisSuite(t *testing.T, record string) {
	t.Helper()
	text, err := os.ReadFile(record)
	if err != nil {
		t.Fatal(err)
	}
	suite, err := filepath.Abs(cutOff)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(record, []byte(strings.ReplaceAll(string(text), `"SUITE"`, `"`+suite+`"`)), 0o644); err != nil {
		t.Fatal(err)
	}
}
