package expect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
)

const good = `runtime: cri-dockerd
kubernetes: v1.36
failures:
- spec: "[sig-node] images are volumes"
  reason: cri-dockerd has no image mounts
  issue: https://github.com/Mirantis/cri-dockerd/issues/526
`

func TestParse(t *testing.T) {
	l, err := parse("x.yaml", []byte(good))
	if err != nil {
		t.Fatal(err)
	}
	want := []Failure{{"[sig-node] images are volumes", "cri-dockerd has no image mounts", "https://github.com/Mirantis/cri-dockerd/issues/526"}}
	if diff := cmp.Diff(want, l.Failures); diff != "" || l.Runtime != "cri-dockerd" || l.Kubernetes != "v1.36" {
		t.Errorf("%+v\n%s", l, diff)
	}
}

func TestParseRefuses(t *testing.T) {
	entry := good[strings.Index(good, "- spec"):]
	with := func(old, replacement string) string { return strings.Replace(good, old, replacement, 1) }
	for _, tc := range []struct{ name, text, want string }{
		{"empty", "# nothing\n", "x.yaml: the file is empty"},
		{"a typo", with("reason", "reasn"), `x.yaml:5:3: failures[0].reasn: unknown field (did you mean "reason"?)`},
		{"a field of clusters", good + "nodes: 3\n", "nodes: unknown field (known: failures, flaky,"},
		{"a spec twice", good + entry, "is listed twice"},
		{"no reason", with("cri-dockerd has no image mounts", ""), "failures[0].reason: is required"},
		{"no spec", with(`"[sig-node] images are volumes"`, `""`), "failures[0].spec: is required"},
		{"an issue's number", with("https://github.com/Mirantis/cri-dockerd/issues/", ""), `https:// URL, not "526"`},
		{"an unknown runtime", with("runtime: cri-dockerd", "runtime: rkt"), "unknown container runtime"},
		{"no runtime", with("runtime: cri-dockerd\n", ""), "runtime: is required"},
		{"another suite", "suite: smoke\n" + good, `suite: must be cri or node, not "smoke"`},
		{"a patch version", with("v1.36", "v1.36.3"), `must be a minor version such as v1.36, not "v1.36.3"`},
		{"two documents", good + "---\n" + good, "contains 2 YAML documents"},
		{"a key twice", good + "runtime: cri-o\n", "runtime: duplicate key, first defined on line 1"},
		{"a flaky spec that is not listed", good + "flaky: [other]\n", `flaky[0]: "other" is not among the failures`},
		{"tabs", with("  reason", "\treason"), "not valid YAML"},
		{"a code fence", "```yaml\n" + good + "```\n", ":1:1: not valid YAML"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			_, err := parse("x.yaml", []byte(tc.text))
			if err == nil || !strings.Contains(err.Error(), tc.want) || !strings.Contains(err.Error(), "x.yaml") {
				t.Errorf("got %v, want an error that names x.yaml and contains %q", err, tc.want)
			}
		})
	}
}

func TestBuiltInListsAreValid(t *testing.T) {
	table, err := Load(BuiltIn)
	if err != nil || len(table) == 0 {
		t.Fatalf("%v, %v", table, err)
	}
	if _, err := parseAll(fstest.MapFS{"cri-o-v1.36.yaml": {Data: []byte(good)}}); err == nil || !strings.Contains(err.Error(), "must be cri-dockerd-v1.36.yaml") {
		t.Errorf("a list under another's name: %v", err)
	}
}

func write(t *testing.T, text string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "known.yaml")
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return file
}

// ofKubernetes loads the lists that apply to the Kubernetes suites.
func ofKubernetes(t *testing.T, chosen string) Table {
	t.Helper()
	table, err := Load(chosen)
	if err == nil {
		table, err = table.ForSuite("")
	}
	if err != nil {
		t.Fatal(err)
	}
	return table
}

func TestFileReplacesBuiltInList(t *testing.T) {
	file := write(t, good)
	table := ofKubernetes(t, file)
	if l := table.For("cri-dockerd", "v1.36"); len(l) != 1 || l[0].Source != file {
		t.Errorf("%+v", l)
	}
	if l := table.For("cri-o", "v1.36"); len(l) != 1 || l[0].Source != "cri-o-v1.36.yaml" {
		t.Errorf("%+v", l)
	}
	if err := table.CheckUse([]string{"v1.35.4", "v1.36.3"}, []string{"cri-dockerd", "cri-o"}); err != nil {
		t.Error(err)
	}
	for _, of := range []struct{ version, runtime string }{{"v1.36.3", "containerd"}, {"v1.35.4", "cri-dockerd"}} {
		if err := table.CheckUse([]string{of.version}, []string{of.runtime}); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), file) {
			t.Errorf("%v: %v", of, err)
		}
	}
}

