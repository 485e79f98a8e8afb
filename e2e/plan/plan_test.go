package plan

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
)

func find(t *testing.T, name string) Suite {
	t.Helper()
	s, err := Load().Find(name)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestFind(t *testing.T) {
	if s := find(t, "conformance"); !s.Complete || s.Nodes != 2 || s.Program != Stock || s.Estimate != 32*time.Minute {
		t.Errorf("conformance is %+v", s)
	}
	if s := find(t, "sig-network"); s.Name != "sig-network" || !strings.HasPrefix(s.Labels, "sig-network && ") {
		t.Errorf("sig-network is %+v", s)
	}
}

func TestFindUnknown(t *testing.T) {
	for name, want := range map[string]string{
		"conformence": `unknown suite "conformence" (did you mean "conformance"?)`,
		"sig-newtork": `unknown suite "sig-newtork" (did you mean "sig-network"?)`,
		"everything":  `unknown suite "everything"`,
		"":            `unknown suite ""`,
	} {
		_, err := Load().Find(name)
		if err == nil || err.Error() != want || failure.Code(err) != failure.CodeUsage || len(failure.Hints(err)) != 1 {
			t.Errorf("%q: %v (code %d)", name, err, failure.Code(err))
		}
	}
}

func TestFindDirectory(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "[a]", "x_test.go")
	for _, sub := range []string{"[a]", "empty"} {
		if err := os.Mkdir(filepath.Join(dir, sub), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	s, err := Load().Find(filepath.Dir(file))
	if err != nil || s.Program != Package || !slices.Equal(s.Packages, []string{filepath.Dir(file)}) {
		t.Errorf("got %+v, %v", s, err)
	}
	for path, want := range map[string]string{
		filepath.Join(dir, "gone"):  "no such directory",
		filepath.Join(dir, "empty"): "the directory has no _test.go files",
		file:                        "x_test.go: not a directory",
		"./a\x00b":                  "invalid argument",
	} {
		if _, err := Load().Find(path); err == nil || !strings.Contains(err.Error(), want) || failure.Code(err) != failure.CodeUsage {
			t.Errorf("%s: %v", path, err)
		}
	}
}

func TestFilter(t *testing.T) {
	two := Suite{Name: "two", Labels: "L", Specs: []string{"[a] one (x)", "[b] two"}}
	all := Suite{Name: "all", Labels: "A || B"}
	for name, test := range map[string]struct {
		suite Suite
		flags report.Filter
		want  report.Filter
	}{
		"as it is":    {all, report.Filter{}, report.Filter{Labels: "A || B"}},
		"narrowed":    {all, report.Filter{Labels: "!C", Focus: []string{"x"}, Skip: []string{"y"}}, report.Filter{Labels: "(A || B) && (!C)", Focus: []string{"x"}, Skip: []string{"y"}}},
		"of no label": {Suite{}, report.Filter{Labels: "C"}, report.Filter{Labels: "C"}},
		"names":       {two, report.Filter{}, report.Filter{Labels: "L", Focus: []string{`\[a\] one \(x\)$`, `\[b\] two$`}}},
		"a name":      {two, report.Filter{Focus: []string{"o.e", "none"}}, report.Filter{Labels: "L", Focus: []string{`\[a\] one \(x\)$`}}},
		"another":     {two, report.Filter{Skip: []string{"^.a"}}, report.Filter{Labels: "L", Focus: []string{`\[b\] two$`}}},
	} {
		got, err := test.suite.Filter(test.flags)
		if diff := cmp.Diff(test.want, got); diff != "" || err != nil {
			t.Errorf("%s: %v (-want +got):\n%s", name, err, diff)
		}
	}
}

func TestFilterRefuses(t *testing.T) {
	for want, flags := range map[string]report.Filter{
		`--label-filter "a &&": `:                       {Labels: "a &&"},
		`--focus "[Serial": error parsing regexp`:       {Focus: []string{"x", "[Serial"}},
		`--skip "": must not be empty`:                  {Skip: []string{""}},
		`no spec in suite smoke matches --focus "Pdos"`: {Focus: []string{"Pdos"}},
	} {
		_, err := find(t, "smoke").Filter(flags)
		if err == nil || !strings.HasPrefix(err.Error(), want) || failure.Code(err) != failure.CodeUsage || len(failure.Hints(err)) == 0 {
			t.Errorf("want %s..., got %v", want, err)
		}
	}
}

func TestCheck(t *testing.T) {
	all := []string{"[sig-apps] StatefulSet a", "[sig-apps] StatefulSet b", "[sig-node] Pods c"}
	complete := Suite{Name: "conformance", Labels: "Conformance", Complete: true}
	smoke := Suite{Name: "smoke", Labels: "Conformance", Specs: all[1:]}
	only := Suite{Name: "sig-apps", Labels: "sig-apps"}
	for name, test := range map[string]struct {
		suite   Suite
		flags   report.Filter
		planned []string
		want    string
	}{
		"all":                     {suite: complete, planned: all},
		"one lacks":               {suite: complete, planned: all[:2], want: "suite conformance does not match its definition: 1 spec is missing from the test binary: [sig-node] Pods c"},
		"two more":                {suite: complete, planned: append([]string{"y", "x"}, all...), want: "suite conformance does not match its definition: 2 specs are not in the Kubernetes conformance list: x; y"},
		"focused":                 {suite: complete, flags: report.Filter{Focus: []string{"StatefulSet"}}, planned: all[:2]},
		"focused, one lacks":      {suite: complete, flags: report.Filter{Focus: []string{"StatefulSet"}}, planned: all[:1], want: "1 spec is missing from the test binary: [sig-apps] StatefulSet b"},
		"by labels":               {suite: complete, flags: report.Filter{Labels: "!Slow"}, planned: all[:1]},
		"nothing":                 {suite: complete, flags: report.Filter{Focus: []string{"Statefulset x", "Podz"}}, want: `no spec in suite conformance matches label filter "Conformance" with --focus "Statefulset x", "Podz" (did you mean "StatefulSet", "Pods"?)`},
		"nothing by labels":       {suite: only, flags: report.Filter{Labels: "x"}, want: `no spec in suite sig-apps matches label filter "(sig-apps) && (x)"`},
		"nothing but skip":        {suite: Suite{Name: "./x"}, flags: report.Filter{Skip: []string{"."}}, want: `no spec in suite ./x matches --skip "."`},
		"a package without specs": {suite: Suite{Name: "./x"}, want: "suite ./x has no specs"},
		"of names":                {suite: smoke, planned: all[1:]},
		"of names, one lacks":     {suite: smoke, planned: all[2:], want: "suite smoke does not match its definition: 1 spec is missing from the test binary: [sig-apps] StatefulSet b"},
		"of names, none is there": {suite: smoke, want: `no spec in suite smoke matches label filter "Conformance"`},
		"of a group":              {suite: only, planned: []string{"anything"}},
	} {
		t.Run(name, func(t *testing.T) {
			f, err := test.suite.Filter(test.flags)
			if err != nil {
				t.Fatal(err)
			}
			err = test.suite.Check(f, test.planned, all)
			if (test.want == "") != (err == nil) || err != nil && !strings.HasSuffix(err.Error(), test.want) {
				t.Errorf("got  %v\nwant %s", err, test.want)
			}
		})
	}
}

func TestRenamed(t *testing.T) {
	for name, want := range map[string]string{
		"[sig-a] Pods run": "[sig-a] Pods run",
		"[sig-a] Pods [NodeConformance] run [LinuxOnly] [Slow] [Conformance]": "[sig-a] Pods run [LinuxOnly] [Conformance] [NodeConformance] [Slow]",
	} {
		if got := Renamed(name); got != want || Renamed(want) != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
}

// Before v1.29, names have two spaces or none before some tags.
func TestListedSpecsMatchIrregularNames(t *testing.T) {
	suite := Suite{Name: "few", Specs: []string{"[sig-a] runs [Conformance]", "[sig-a] projects [Projection] [Conformance]"}}
	old := []string{"[sig-a] runs  [Conformance]", "[sig-a] projects [Projection][Conformance]"}
	filter, err := suite.Filter(report.Filter{})
	if err != nil {
		t.Fatal(err)
	}
	if got := matching(old, filter); len(got) != len(old) {
		t.Errorf("got specs %q, want %q", got, old)
	}
	if err := suite.Check(filter, old, nil); err != nil {
		t.Error(err)
	}
}

func TestFirstFew(t *testing.T) {
	if got := firstFew([]string{"1", "2", "3", "4", "5", "6", "7"}); got != "1; 2; 3; 4; 5; and 2 more" {
		t.Error(got)
	}
}

func TestParseConformance(t *testing.T) {
	list, err := ParseConformance([]byte("- testname: A\n  codename: '[sig-a] b\n    c [Conformance]'\n  description: d\n  release: v1.9, v1.18\n  file: f\n  behaviors: [x]\n"))
	if diff := cmp.Diff([]string{"[sig-a] b c [Conformance]"}, list); diff != "" || err != nil {
		t.Errorf("%v (-want +got):\n%s", err, diff)
	}
	for data, want := range map[string]string{
		"":                              "the list is empty",
		"a: b":                          "cannot construct",
		"- testname: A":                 "entry 1 has no codename",
		"- codename: A\n- codename: A":  `"A" is listed twice`,
		"- codename: [a]":               "cannot construct",
		"<html>not a list of specs</a>": "cannot construct",
	} {
		if _, err := ParseConformance([]byte(data)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v", data, err)
		}
	}
}

func FuzzConformance(f *testing.F) {
	f.Add([]byte("- testname: A\n  codename: '[sig-a] b'\n"))
	f.Add([]byte("- &a\n  codename: x\n- <<: *a\n  codename: y\n"))
	f.Add([]byte("{}"))
	f.Fuzz(func(t *testing.T, data []byte) {
		list, err := ParseConformance(data)
		if (err == nil) != (len(list) > 0) {
			t.Fatalf("%d entries, %v", len(list), err)
		}
		if more := without(list, list); len(more) > 0 {
			t.Fatalf("a list differs from itself: %q", more)
		}
	})
}

// The smoke specs in suites.yaml must be on the Kubernetes conformance list.
func TestSmokeIsConformance(t *testing.T) {
	for _, version := range []string{"v1.37.3", "v1.36.3", "v1.35.4", "v1.34.4", "v1.33.13"} {
		t.Run(version, func(t *testing.T) {
			data, err := os.ReadFile(filepath.Join(moduleCache(t), "k8s.io", "kubernetes@"+version, "test", "conformance", "testdata", "conformance.yaml"))
			if os.IsNotExist(err) {
				t.Skipf("the module cache does not hold k8s.io/kubernetes %s", version)
			}
			if err != nil {
				t.Fatal(err)
			}
			list, err := ParseConformance(data)
			if err != nil {
				t.Fatal(err)
			}
			smoke := find(t, "smoke")
			f, err := smoke.Filter(report.Filter{})
			if err != nil {
				t.Fatal(err)
			}
			planned := matching(list, f)
			if err := smoke.Check(f, planned, list); err != nil || len(planned) != len(smoke.Specs) {
				t.Errorf("%s has %d of the %d specs: %v", version, len(planned), len(smoke.Specs), err)
			}
			if version == "v1.36.3" && len(list) != 446 {
				t.Errorf("%d entries, want 446", len(list))
			}
			groups := Load().SIGs
			for _, name := range list {
				if sig := sigOf.FindStringSubmatch(name); sig == nil || !slices.Contains(groups, sig[1]) {
					t.Errorf("%s: its group is not in the table", name)
				}
			}
		})
	}
}

var sigOf = regexp.MustCompile(`^\[sig-([a-z-]+)\]`)

func moduleCache(t *testing.T) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", "env", "GOMODCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(out))
}

func TestHandover(t *testing.T) {
	cluster := report.Cluster{Name: "c", Nodes: []report.Node{{Name: "n", Role: "worker"}}}
	env := Suite{Environment: map[string]string{"A": "1"}}.Handover("/k", cluster)
	want := []string{
		"A=1", "KLUSTER_E2E_CLUSTER=c",
		`KLUSTER_E2E_NODES=[{"name":"n","role":"worker","runtime":"","kubelet":"","kernel":"","os":""}]`, "KUBECONFIG=/k",
	}
	if diff := cmp.Diff(want, env); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if env := find(t, "kluster").Handover("/k", cluster); !slices.Equal(env, []string{"KLUSTER_INTEGRATION=1"}) {
		t.Errorf("a suite that makes its clusters gets %v", env)
	}
}

// Every package listed for kluster's own suite must exist.
func TestOwnPackages(t *testing.T) {
	for _, dir := range find(t, "kluster").Packages {
		if tests, err := filepath.Glob(filepath.Join("..", "..", dir, "*_test.go")); err != nil || len(tests) == 0 {
			t.Errorf("%s holds no specs (%v)", dir, err)
		}
	}
}
