package e2ecmd

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/ops/e2erun"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// combined parses "e2e matrix" arguments and returns the resulting combinations.
func combined(t *testing.T, args ...string) []e2erun.Combination {
	t.Helper()
	a := quietApp()
	a.Deps.Config = func() (clusterconfig.Options, error) {
		return clusterconfig.Options{
			KubernetesVersions: []string{"v1.36.3"}, Runtimes: []string{"containerd", "cri-o"},
			OCIRuntimes: []string{"runc", "crun", "runsc"}, Addons: []string{"gvisor"}, RuntimeVersions: knownVersions,
		}, nil
	}
	var all []e2erun.Combination
	cmd := newE2EMatrixCmd(a, func(_ context.Context, a *app, o *e2eMatrixOptions) error { all = combinations(a, o); return nil })
	cmd.SetArgs(append(args, "--report-dir", "/r"))
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}
	return all
}

func TestCombinations(t *testing.T) {
	all := combined(t, "--runtimes", "containerd,cri-o", "--oci-runtimes", "runc,crun", "--workers", "3", "--name", "m", "--focus", "Pods")
	var names, clusters []string
	for _, c := range all {
		names, clusters = append(names, c.Name), append(clusters, c.Cluster.Name)
	}
	if diff := cmp.Diff([]string{"containerd-runc", "containerd-crun", "cri-o-runc", "cri-o-crun"}, names); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"m-containerd-runc", "m-containerd-crun", "m-cri-o-runc", "m-cri-o-crun"}, clusters); diff != "" {
		t.Error(diff)
	}
	last := all[3]
	for _, n := range last.Cluster.Nodes {
		if n.Runtime != "cri-o" || n.OCIRuntime != "crun" {
			t.Errorf("node %+v", n)
		}
	}
	if diff := cmp.Diff([]string{"kluster", "e2e", "run", "--workers", "3", "--create", "--runtime", "cri-o", "--oci-runtime", "crun"}, last.Command); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"kluster", "e2e", "run", "--resume", "--report-dir", "/r/cri-o-crun"}, last.Resumed); diff != "" {
		t.Error(diff)
	}
}

// TestMatrixRunCanBeResumed checks that "e2e run --resume" derives the same cluster configuration
// from the flags that the matrix recorded.
func TestMatrixRunCanBeResumed(t *testing.T) {
	c := combined(t, "--runtimes", "cri-o", "--workers", "3", "--focus", "Pods")[0]
	dir := recordedRun(t, e2erun.Record{Suite: "smoke", Flags: c.Flags})
	a := quietApp()
	var got *e2eRunOptions
	cmd := newE2ERunCmd(a, func(_ context.Context, _ *app, o *e2eRunOptions) error { got = o; return nil })
	cmd.SetArgs([]string{"--resume", "--report-dir", dir})
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}
	if !got.create || got.flags.Name != "e2e-cri-o" || got.flags.Runtime != "cri-o" || *got.flags.Workers != 3 {
		t.Errorf("%+v", got.flags)
	}
	if diff := cmp.Diff([]string{"builtin"}, got.expectations); diff != "" {
		t.Error(diff)
	}
}

func TestARefusedCombinationIsShown(t *testing.T) {
	all := combined(t, "--runtimes", "containerd,cri-dockerd")
	if all[0].Refused != nil || all[1].Refused == nil || all[1].Cluster != nil {
		t.Fatalf("%+v", all)
	}
	p := plannedOf(all[1], knownVersions)
	if p.Refused == "" || len(p.Limits) == 0 {
		t.Errorf("%+v", p)
	}
}

// TestSpecsInASandbox checks that selecting the runsc OCI runtime enables the gvisor add-on. Test
// pods do not set a RuntimeClass, so the add-on must set it for them.
func TestSpecsInASandbox(t *testing.T) {
	all := combined(t, "--over", "oci-runtime=runc,runsc")
	if diff := cmp.Diff([][]string{nil, {"gvisor"}}, [][]string{all[0].Cluster.Addons, all[1].Cluster.Addons}); diff != "" {
		t.Error(diff)
	}
}

func TestAMatrixOverAnyField(t *testing.T) {
	all := combined(t, "--over", "kube-proxy=iptables,nftables", "--over", "hardened=false,true", "--set", "networking.ipFamily=dual")
	if len(all) != 4 {
		t.Fatalf("%d combinations", len(all))
	}
	c := all[3]
	if c.Name != "nftables-hardened-true" || !c.Cluster.Hardened || c.Cluster.Networking.KubeProxyMode != "nftables" || c.Cluster.Networking.IPFamily != "dual" {
		t.Errorf("%s: %+v", c.Name, c.Cluster)
	}
	if diff := cmp.Diff(map[string]string{"kube-proxy": "nftables", "hardened": "true"}, c.Fields); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"networking.ipFamily=dual", "networking.kubeProxyMode=nftables", "hardened=true"}, c.Flags["set"]); diff != "" {
		t.Error(diff)
	}
}