func TestLoad(t *testing.T) {
	for _, none := range [][]string{nil, {None}} {
		if table, err := Load(none...); table != nil || err != nil {
			t.Errorf("%q: %v, %v", none, table, err)
		}
	}
	file := write(t, good)
	for name, chosen := range map[string][]string{
		"none and a file": {None, file}, "twice the same": {file, write(t, good)}, "no file": {filepath.Join(t.TempDir(), "x")}, "a bad one": {write(t, "a: b")},
	} {
		if _, err := Load(chosen...); failure.Code(err) != failure.CodeUsage {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestCheck(t *testing.T) {
	table := ofKubernetes(t, write(t, good))
	if err := table.Check("v1.36.3", []string{"other", "[sig-node] images are volumes"}); err != nil {
		t.Error(err)
	}
	err := table.Check("v1.36.3", []string{"[sig-node] images are volume"})
	if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), `no spec "[sig-node] images are volumes" (did you mean "[sig-node] images are volume"?)`) {
		t.Error(err)
	}
	if err := table.Check("v1.35.4", nil); err != nil {
		t.Errorf("a list of another version: %v", err)
	}
	if err := Table(nil).Check("v1.36.3", nil); err != nil {
		t.Error(err)
	}
}

func TestApply(t *testing.T) {
	table := ofKubernetes(t, write(t, good))
	of := func(runtimes ...string) *report.Report {
		r := &report.Report{Clusters: []report.Cluster{{Kubernetes: "v1.36.3"}}, Specs: []report.Spec{
			{Name: "[sig-node] images are volumes", State: report.Failed}, {Name: "other", State: report.Failed},
		}}
		for _, name := range runtimes {
			r.Clusters[0].Nodes = append(r.Clusters[0].Nodes, report.Node{Runtime: name})
		}
		table.Apply(r)
		return r
	}
	r := of("docker://28.5.2", "docker://28.5.2")
	if r.Specs[0].State != report.ExpectedFailure || r.Specs[0].Expectation == nil || r.Specs[1].State != report.Failed || r.Expectations == "" {
		t.Errorf("%+v", r)
	}
	for name, r := range map[string]*report.Report{"another runtime": of("containerd://2.4.2"), "a mixed cluster": of("docker://1", "cri-o://1"), "unknown": of()} {
		if r.Specs[0].State != report.Failed {
			t.Errorf("%s: %+v", name, r.Specs)
		}
	}
}

func TestFlakyFailureMayPass(t *testing.T) {
	table := Table{{Runtime: "cri-o", Kubernetes: "v1.37", Failures: []Failure{{Spec: "racy"}}, Flaky: []string{"racy"}}}
	cluster := report.Cluster{Kubernetes: "v1.37.3", Nodes: []report.Node{{Runtime: "cri-o://1"}}}
	for state, want := range map[report.State]report.State{
		report.Passed: report.Passed, report.Failed: report.ExpectedFailure,
	} {
		t.Run(string(state), func(t *testing.T) {
			r := &report.Report{Clusters: []report.Cluster{cluster}, Specs: []report.Spec{{Name: "racy", State: state}}}
			table.Apply(r)
			if got := r.Specs[0].State; got != want {
				t.Errorf("got %s, want %s", got, want)
			}
		})
	}
}

func TestFor(t *testing.T) {
	table := ofKubernetes(t, BuiltIn)
	if one := table.For("cri-o", "v1.36.3"); len(one) != 1 || one[0].Runtime != "cri-o" {
		t.Errorf("%+v", one)
	}
	if none := table.For("cri-o", "v1.10.0"); len(none) > 0 {
		t.Error("a list of a version that there is none of")
	}
}

// TestListsOfASuite checks that cri-tools and Kubernetes have separate lists, because their specs
// are in different binaries.
func TestListsOfASuite(t *testing.T) {
	text := "suite: cri\n" + strings.Replace(good, "images are volumes", "logs", 1)
	lists := map[string]*List{}
	table := Table{}
	for suite, text := range map[string]string{"": good, SuiteCRI: text} {
		l, err := parse("x.yaml", []byte(text))
		if err != nil {
			t.Fatal(err)
		}
		lists[suite], table = l, append(table, l)
	}
	for suite, want := range lists {
		of, err := table.ForSuite(suite)
		if err != nil {
			t.Fatal(err)
		}
		if l := of.For("cri-dockerd", "v1.36"); len(l) != 1 || l[0] != want {
			t.Errorf("suite %q: %+v", suite, l)
		}
	}
	chosen, err := Load(write(t, text))
	if err != nil {
		t.Fatal(err)
	}
	if _, err := chosen.ForSuite(""); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "suite cri on cri-dockerd with Kubernetes v1.36") {
		t.Errorf("a list of another suite: %v", err)
	}
	if _, err := Load(write(t, text), write(t, text)); failure.Code(err) != failure.CodeUsage {
		t.Errorf("two lists of one suite: %v", err)
	}
	if none, err := Table(nil).ForSuite(SuiteCRI); none != nil || err != nil {
		t.Errorf("%v, %v", none, err)
	}
	if _, err := parseAll(fstest.MapFS{"cri-dockerd-v1.36.yaml": {Data: []byte(text)}}); err == nil || !strings.Contains(err.Error(), "must be cri-cri-dockerd-v1.36.yaml") {
		t.Errorf("a list of a suite under a name that does not say so: %v", err)
	}
}
