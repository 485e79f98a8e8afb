package clusterconfig

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/cri"
)

func versionOptions() Options {
	o := runtimeOptions
	o.RuntimeVersions = cri.KnownVersions{cri.Containerd: {"v2.4.3", "v1.7.36"}, cri.Runc: {"v1.5.2", "v1.2.9"}}
	return o
}

const mixedVersions = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
runtime: containerd@1.7
ociRuntime: runc@1.2
nodes:
- {role: control-plane}
- {role: worker, runtime: containerd}
- {role: worker, runtime: containerd@2.1.5, ociRuntime: crun}
`

func runtimeTexts(c *Cluster) []string {
	var all []string
	for _, n := range c.Nodes {
		all = append(all, n.RuntimeText()+" "+n.OCIText())
	}
	return all
}

func TestVersionsOfEachNodeSurviveASnapshot(t *testing.T) {
	want := []string{"containerd@1.7 runc@1.2", "containerd runc@1.2", "containerd@2.1.5 crun"}
	created, err := Parse("f", []byte(mixedVersions), Flags{}, versionOptions())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, runtimeTexts(created)); diff != "" {
		t.Errorf("created (-want +got):\n%s", diff)
	}

	restored, err := created.Record().Resolve(Flags{}, versionOptions())
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, runtimeTexts(restored)); diff != "" {
		t.Errorf("restored (-want +got):\n%s", diff)
	}
}

func TestInvalidRuntimeVersions(t *testing.T) {
	tests := []struct {
		name  string
		flags Flags
		want  string
	}{
		{"an unknown version", Flags{Runtime: "containerd@1.9"}, "--runtime: unknown version containerd@1.9"},
		{"an old runc", Flags{OCIRuntime: "runc@1.0"}, "--oci-runtime: runc 1.0 is too old"},
		{"a misspelled name", Flags{Runtime: "containred@1.7"}, `unknown container runtime "containred"`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Parse("f", []byte(mixedVersions), tt.flags, versionOptions())
			if !strings.Contains(fmt.Sprint(err), tt.want) {
				t.Errorf("got the error %v, want %q", err, tt.want)
			}
		})
	}
}
