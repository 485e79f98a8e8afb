//go:build integration

package klustertest

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// These tests run "go test" in a user's module, with a fake kluster.

// newProject writes a Go module that uses this one.
func newProject(t *testing.T, files map[string]string) string {
	t.Helper()
	const module = "github.com/kluster-project/kluster/klustertest/v2"
	here, err := os.Getwd()
	must(t, err)
	files["go.mod"] = "module example.com/project\ngo 1.23\nrequire " + module + " v2.0.0\nreplace " + module + " => " + here + "\n"
	dir := t.TempDir()
	for name, text := range files {
		file := filepath.Join(dir, name)
		must(t, os.MkdirAll(filepath.Dir(file), 0o700))
		must(t, os.WriteFile(file, []byte(text), 0o600))
	}
	return dir
}

func goTest(dir string, args ...string) (string, error) {
	cmd := exec.CommandContext(context.Background(), "go", append([]string{"test"}, args...)...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func TestToolOfASeparateModuleFileIsPreferredToThePath(t *testing.T) {
	f := newFake(t)
	t.Setenv(binaryVariable, "")
	t.Setenv("PATH", f.dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	dir := newProject(t, map[string]string{
		"tool/go.mod":              "module github.com/kluster-project/kluster\ngo 1.24\n",
		"tool/cmd/kluster/main.go": `package main; import "fmt"; func main() { fmt.Print("the tool in ` + f.dir + `") }`,
		"kluster.mod": "module tools\ngo 1.24\ntool " + toolPackage +
			"\nrequire github.com/kluster-project/kluster v0.0.0\nreplace github.com/kluster-project/kluster => ./tool\n",
		"e2e/find_test.go": `package e2e
import ("context"; "testing"; "github.com/kluster-project/kluster/klustertest/v2")
func TestFind(t *testing.T) {
	b, err := klustertest.FindBinary(context.Background())
	if err != nil { t.Fatal(err) }
	out, err := b.Run(context.Background(), "version")
	t.Log(string(out), err)
}`,
	})
	if out, err := goTest(dir, "-v", "./e2e"); err != nil || !strings.Contains(out, "the tool in") {
		t.Errorf("%v:\n%s", err, out)
	}
}

const userTests = `package project
import ("testing"; "github.com/kluster-project/kluster/klustertest/v2")
func TestPasses(t *testing.T) { klustertest.Lease(t, klustertest.Options{}) }
func TestFails(t *testing.T) { klustertest.Lease(t, klustertest.Options{}); t.Fatal("no") }
func TestPanics(t *testing.T) { klustertest.Lease(t, klustertest.Options{}); panic("no") }
`

func TestOnlyFailedTestsAskForEvidence(t *testing.T) {
	dir := newProject(t, map[string]string{"user_test.go": userTests})
	for name, fails := range map[string]bool{"TestPasses": false, "TestFails": true, "TestPanics": true} {
		f := newFake(t)
		must(t, os.WriteFile(filepath.Join(f.dir, "diff.txt"), []byte("added ConfigMap x\n"), 0o600))
		out, err := goTest(dir, "-run", name)
		calls := f.calls()
		if (err != nil) != fails || strings.HasSuffix(calls, " --failed") != fails || !strings.Contains(calls, "--test-name="+name) {
			t.Errorf("%s: %v, calls:\n%s\n%s", name, err, calls, out)
		}
		if fails && !strings.Contains(out, "added ConfigMap x") {
			t.Errorf("%s does not log the diff:\n%s", name, out)
		}
	}
}

const userTestMain = `package project
import ("context"; "testing"; "github.com/kluster-project/kluster/klustertest/v2")
func TestMain(m *testing.M) {
	c, err := klustertest.Acquire(context.Background(), klustertest.Options{})
	if err != nil { panic(err) }
	defer c.Release(context.Background())
	m.Run()
}
func TestPasses(t *testing.T) {}
`

func TestResultsAreNeverCached(t *testing.T) {
	f := newFake(t)
	for _, source := range []string{userTests, userTestMain} {
		dir := newProject(t, map[string]string{"user_test.go": source})
		// Go caches nothing while a package's files are new.
		past := time.Now().Add(-time.Hour)
		must(t, os.Chtimes(filepath.Join(dir, "user_test.go"), past, past))
		must(t, os.Chtimes(dir, past, past))
		for range 2 {
			must(t, os.WriteFile(filepath.Join(f.dir, "kubeconfig"), nil, 0o600))
			if out, err := goTest(dir, "-run", "TestPasses", "."); err != nil || strings.Contains(out, "(cached)") {
				t.Errorf("%v: %s", err, out)
			}
		}
	}
}
