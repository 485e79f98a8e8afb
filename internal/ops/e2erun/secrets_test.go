package e2erun

import (
	"encoding/xml"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/onsi/ginkgo/v2/reporters"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster/e2e/runner"
)

func TestNoFileOfAReportHasASecret(t *testing.T) {
	t.Setenv("WANT_CLUSTER", "c")
	t.Setenv("QUOTE", " with "+apiSecret)
	r, _ := newRunner(t)
	dir := t.TempDir()
	if _, err := r.Run(t.Context(), Options{Suite: specs, Dir: dir, Target: toCreate("c")}); err != nil {
		t.Fatal(err)
	}

	files := map[string]string{}
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(filepath.Join(dir, name))
		files[name] = string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		if strings.Contains(text, apiSecret) {
			t.Errorf("%s has the Secret's value", name)
		}
	}
	for _, name := range []string{runner.LogFile, runner.JournalFile, JUnitFile, HTMLFile} {
		if want := "on purpose with (redacted)"; !strings.Contains(files[name], want) {
			t.Errorf("%s lacks %q", name, want)
		}
	}
}

func TestCertificationsJUnitStaysValid(t *testing.T) {
	const name = "[It] Basic StatefulSet functionality"
	file := filepath.Join(t.TempDir(), "junit_01.xml")
	text := `<testsuites><testsuite><testcase name="` + name + `"><failure message="got ` + apiSecret + `">` + apiSecret +
		`</failure><system-err>` + apiSecret + `</system-err></testcase></testsuite></testsuites>`
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	runs, clusters := newRunner(t)
	r := runs.newRun(Options{})
	defer r.clean()
	cluster, err := connect(&target{config: &rest.Config{Host: clusters.api}})
	if err != nil {
		t.Fatal(err)
	}

	if err := hideInJUnit(file, r.secretsOf(t.Context(), cluster)); err != nil {
		t.Fatal(err)
	}

	hidden, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var junit reporters.JUnitTestSuites
	if err := xml.Unmarshal(hidden, &junit); err != nil {
		t.Fatal(err)
	}
	got := junit.TestSuites[0].TestCases[0]
	if strings.Contains(string(hidden), apiSecret) || got.Name != name || got.Failure.Message != "got (redacted)" {
		t.Errorf("got %s, want the spec's name and no value", hidden)
	}
}
