package e2ecmd

import (
	"context"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/ops/e2erun"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

var knownVersions = cri.KnownVersions{cri.Containerd: {"v2.4.3", "v1.7.36"}, cri.Runc: {"v1.5.2", "v1.1.15"}}

func TestPlanHasTheLimitsOfTheChosenVersions(t *testing.T) {
	for _, test := range []struct {
		name, runtime, oci string
		want               []string
	}{
		{"default", "containerd", "runc", nil},
		{"newest of a major version", "containerd@2", "runc", nil},
		{"old containerd", "containerd@1.7", "runc", []string{"no image volumes", "no user namespaces", "CDI is off", "NRI is off"}},
		{"old runc", "containerd", "runc@1.1", []string{"no user namespaces"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := plannedOf(combined(t, "--runtimes", test.runtime, "--oci-runtimes", test.oci)[0], knownVersions)
			if got.Refused != "" || got.Runtime != test.runtime {
				t.Errorf("got %+v, want a valid cluster with %s", got, test.runtime)
			}
			if diff := cmp.Diff(test.want, got.Limits); diff != "" {
				t.Errorf("limits (-want +got):\n%s", diff)
			}
		})
	}
}

func TestCombinationNames(t *testing.T) {
	const docker = "runtime=cri-dockerd@0.3.17+docker@27.5.1"
	for _, test := range []struct {
		name string
		over []string
		want map[string]string // from the directory to the cluster
	}{
		{
			"versions",
			[]string{"runtime=containerd@1.7,containerd"},
			map[string]string{"containerd-1-7": "e2e-containerd-1-7", "containerd": "e2e-containerd"},
		},
		{
			"two products",
			[]string{docker, "oci-runtime=runc@1.2.5,runc@1.2.6"},
			map[string]string{
				"cri-dockerd-0-3-17-docker-27-5-1-runc-1-2-5": "e2e-cri-dockerd-0-3-17-docker-27-5-1-runc-1-2-5",
				"cri-dockerd-0-3-17-docker-27-5-1-runc-1-2-6": "e2e-cri-dockerd-0-3-17-docker-27-5-1-runc-1-2-6",
			},
		},
		{
			"same label",
			[]string{"image=a:1.0,a:1-0,a:1-0-2"},
			map[string]string{"a-1-0": "e2e-a-1-0", "a-1-0-2": "e2e-a-1-0-2", "a-1-0-2-2": "e2e-a-1-0-2-2"},
		},
		{
			"ends with punctuation",
			[]string{"networking.apiServerAddress=::,fd00::"},
			map[string]string{"empty": "e2e-empty", "fd00": "e2e-fd00"},
		},
	} {
		t.Run(test.name, func(t *testing.T) {
			var args []string
			for _, field := range test.over {
				args = append(args, "--over", field)
			}
			got := map[string]string{}
			for _, c := range combined(t, args...) {
				got[c.Name] = c.Flags["name"][0]
			}
			if diff := cmp.Diff(test.want, got); diff != "" {
				t.Errorf("names (-want +got):\n%s", diff)
			}
		})
	}
}

func TestLongClusterNamesAreValidAndDistinct(t *testing.T) {
	all := combined(t, "--name", "ci-1234567890-1234567890-1234567890", "--runtimes", "containerd", "--oci-runtimes", "runc,crun,runsc")
	seen := map[string]bool{}
	for _, c := range all {
		if c.Refused != nil {
			t.Fatalf("%s: got %v, want a valid cluster", c.Name, c.Refused)
		}
		seen[c.Cluster.Name] = true
	}
	if len(seen) != len(all) {
		t.Errorf("got the names %v, want %d distinct ones", seen, len(all))
	}
}

func TestResumeKeepsVersions(t *testing.T) {
	c := combined(t, "--runtimes", "containerd@1.7", "--oci-runtimes", "runc@1.2.6")[0]
	var got *e2eRunOptions
	cmd := newE2ERunCmd(quietApp(), func(_ context.Context, _ *app, o *e2eRunOptions) error { got = o; return nil })
	cmd.SetArgs([]string{"--resume", "--report-dir", recordedRun(t, e2erun.Record{Suite: "smoke", Flags: c.Flags})})
	if err := cmd.Execute(); err != nil {
		t.Fatal(err)
	}

	if got.flags.Runtime != "containerd@1.7" || got.flags.OCIRuntime != "runc@1.2.6" {
		t.Errorf("got %s and %s, want containerd@1.7 and runc@1.2.6", got.flags.Runtime, got.flags.OCIRuntime)
	}
	if c.Refused != nil || c.Runtime != "containerd" {
		t.Errorf("got %q (%v) for looking up known failures, want containerd", c.Runtime, c.Refused)
	}
}
