package build

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

func (m *machine) suite(spec SuiteSpec, cache string) (Suite, *progressLog) {
	m.t.Helper()
	log := &progressLog{}
	s, err := MakeSuite(context.Background(), spec, Options{CacheDir: cache, Progress: log, env: m.env})
	if err != nil {
		m.t.Fatal(err)
	}
	return s, log
}

func (m *machine) suiteSpec() SuiteSpec {
	m.write("module/test/conformance/testdata/conformance.yaml", "- codename: a\n")
	return SuiteSpec{Kubernetes: "v1.36.3", Arch: "amd64"}
}

func TestBuildSuite(t *testing.T) {
	m := newMachine(t)
	s, log := m.suite(m.suiteSpec(), t.TempDir())
	got := map[string]string{}
	for _, p := range s.Parts {
		text, err := os.ReadFile(filepath.Join(s.Dir, p.Name))
		if err != nil {
			t.Fatal(err)
		}
		got[p.Name] = strings.TrimSpace(string(text)) + " " + p.Version + " " + p.Source
		if p.Digest != nodeimage.DigestOf(text) {
			t.Errorf("%s: digest is %s", p.Name, p.Digest)
		}
		if p.StandIn != "" {
			t.Errorf("%s: stand-in %q", p.Name, p.StandIn)
		}
	}
	want := map[string]string{
		"ginkgo":  "github.com/onsi/ginkgo/v2/ginkgo v2.28.1 module github.com/onsi/ginkgo/v2@v2.28.1",
		"kubectl": "k8s.io/kubernetes/cmd/kubectl v1.36.3 module k8s.io/kubernetes@v1.36.3",
		PartTests: "k8s.io/kubernetes/test/e2e v1.36.3 module k8s.io/kubernetes@v1.36.3",
		PartSpecs: "- codename: a v1.36.3 module k8s.io/kubernetes@v1.36.3",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	if log.done != log.total || log.total == 0 {
		t.Errorf("progress ended at %d of %d", log.done, log.total)
	}
	if m.calls("go", "test -c -o") != 1 {
		t.Error("not exactly one test binary was compiled")
	}
}

func TestBuildSuiteAgain(t *testing.T) {
	m, cache := newMachine(t), t.TempDir()
	spec := m.suiteSpec()
	first, _ := m.suite(spec, cache)
	compiled := m.calls("go", "test") + m.calls("go", "build")
	again, log := m.suite(spec, cache)
	if diff := cmp.Diff(first, again); diff != "" {
		t.Error(diff)
	}
	if now := m.calls("go", "test") + m.calls("go", "build"); now != compiled || len(log.steps) > 0 {
		t.Errorf("something was made again: %d, %v", now-compiled, log.steps)
	}
}

func TestSuiteStamps(t *testing.T) {
	m := newMachine(t)
	m.suite(m.suiteSpec(), t.TempDir())
	if m.calls("go", "test -c") == 0 {
		t.Fatal("nothing was compiled")
	}
	log, err := os.ReadFile(m.path("go.log"))
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range strings.Split(strings.TrimSpace(string(log)), "\n") {
		if strings.HasPrefix(line, "test -c") && !strings.Contains(line, "-X=k8s.io/component-base/version.gitVersion=v1.36.3") {
			t.Errorf("not stamped: %s", line)
		}
	}
}

func TestBuildSuiteRefuses(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*SuiteSpec)
		says   string
	}{
		"unknown version":       {func(s *SuiteSpec) { s.Kubernetes = "v1.2.3" }, `unsupported Kubernetes version "v1.2.3"`},
		"a graph not to be had": {func(s *SuiteSpec) { s.Kubernetes = "v1.32.13" }, "e2e cannot be built for v1.32.13"},
		"unknown source":        {func(s *SuiteSpec) { s.Source = "pigeon" }, "pigeon"},
	} {
		t.Run(name, func(t *testing.T) {
			m := newMachine(t)
			spec := m.suiteSpec()
			c.change(&spec)
			_, err := MakeSuite(context.Background(), spec, Options{CacheDir: t.TempDir()})
			if err == nil || !strings.Contains(err.Error(), c.says) {
				t.Errorf("got %v", err)
			}
		})
	}
}

func TestSuiteOfACheckout(t *testing.T) {
	m := newMachine(t)
	spec := m.suiteSpec()
	spec.Checkout = m.tree("v1.36.3")
	m.write("tree/go.mod", "module k8s.io/kubernetes\n\ngo 1.26.0\n\nrequire github.com/onsi/ginkgo/v2 v2.28.1\n")
	m.write("tree/test/conformance/testdata/conformance.yaml", "")
	m.commit()
	s, _ := m.suite(spec, t.TempDir())
	for _, p := range s.Parts {
		if p.StandIn == "" || !strings.HasPrefix(p.Source, "checkout ") {
			t.Errorf("%s: stand-in %q, source %q", p.Name, p.StandIn, p.Source)
		}
	}
}
