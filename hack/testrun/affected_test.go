package main

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func inRepository(t *testing.T) {
	t.Helper()
	t.Chdir("../..")
}

func TestEveryDirectoryHasARow(t *testing.T) {
	inRepository(t)
	out, err := output(t.Context(), "git", "ls-files", "-z", "--cached", "--others", "--exclude-standard")
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, file := range splitNUL(out) {
		dir := path.Dir(file)
		if seen[dir] {
			continue
		}
		seen[dir] = true
		// Go's test cache sees what this process reads, but not what git reads.
		_, _ = os.ReadDir(path.Dir(dir))
		if _, err := affectedSuites([]string{path.Join(dir, "file")}); err != nil {
			t.Error(err)
		}
	}
}

func TestRowsNameExistingPathsAndSuites(t *testing.T) {
	inRepository(t)
	used := []string{lint, unit}
	for pattern, row := range directories {
		if _, err := os.Stat(strings.TrimSuffix(pattern, "/...")); err != nil {
			t.Errorf("row %s: %v", pattern, err)
		}
		if _, err := named(strings.Fields(row)...); err != nil {
			t.Errorf("row %s: %v", pattern, err)
		}
		used = append(used, strings.Fields(row)...)
	}
	for _, s := range suites {
		if !slices.Contains(used, s.name) {
			t.Errorf("no row names suite %s", s.name)
		}
	}
}

func TestAffectedSuites(t *testing.T) {
	for _, test := range []struct{ files, want string }{
		{"", ""},
		{"CHANGELOG.md docs/reset.md", ""},
		{"README.md", "docs"},
		{"docs/images.md", "docs"},
		{"internal/ops/checkpoint/store.sh internal/ops/pool/key.go", "hostcluster klustertest pool reset sequences"},
		{"internal/ops/node/add.go", "nodes sequences"},
		{"internal/ops/runtimeswap/swap.go", "runtimes sequences"},
		{"internal/ops/prepare/testdata/deep/file.yaml", "ecosystem prepare"},
		{"test/reset/testdata/base.yaml", "reset"},
	} {
		got, err := affectedSuites(strings.Fields(test.files))
		if err != nil || strings.Join(got, " ") != test.want {
			t.Errorf("%q affects %q, %v; want %q", test.files, got, err, test.want)
		}
	}
}

func TestNewDirectoryHasNoRow(t *testing.T) {
	for _, dir := range []string{"new", "internal/new", "internal/nodeagent/new", "test/new"} {
		_, err := affectedSuites([]string{dir + "/new.go"})
		if err == nil || !strings.Contains(err.Error(), dir+" has no row") {
			t.Errorf("%s: got %v, want an error that names it", dir, err)
		}
	}
}

func TestChangedFiles(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	git := func(args ...string) {
		t.Helper()
		if _, err := output(t.Context(), "git", append([]string{"-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...); err != nil {
			t.Fatal(err)
		}
	}
	commit := func(files ...string) {
		t.Helper()
		for _, file := range files {
			writeFile(t, file, file)
		}
		git("add", ".")
		git("commit", "--message=change")
	}
	git("init", "--initial-branch=main")
	commit("edited", "moved", "unchanged")
	git("branch", "work")
	commit("only on main")
	git("switch", "work")
	git("mv", "moved", "renamed")
	commit("committed")
	writeFile(t, "edited", "new content")
	writeFile(t, "untracked file", "")

	for base, want := range map[string][]string{
		"main": {"committed", "edited", "moved", "renamed", "untracked file"},
		"":     {"edited", "untracked file"},
	} {
		got, err := changedFiles(t.Context(), base)
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("since %q (-want +got):\n%s", base, diff)
		}
	}
	if _, err := changedFiles(t.Context(), "typo"); err == nil {
		t.Error("an unknown base was accepted")
	}
}

func writeFile(t *testing.T, file, text string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o755); err != nil {
		t.Fatal(err)
	}
}
