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

func TestEverySpecPackageIsASuite(t *testing.T) {
	inRepository(t)
	entries, err := os.ReadDir("test")
	if err != nil {
		t.Fatal(err)
	}
	var want, got []string
	for _, entry := range entries {
		if entry.Name() != "internal" {
			want = append(want, entry.Name())
		}
	}
	for _, s := range suites {
		if s.hasSpecs() {
			got = append(got, path.Base(s.specDir()))
		}
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, slices.Compact(got)); diff != "" {
		t.Errorf("suites (-directories +table):\n%s", diff)
	}
}

// Nothing would run a test with the build tag "integration" in any other package.
func TestEveryIntegrationTestIsInASuite(t *testing.T) {
	inRepository(t)
	out, err := output(t.Context(), "git", "grep", "-l", "--untracked", "^//go:build.*integration", "--", "*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	for file := range strings.FieldsSeq(string(out)) {
		runsIt := func(s suite) bool {
			return s.module == path.Dir(file) || slices.Contains(s.packages, "./"+path.Dir(file))
		}
		if !slices.ContainsFunc(suites, runsIt) {
			t.Errorf("no suite runs %s", file)
		}
	}
}

func TestEverySuiteIsDocumented(t *testing.T) {
	inRepository(t)
	page, err := os.ReadFile("docs/testing.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range suites {
		if !strings.Contains(string(page), "\n| `"+s.name+"` |") {
			t.Errorf("docs/testing.md has no row for suite %s", s.name)
		}
	}
}

func TestLimitsSelectTimedSpecs(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "test/ha/a_test.go", `It("a", harness.Timed)`)
	writeFile(t, "test/kind/a_test.go", `It("a")`)
	writeFile(t, "test/goapi/a_test.go", `It("a", Label("timed"))`)
	limits, err := limitsPlan("")
	if got, want := namesOf(limits.suites), []string{"ha", "goapi"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got the suites %q, %v, want %q", got, err, want)
	}
	if s := limits.specStep(suite{name: "ha"}, paths{}); !slices.Contains(s.env, "KLUSTER_TEST_LIMITS=1") {
		t.Errorf("got the environment %q, want one that enforces the limits", s.env)
	}
}

func TestASuiteWithoutMatchingSpecs(t *testing.T) {
	two := []suite{{name: "runtimes"}, {name: "verdicts"}}
	tests := []struct {
		name      string
		plan      plan
		wantFails bool
	}{
		{name: "in a level", plan: plan{level: change, suites: two}, wantFails: true},
		{name: "as the only suite", plan: plan{suites: two[:1], selection: selection{labels: "typo"}}, wantFails: true},
		{name: "under the user's filter", plan: plan{level: change, suites: two, selection: selection{labels: "gate"}}},
		{name: "among the timed suites", plan: plan{levelLabels: "timed", suites: two}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			command := test.plan.specStep(two[0], paths{}).command
			if got := slices.Contains(command, "-ginkgo.fail-on-empty"); got != test.wantFails {
				t.Errorf("got a failure: %t, want %t", got, test.wantFails)
			}
		})
	}
}

func TestLabelFilter(t *testing.T) {
	tests := []struct{ name, level, user, suite, want string }{
		{name: "a suite by name", want: "!bench"},
		{name: "a benchmark", user: "bench", want: "(bench)"},
		{name: "a level", level: change.labels, want: "(gate || change)"},
		{name: "a part of each", level: "a || b", user: "c || d", suite: "!e", want: "(a || b) && (c || d) && !e"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			p := plan{levelLabels: test.level, selection: selection{labels: test.user}}
			if got := p.labelFilter(suite{labels: test.suite}); got != test.want {
				t.Errorf("got %q, want %q", got, test.want)
			}
		})
	}
}

func TestUnitPlanNeedsNoDocker(t *testing.T) {
	if got := unitPlan().setupSteps(paths{}); len(got) != 1 || got[0].name != "test tools" {
		t.Errorf("got setup steps %+v, want only the test tools", got)
	}
}

func TestSuitePlan(t *testing.T) {
	p, err := suitePlan("reset,ha reset")
	if got := namesOf(p.suites); err != nil || !slices.Equal(got, []string{"ha", "reset"}) {
		t.Errorf("got %q, %v", got, err)
	}
	for _, names := range []string{"", "ha restore"} {
		if _, err := suitePlan(names); err == nil || !strings.Contains(err.Error(), "snapshots") {
			t.Errorf("%q: got %v, want an error that lists the suites", names, err)
		}
	}
}

func TestUnitTestsIncludeThePlainTestsOfSuites(t *testing.T) {
	t.Chdir(t.TempDir())
	const test = "\nfunc TestA() {}\n"
	writeFile(t, "go.mod", "module "+strings.TrimSuffix(modulePath, "/")+"\n")
	writeFile(t, "tested/p_test.go", "package p"+test)
	writeFile(t, "untested/p.go", "package p\n")
	writeFile(t, "test/specs/p_test.go", "package p"+test)
	writeFile(t, "test/both/p_test.go", "package p"+test+test)

	got, err := unitPackages(t.Context())

	if want := []string{modulePath + "test/both", modulePath + "tested"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v, want %q", got, err, want)
	}
}

func inRepository(t *testing.T) {
	t.Helper()
	t.Chdir("../..")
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
