package main

import (
	"context"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func shell(name, script string) step {
	return step{name: name, command: []string{"sh", "-c", script}}
}

// scripted gives each suite one step, whose script is the suite's name.
func scripted(s suite) ([]step, error) { return []step{shell(s.name, s.name)}, nil }

func TestFailedSuiteFailsTheRunButDoesNotStopIt(t *testing.T) {
	p := plan{suites: []suite{{name: "false"}, {name: "true"}}, target: "suite"}
	p.selection = selection{seed: 7, matrix: "all", engine: "vm", labels: "!gate", testFlags: []string{"-ginkgo.focus", "fork"}}

	got, err := p.runSuites(t.Context(), scripted)

	const want = "false failed: exit status 1\n" +
		"to repeat it: make suite NAME=false SEED=7 MATRIX=all ENGINE=vm LABELS='!gate' ARGS='-ginkgo.focus fork'"
	if err == nil || err.Error() != want {
		t.Errorf("got the error %q, want %q", err, want)
	}
	if measured := got.measured(gate); len(measured) != 1 || measured[minutesKey{"gate", "true"}].source != "measured" {
		t.Errorf("got the minutes %v, want only those of the suite that passed", measured)
	}
}

func TestInterruptedRunStartsNoSuite(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if got, _ := (plan{suites: []suite{{name: "true"}}}).runSuites(ctx, scripted); len(got.suites) > 0 {
		t.Errorf("got the suites %+v, want none", got.suites)
	}
}

func TestChangeLevelFailsIfAJourneyDidNotRun(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, journeysPage, "| A | `ha` | \"recovers\" |\n| B | `ha` | \"restarts\" |\n| C | `kind` | \"loads\" |\n")
	writeFile(t, "ha.json", event("pass", "ha", "[It] A node recovers", 1))
	steps := func(suite) ([]step, error) { return []step{{command: []string{"true"}, events: "ha.json"}}, nil }

	_, err := plan{level: change, suites: []suite{{name: "ha"}}}.runSuites(t.Context(), steps)

	if err == nil || strings.Count(err.Error(), "did not run") != 1 || !strings.Contains(err.Error(), `"restarts"`) {
		t.Errorf("got %v, want an error about the journey that is missing", err)
	}
}

func event(action, pkg, test string, seconds int) string {
	return fmt.Sprintf(`{"Action": %q, "Package": %q, "Test": %q, "Elapsed": %d}`+"\n", action, modulePath+pkg, test, seconds)
}

// reportOf returns what a run of the steps prints, and what it writes to the file of times.
func reportOf(t *testing.T, steps ...step) (printed, recorded string) {
	t.Helper()
	var all results
	for _, s := range steps {
		if err := all.addTests(s); err != nil {
			t.Fatal(err)
		}
	}
	var out strings.Builder
	if err := all.report(&out, "times.tsv"); err != nil {
		t.Fatal(err)
	}
	table, err := os.ReadFile("times.tsv")
	if err != nil {
		t.Fatal(err)
	}
	return out.String(), string(table)
}

func TestTimesAreRecorded(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "unit.json", event("run", "a", "TestTable", 0)+event("pass", "a", "TestTable/row", 2)+
		event("pass", "a", "TestTable", 3)+event("skip", "a", "TestSkipped", 0)+event("pass", "a", "", 4))
	writeFile(t, "ha.json", event("fail", "ha", "TestHA", 9)+event("fail", "ha", "", 10))
	writeFile(t, "ha.specs.json", event("fail", "ha", "[It] recovers", 7)+event("fail", "ha", "", 9))

	printed, recorded := reportOf(t,
		step{name: "lint"}, step{name: "unit", events: "unit.json"}, step{name: "ha", events: "ha.json", specEvents: "ha.specs.json"})

	want := "seconds\tresult\tpackage\ttest\n" +
		"10.00\tfail\tha\t\n" +
		"4.00\tpass\ta\t\n" +
		"7.00\tfail\tha\t[It] recovers\n" +
		"2.00\tpass\ta\tTestTable/row\n"
	if diff := cmp.Diff(want, recorded); diff != "" {
		t.Errorf("times (-want +got):\n%s", diff)
	}
	if !strings.HasSuffix(printed, "\n1 passed, 1 failed\n") {
		t.Errorf("printed:\n%s", printed)
	}
}

func TestTenSlowestArePrinted(t *testing.T) {
	t.Chdir(t.TempDir())
	var events strings.Builder
	for i := range 12 {
		pkg := fmt.Sprintf("p%02d", i)
		events.WriteString(event("pass", pkg, "Test", i) + event("pass", pkg, "", i))
	}
	writeFile(t, "unit.json", events.String())

	printed, _ := reportOf(t, step{name: "unit", events: "unit.json"})

	for i := range 12 {
		want := 2 // once as a package, and once with its test
		if i < 2 {
			want = 0
		}
		if got := strings.Count(printed, fmt.Sprintf("p%02d", i)); got != want {
			t.Errorf("package %d is printed %d times, want %d:\n%s", i, got, want, printed)
		}
	}
}
