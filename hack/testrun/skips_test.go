package main

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2"
)

func skipped(pkg, message string) string {
	return fmt.Sprintf(`{"Action": "output", "Package": %q, "Test": "TestA", "Output": %q}`, modulePath+pkg, message) + event("skip", pkg, "TestA", 0)
}

func TestOnlyListedSkipsAreAllowed(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, c := range map[string]struct {
		tests         string
		root, allowed bool
	}{
		"listed":                  {tests: skipped("e2e/plan", "the module cache does not hold it"), allowed: true},
		"another message":         {tests: skipped("e2e/plan", "later")},
		"another package":         {tests: skipped("e2e/report", "the module cache does not hold it")},
		"no message":              {tests: event("skip", "a", "TestA", 0)},
		"a package without tests": {tests: event("skip", "a", "", 0), allowed: true},
		"a missing tool":          {tests: skipped("a", "nginx is not installed"), allowed: true},
		"a missing tool, as root": {tests: skipped("a", "nginx is not installed"), root: true},
	} {
		writeFile(t, "tests.json", c.tests)
		err := checkSkips(step{events: "tests.json"}, c.root)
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

	if err := s.runTests(t.Context(), true); err == nil || !strings.Contains(err.Error(), "TestPlanted") {
		t.Errorf("got %v, want an error that names the test", err)
	}
}

// runSkippingSuite runs a Ginkgo suite that calls Skip in one type of node.
func runSkippingSuite(t *testing.T, node, message string) {
	t.Helper()
	skipIn := func(name string) func() {
		return func() {
			ginkgo.GinkgoWriter.Println("the kernel has no say in this, because only the skip's message counts")
			if name == node {
				ginkgo.Skip(message)
			}
		}
	}
	ginkgo.BeforeSuite(skipIn("BeforeSuite"))
	ginkgo.Describe("a spec", ginkgo.Ordered, func() {
		ginkgo.BeforeAll(skipIn("BeforeAll"))
		ginkgo.It("comes first", skipIn("It"))
		ginkgo.It("comes second", func() {})
		ginkgo.It("is filtered out", ginkgo.Label("bench"), func() {})
	})
	ginkgo.RunSpecs(t, "skips")
}

func TestSkipsOfGinkgo(t *testing.T) {
	// A process can run only one suite, so each case starts this test again.
	if node := os.Getenv("SKIP_NODE"); node != "" {
		runSkippingSuite(t, node, os.Getenv("SKIP_MESSAGE"))
		return
	}
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(t.TempDir())
	writeFile(t, "go.mod", "module "+modulePath+"test/configs\n")
	writeFile(t, "a.go", "package configs\n")
	for _, node := range []string{"BeforeSuite", "BeforeAll", "It"} {
		for message, allowed := range map[string]bool{"the kernel has no SCTP": true, "later": false} {
			suite := exec.CommandContext(t.Context(), binary, "-test.run="+t.Name(), "-ginkgo.label-filter=!bench", "-ginkgo.gojson-report=specs.json")
			suite.Env = append(os.Environ(), "SKIP_NODE="+node, "SKIP_MESSAGE="+message)
			if out, err := suite.CombinedOutput(); err != nil {
				t.Fatalf("%v: %s", err, out)
			}
			err := checkSkips(step{specEvents: "specs.json"}, true)
			if (err == nil) != allowed {
				t.Errorf("Skip(%q) in %s: got %v", message, node, err)
			}
		}
	}
}
