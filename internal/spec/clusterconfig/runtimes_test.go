package clusterconfig

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var runtimeOptions = Options{
	KubernetesVersions: []string{"v1.36.3"},
	Runtimes:           []string{"containerd", "cri-dockerd", "cri-o"},
	OCIRuntimes:        []string{"runc", "crun", "runsc"},
}

const mixedRuntimes = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
name: m
runtime: cri-dockerd
nodes:
- {role: control-plane}
- {role: worker, runtime: cri-o, ociRuntime: crun}
- {role: worker, runtime: cri-o, image: "mine:1"}
`

// runtimesOf returns each node's container runtime and OCI runtime, in the form "cri-o/crun".
func runtimesOf(c *Cluster) []string {
	var all []string
	for _, n := range c.Nodes {
		all = append(all, n.Runtime+"/"+n.OCIRuntime)
	}
	return all
}

func TestPerNodeRuntimes(t *testing.T) {
	c, err := Parse("f", []byte(mixedRuntimes), Flags{}, runtimeOptions)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"cri-dockerd/runc", "cri-o/crun", "cri-o/runc"}, runtimesOf(c)); diff != "" {
		t.Error(diff)
	}
	if diff := cmp.Diff([]string{"cri-dockerd", "cri-o"}, c.Runtimes()); diff != "" {
		t.Error("of the image:", diff)
	}
}

func TestRuntimeFlagsAreForAllNodes(t *testing.T) {
	c, err := Parse("f", []byte(mixedRuntimes), Flags{Runtime: "containerd", OCIRuntime: "crun"}, runtimeOptions)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"containerd/crun", "containerd/crun", "containerd/crun"}, runtimesOf(c)); diff != "" {
		t.Error(diff)
	}
}

// The error must say where the OCI runtime was set: on a node, in the file or by a flag.
func TestIncompatibleRuntimes(t *testing.T) {
	const node = "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\nnodes: [{runtime: cri-dockerd, ociRuntime: runsc}]\n"
	for _, tc := range []struct {
		file  string
		flags Flags
		want  string
	}{
		{node, Flags{}, "f:3:"},
		{node, Flags{}, "nodes[0].ociRuntime"},
		{mixedRuntimes, Flags{OCIRuntime: "runsc"}, "--oci-runtime: OCI runtime runsc requires containerd and does not work with cri-"},
	} {
		if _, err := Parse("f", []byte(tc.file), tc.flags, runtimeOptions); err == nil || !strings.Contains(err.Error(), tc.want) {
			t.Errorf("%+v: no %q in: %v", tc.flags, tc.want, err)
		}
	}
	if _, err := Parse("f", []byte(node), Flags{Runtime: "containerd"}, runtimeOptions); err != nil {
		t.Error(err)
	}
}

func TestBadRuntimeOfANode(t *testing.T) {
	bad := strings.Replace(mixedRuntimes, "runtime: cri-o, ociRuntime: crun", "runtime: crio, ociRuntime: curn", 1)
	_, err := Parse("f", []byte(bad), Flags{}, runtimeOptions)
	if err == nil {
		t.Fatal("took runtimes that there are not")
	}
	for _, want := range []string{"nodes[1].runtime", `"crio"`, "nodes[1].ociRuntime", `did you mean "crun"`} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("no %q in: %v", want, err)
		}
	}
}

func TestAddonOfAnOCIRuntime(t *testing.T) {
	o := runtimeOptions
	o.Addons, o.AddonOCIRuntimes = []string{"gvisor"}, map[string]string{"gvisor": "runsc"}
	if _, err := FromFlags(Flags{Addons: []string{"gvisor"}, OCIRuntime: "runsc"}, o); err != nil {
		t.Error(err)
	}
	if _, err := FromFlags(Flags{Addons: []string{"gvisor"}}, o); err == nil || !strings.Contains(err.Error(), "--oci-runtime runsc") {
		t.Errorf("without it: %v", err)
	}
}

func TestUnsupportedValuesHaveHints(t *testing.T) {
	for set, want := range map[string]string{
		"networking.cni=cilium":          "--cni none",
		"ociRuntime=firecracker":         "--oci-runtime kata",
		"runtime=firecracker-containerd": "--oci-runtime kata",
	} {
		if _, err := FromFlags(Flags{Set: []string{set}}, runtimeOptions); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", set, err)
		}
	}
}