func TestAMatrixOverAComponent(t *testing.T) {
	here, parent := absolute("."), absolute("..")
	all := combined(t, "--over", "component.runc=stock,.,..", "--component", "kubelet=.")
	got := map[string][]string{}
	for _, c := range all {
		for _, s := range c.Components {
			got[c.Name] = append(got[c.Name], s.Name+"="+s.Path)
		}
		if diff := cmp.Diff(got[c.Name], c.Flags["component"]); diff != "" {
			t.Errorf("a resumed run would differ: %s", diff)
		}
	}
	want := map[string][]string{"stock": {"kubelet=" + here}, "local-1": {"kubelet=" + here, "runc=" + here}, "local-2": {"kubelet=" + here, "runc=" + parent}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}

func TestInvalidMatrixFlags(t *testing.T) {
	for want, args := range map[string][]string{
		"duplicate field runtime":   {"--runtimes", "containerd", "--over", "runtime=cri-o"},
		"values must not be empty":  {"--over", "cni"},
		"unknown component":         {"--over", "component.runcc=stock,."},
		"component runc: ":          {"--over", "component.runc=stock,./missing"},
		"duplicate value none":      {"--over", "cni=none,none"},
		"unknown container runtime": {"--over", "runtime=containerdd"},
		"containerd 1.6 is too old": {"--over", "runtime=containerd@1.6"},
		"unknown version runc@1.99": {"--over", "oci-runtime=runc,runc@1.99"},
		"unknown version crun@1.20": {"--oci-runtimes", "crun@1.20"},
	} {
		cmd := newE2EMatrixCmd(quietApp(), func(context.Context, *app, *e2eMatrixOptions) error { return nil })
		cmd.SetArgs(args)
		if err := cmd.Execute(); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), want) {
			t.Errorf("%v: %v, want %q", args, err, want)
		}
	}
}

func TestMatrixVerdict(t *testing.T) {
	of := func(states ...report.State) *report.Report {
		r := &report.Report{}
		for _, s := range states {
			r.Specs = append(r.Specs, report.Spec{Name: "x", State: s})
		}
		return r
	}
	for name, test := range map[string]struct {
		reports []*report.Report
		flaky   bool
		want    int
	}{
		"all pass":             {[]*report.Report{of(report.Passed), of(report.Passed, report.ExpectedFailure)}, false, failure.CodeOK},
		"one fails":            {[]*report.Report{of(report.Passed), of(report.Failed), nil}, false, failure.CodeTests},
		"an unexpected pass":   {[]*report.Report{of(report.Passed), of(report.UnexpectedPass)}, false, failure.CodeTests},
		"one did not run":      {[]*report.Report{of(report.Passed), nil, of(report.Flaky)}, false, failure.CodeFailed},
		"a spec did not run":   {[]*report.Report{of(report.Passed), of(report.Passed, report.Missing)}, false, failure.CodeFailed},
		"one is flaky":         {[]*report.Report{of(report.Flaky), of(report.Passed)}, false, failure.CodeTests},
		"flaky is allowed":     {[]*report.Report{of(report.Flaky), of(report.Passed)}, true, failure.CodeOK},
		"allowed, but one not": {[]*report.Report{of(report.Flaky), nil}, true, failure.CodeFailed},
	} {
		m := &e2erun.Matrix{}
		for _, r := range test.reports {
			o := e2erun.Outcome{Combination: e2erun.Combination{Name: "c"}, Report: r}
			if r == nil {
				o.Err = errors.New("no")
			}
			m.Outcomes = append(m.Outcomes, o)
		}
		if code := failure.Code(matrixVerdict(m, test.flaky)); code != test.want {
			t.Errorf("%s: %d, want %d", name, code, test.want)
		}
	}
}

func TestExpectationsHoldInAnyDirectory(t *testing.T) {
	var got *e2eRunOptions
	cmd := newE2ERunCmd(quietApp(), func(_ context.Context, _ *app, o *e2eRunOptions) error { got = o; return nil })
	cmd.SetArgs([]string{"--expectations", "known.yaml", "--expectations", "builtin"})
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{absolute("known.yaml"), "builtin"}, got.given["expectations"]); diff != "" || !filepath.IsAbs(got.given["expectations"][0]) {
		t.Error(diff)
	}
}

func TestMatrixInTheStepSummary(t *testing.T) {
	r := &report.Report{Suite: "smoke", Specs: []report.Spec{{Name: "x", State: report.Failed, Attempts: []report.Attempt{{State: "failed", Message: "too late"}}}}}
	compared, err := report.CompareRuns([]report.NotRun{{Name: "cri-o", Reason: "no room"}}, report.Named{Name: "containerd", Report: r})
	if err != nil {
		t.Fatal(err)
	}
	m := &e2erun.Matrix{Comparison: compared, Outcomes: []e2erun.Outcome{
		{Combination: e2erun.Combination{Name: "containerd"}, Report: r}, {Combination: e2erun.Combination{Name: "cri-o"}, Err: errors.New("no room")},
	}}
	text := matrixMarkdown(m, "smoke")
	for _, want := range []string{"## e2e matrix smoke", "not run: cri-o: no room", "\n## containerd\n", "too late"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}
