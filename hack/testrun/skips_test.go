package main

import (
	"fmt"
	"strings"
	"testing"
)

func skipped(pkg, message string) string {
	return fmt.Sprintf(`{"Action": "output", "Package": %q, "Test": "TestA", "Output": %q}`, modulePath+pkg, message) + event("skip", pkg, "TestA", 0)
}

func TestOnlyListedSkipsAreAllowed(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, c := range map[string]struct {
		tests, specs  string
		root, allowed bool
	}{
		"listed":                     {tests: skipped("e2e/plan", "the module cache does not hold it"), allowed: true},
		"another message":            {tests: skipped("e2e/plan", "later")},
		"another package":            {tests: skipped("e2e/report", "the module cache does not hold it")},
		"no message":                 {tests: event("skip", "a", "TestA", 0)},
		"a package without tests":    {tests: event("skip", "a", "", 0), allowed: true},
		"a missing tool":             {tests: skipped("a", "nginx is not installed"), allowed: true},
		"a missing tool, as root":    {tests: skipped("a", "nginx is not installed"), root: true},
		"a spec":                     {specs: skipped("test/ha", "[SKIPPED] later")},
		"a listed spec":              {specs: skipped("test/configs", "[SKIPPED] the kernel has no SCTP"), root: true, allowed: true},
		"a spec that a filter omits": {specs: event("skip", "test/ha", "[It] a", 0), allowed: true},
	} {
		writeFile(t, "tests.json", c.tests)
		writeFile(t, "specs.json", c.specs)
		err := checkSkips(step{events: "tests.json", specEvents: "specs.json"}, c.root)
		if (err == nil) != c.allowed {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestUnlistedSkipFailsTheRun(t *testing.T) {
	t.Chdir(t.TempDir())
	writeFile(t, "go.mod", "module m\n")
	writeFile(t, "a_test.go", "package m\nimport \"testing\"\nfunc TestPlanted(t *testing.T) { t.Skip(\"later\") }\n")
	s := shell("unit", "go test -vet=off -json . >unit.json")
	s.events = "unit.json"

	got, err := runSteps(t.Context(), []step{s})

	if err == nil || !strings.Contains(err.Error(), "TestPlanted") || got.steps[0].Action != "fail" {
		t.Errorf("got %v and steps %+v", err, got.steps)
	}
}
