package main

import (
	"fmt"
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
			got = append(got, s.name)
		}
	}
	slices.Sort(got)
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("suites (-directories +table):\n%s", diff)
	}
}

// Nothing would run a test with the build tag "integration" in any other package.
func TestEveryIntegrationTestIsInASuite(t *testing.T) {
	inRepository(t)
	out, err := output(t.Context(), "git", "grep", "-zl", "--untracked", "^//go:build.*integration", "--", "*_test.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range splitNUL(out) {
		runsIt := func(s suite) bool {
			return s.module == path.Dir(file) || slices.Contains(s.packages, "./"+path.Dir(file))
		}
		if !slices.ContainsFunc(allPlan().suites, runsIt) {
			t.Errorf("no suite in make test-all runs %s", file)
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

func TestLabelsSelectSuites(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "test/ha/a_test.go", `It("a", harness.Timed)`)
	writeFile(t, "test/kind/a_test.go", `It("a")`)
	writeFile(t, "test/pool/b_test.go", `It("b", harness.Gate)`)

	gate, err := gatePlan()
	if got := namesOf(gate.suites); err != nil || !slices.Equal(got, []string{lint, unit, "pool"}) {
		t.Errorf("the gate has %q, %v", got, err)
	}
	limits, err := limitsPlan("")
	if got := namesOf(limits.suites); err != nil || !slices.Equal(got, []string{"ha"}) {
		t.Errorf("the suites with limits are %q, %v", got, err)
	}
	const enforced = "KLUSTER_TEST_LIMITS=1"
	ha := suite{name: "ha"}
	if s := gate.specStep(ha, paths{}); !slices.Contains(s.command, "-ginkgo.label-filter=gate") || slices.Contains(s.env, enforced) {
		t.Errorf("the gate runs %+v", s)
	}
	if s := limits.specStep(ha, paths{}); !slices.Contains(s.command, "-ginkgo.label-filter=timed") || !slices.Contains(s.env, enforced) {
		t.Errorf("the benchmark runs %+v", s)
	}
}

func TestUnitPlanNeedsNoDocker(t *testing.T) {
	p, err := unitPlan()
	if got, want := namesOf(p.suites), []string{unit}; err != nil || !slices.Equal(got, want) {
		t.Fatalf("got suites %q, %v, want %q", got, err, want)
	}
	if got := p.setupSteps(paths{}); len(got) != 1 || got[0].name != "test tools" {
		t.Errorf("got setup steps %+v, want only the test tools", got)
	}
}

func TestAffectedPlan(t *testing.T) {
	p, err := affectedPlan([]string{"klustertest/klustertest.go", "action/action.sh"})
	if got := namesOf(p.suites); err != nil || !slices.Equal(got, []string{lint, unit, "pool"}) {
		t.Errorf("got %q, %v", got, err)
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

func TestShardsRunEachSuiteOnce(t *testing.T) {
	want := slices.Sorted(slices.Values(namesOf(suites)))
	for _, count := range []int{1, 4, 100} {
		var got []string
		for i := range count {
			part, err := shard(suites, fmt.Sprintf("%d/%d", i+1, count))
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, namesOf(part)...)
		}
		slices.Sort(got)
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%d shards (-want +got):\n%s", count, diff)
		}
	}
	for _, part := range []string{"", "2", "0/4", "5/4", "1/0", "a/b"} {
		if _, err := shard(suites, part); err == nil {
			t.Errorf("shard %q was accepted", part)
		}
	}
}

func TestRaceDetectorRunsOnConcurrentPackages(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "go.mod", "module m\n")
	for dir, body := range map[string]string{
		"statement": "go f()", "group": "g.Go(f)", "plain": "_ = env.Go", "test/ha": "", "test/internal/harness": "",
	} {
		writeFile(t, filepath.Join(dir, "p.go"), "package p\nfunc f() { "+body+" }\n")
		writeFile(t, filepath.Join(dir, "p_test.go"), "package p\n")
	}
	writeFile(t, "untested/p.go", "package p\n")

	for everywhere, want := range map[bool][]string{
		false: {"m/plain m/test/internal/harness", "-race m/group m/statement", "-race", klustertestModule},
		true:  {"-race m/group m/statement m/plain m/test/internal/harness", "-race " + klustertestModule},
	} {
		steps, err := plan{raceEverywhere: everywhere}.unitSteps(t.Context(), paths{})
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, s := range steps {
			args := slices.DeleteFunc(s.command, func(arg string) bool { return arg != "-race" && !strings.HasPrefix(arg, "m/") })
			got = append(got, strings.TrimSpace(strings.Join(append(args, s.dir), " ")))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("race everywhere %t (-want +got):\n%s", everywhere, diff)
		}
	}
}

func TestRaceSampleNamesExistingTests(t *testing.T) {
	inRepository(t)
	for dir, tests := range slowWithRace {
		for _, name := range tests {
			if _, err := output(t.Context(), "git", "grep", "-q", "^func "+name+"(", "--", dir+"/*_test.go"); err != nil {
				t.Errorf("%s has no %s", dir, name)
			}
		}
	}
}

func TestALiteralLabelSelectsASuite(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "test/goapi/a_test.go", `It("a", Label("long"))`)
	got, err := withLabel(suites, "Long")
	if want := []string{"goapi"}; err != nil || !slices.Equal(namesOf(got), want) {
		t.Errorf("got %v and error %v, want %v", namesOf(got), err, want)
	}
}
