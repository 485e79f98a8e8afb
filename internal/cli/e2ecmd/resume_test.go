package e2ecmd

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/ops/e2erun"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

// recordedRun returns a directory that contains a run record.
func recordedRun(t *testing.T, x e2erun.Record) string {
	t.Helper()
	x.APIVersion, x.Kind = "kluster.dev/v1alpha1", "E2ERun"
	data, err := json.Marshal(x)
	if err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, e2erun.RecordFile), data, 0o644); err != nil {
		t.Fatal(err)
	}
	return dir
}

// TestResumeTakesFlagsFromTheRecord checks that omitted flags default to their recorded values.
func TestResumeTakesFlagsFromTheRecord(t *testing.T) {
	created := e2erun.Record{Suite: "conformance", Flags: map[string][]string{
		"suite": {"conformance"}, "create": {"true"}, "clusters": {"2"}, "workers": {"3"}, "kubernetes-version": {"v1.35.4"},
		"focus": {"Pods", "a,b"}, "rerun-failed": {"2"}, "timeout": {"1h0m0s"}, "procs": {"3"},
	}}
	existing := e2erun.Record{Suite: "/src/specs", Flags: map[string][]string{"cluster": {"c"}}}
	for name, test := range map[string]struct {
		record e2erun.Record
		args   []string
		want   []string // the expected command line for resuming the run
	}{
		"all of them": {created, nil, []string{
			"--clusters", "2", "--create", "--focus", "Pods", "--focus", "a,b", "--kubernetes-version", "v1.35.4",
			"--procs", "3", "--rerun-failed", "2", "--suite", "conformance", "--timeout", "1h0m0s", "--workers", "3",
		}},
		"some are given": {created, []string{"--procs", "5", "--focus", "other"}, []string{
			"--clusters", "2", "--create", "--focus", "other", "--kubernetes-version", "v1.35.4",
			"--procs", "5", "--rerun-failed", "2", "--suite", "conformance", "--timeout", "1h0m0s", "--workers", "3",
		}},
		"another target": {created, []string{"--cluster", "x"}, []string{
			"--cluster", "x", "--focus", "Pods", "--focus", "a,b",
			"--procs", "3", "--rerun-failed", "2", "--suite", "conformance", "--timeout", "1h0m0s",
		}},
		"a directory":          {existing, nil, []string{"/src/specs", "--cluster", "c"}},
		"a suite is given":     {existing, []string{"--suite", "smoke"}, []string{"--cluster", "c", "--suite", "smoke"}},
		"a directory is given": {created, []string{"/other"}, nil},
		"a cluster to create":  {existing, []string{"--create"}, []string{"/src/specs", "--create"}},
	} {
		t.Run(name, func(t *testing.T) {
			var got *e2eRunOptions
			cmd := newE2ERunCmd(quietApp(), func(_ context.Context, _ *app, o *e2eRunOptions) error { got = o; return nil })
			cmd.SetArgs(append(test.args, "--resume", "--report-dir", recordedRun(t, test.record)))
			if err := cmd.Execute(); err != nil {
				t.Fatal(err)
			}
			if test.want == nil {
				if got.Suite != "/other" {
					t.Errorf("suite %q", got.Suite)
				}
				return
			}
			if diff := cmp.Diff(append([]string{"kluster", "e2e", "run"}, test.want...), got.Resumed); diff != "" {
				t.Errorf("taken up with (-want +got):\n%s", diff)
			}
		})
	}
}

func TestResumeErrors(t *testing.T) {
	odd := t.TempDir()
	if err := os.WriteFile(filepath.Join(odd, e2erun.RecordFile), []byte(`{"apiVersion":"kluster.dev/v9","kind":"E2ERun"}`), 0o644); err != nil {
		t.Fatal(err)
	}
	for name, test := range map[string]struct{ dir, want string }{
		"no run":       {t.TempDir(), "no run to resume in "},
		"a newer one":  {odd, "run.json has unsupported format E2ERun kluster.dev/v9"},
		"standard in":  {recordedRun(t, e2erun.Record{Suite: "smoke", Flags: map[string][]string{"create": {"true"}, "config": {"-"}}}), "pass it again with --config -"},
		"an odd value": {recordedRun(t, e2erun.Record{Suite: "smoke", Flags: map[string][]string{"procs": {"many"}}}), "invalid --procs in the saved run settings in"},
	} {
		t.Run(name, func(t *testing.T) {
			cmd := newE2ERunCmd(quietApp(), func(context.Context, *app, *e2eRunOptions) error { return nil })
			cmd.SilenceErrors, cmd.SilenceUsage = true, true
			cmd.SetArgs([]string{"--resume", "--report-dir", test.dir})
			if err := cmd.Execute(); failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), test.want) {
				t.Errorf("error %v, want %s", err, test.want)
			}
		})
	}
}

// TestRecordedFlags checks that the run record holds the user's flags with absolute paths, plus the
// resolved cluster name and Kubernetes version.
func TestRecordedFlags(t *testing.T) {
	var got *e2eRunOptions
	cmd := newE2ERunCmd(quietApp(), func(_ context.Context, _ *app, o *e2eRunOptions) error { got = o; return nil })
	cmd.SetArgs([]string{"--focus", "a", "--focus", "b", "--kubeconfig", "conf", "-o", "json", "--report-dir", "r"})
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}
	got.Kubeconfig, got.Cluster = "", "only"
	want := map[string][]string{"focus": {"a", "b"}, "kubeconfig": {absolute("conf")}, "cluster": {"only"}}
	if diff := cmp.Diff(want, got.recordedFlags()); diff != "" {
		t.Errorf("recorded (-want +got):\n%s", diff)
	}
	got.given["kubernetes-version"], got.Create = []string{"stable"}, []*clusterconfig.Cluster{{KubernetesVersion: "v1.37.4"}}
	if diff := cmp.Diff([]string{"v1.37.4"}, got.recordedFlags()["kubernetes-version"]); diff != "" {
		t.Errorf("recorded version of a label (-want +got):\n%s", diff)
	}
}

func TestArgumentsAfterTheDash(t *testing.T) {
	recorded := recordedRun(t, e2erun.Record{Suite: "conformance", Args: []string{"--v", "4"}})
	for _, tc := range []struct {
		name        string
		args        []string
		suite, want string
	}{
		{"flags", []string{"--", "--v", "4"}, "smoke", "--v 4"},
		{"a directory before it", []string{"specs", "--", "--v=4"}, dirOf("specs"), "--v=4"},
		{"a directory after it", []string{"--", "specs"}, dirOf("specs"), ""},
		{"both after it", []string{"--", "specs", "--v", "4"}, dirOf("specs"), "--v 4"},
		{"resumed", []string{"--resume", "--report-dir", recorded}, "conformance", "--v 4"},
		{"repeated", []string{"--resume", "--report-dir", recorded, "--", "--v", "4"}, "conformance", "--v 4"},
	} {
		t.Run(tc.name, func(t *testing.T) {
			var got *e2eRunOptions
			cmd := newE2ERunCmd(quietApp(), func(_ context.Context, _ *app, o *e2eRunOptions) error { got = o; return nil })
			cmd.SetArgs(tc.args)
			if err := cmd.Execute(); err != nil {
				t.Fatal(err)
			}
			if got.Suite != tc.suite || strings.Join(got.Args, " ") != tc.want {
				t.Errorf("got suite %s with %q, want %s with %q", got.Suite, got.Args, tc.suite, tc.want)
			}
		})
	}
}
