package component

import (
	"debug/elf"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/provider"
)

func TestTheTableMatchesTheNodeImage(t *testing.T) {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range table {
		if stock := catalog.Component(c.name); stock == nil || stock.Target != c.path {
			t.Errorf("%s: the table has the path %q, and the node image %+v", c.name, c.path, stock)
		}
	}
}

func jobOn(t *testing.T, role nodespec.Role, runtime string) *job {
	t.Helper()
	r, err := cri.Get(runtime)
	if err != nil {
		t.Fatal(err)
	}
	machine := cluster.Node{Node: provider.Node{Name: runtime, Labels: map[string]string{nodespec.LabelRole: string(role)}}}
	return &job{node: &node{Member: apiservers.Member{Node: machine}, runtime: r}}
}

func TestComponentsGoToTheNodesThatRunThem(t *testing.T) {
	for r, want := range map[nodespec.Replacement]string{
		{Name: "kubelet"}:    "containerd cri-o cri-dockerd",
		{Name: "etcd"}:       "containerd",
		{Name: "containerd"}: "containerd cri-dockerd",
		{Name: "crio"}:       "cri-o",
		{Name: "runc"}:       "containerd cri-o cri-dockerd",
		{Name: "crun"}:       "containerd cri-o",
		{Name: "youki", Handler: nodespec.HandlerOCI}: "containerd cri-o",
		{Name: "wasm", Handler: nodespec.HandlerShim}: "containerd",
	} {
		jobs := []*job{jobOn(t, nodespec.RoleControlPlane, "containerd"), jobOn(t, nodespec.RoleWorker, "cri-o"), jobOn(t, nodespec.RoleWorker, "cri-dockerd")}
		c, _ := componentOf(r)
		err := assign(jobs, item{component: c}, true)
		var got []string
		for _, j := range jobs {
			if j.has(r.Name) {
				got = append(got, j.Name)
			}
		}
		if strings.Join(got, " ") != want || (err == nil) != (len(got) == len(jobs)) {
			t.Errorf("%s goes to %q (%v), want %s", r.Name, got, err, want)
		}
	}
}

func TestMountedFilesAreNotChanged(t *testing.T) {
	path := writeFile(t, filepath.Join(t.TempDir(), "ptp"), executable(elf.EM_X86_64, "/lib/ld.so"))
	binaries, err := Open(t.Context(), []Source{{"ptp", path}}, Build{Arch: "amd64"}, status.Discard)
	if err != nil || binaries[0].loader != "/lib/ld.so" {
		t.Fatal(binaries, err)
	}
	defer binaries.Close()
	c, _ := componentOf(nodespec.Replacement{Name: "ptp"})
	j := jobOn(t, nodespec.RoleWorker, "containerd")
	j.items, j.NodeConf.Mounts = []item{{c, binaries[0]}}, []string{"/opt/cni"}
	if err := j.prepare(t.Context()); failure.Code(err) != failure.CodeHost {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestTheStockBinaryIsSavedOnlyOnce(t *testing.T) {
	c, _ := componentOf(nodespec.Replacement{Name: "runc"})
	saves := func(e agentapi.Edit) bool { return e.Path == c.stock() }
	if !slices.ContainsFunc(c.setEdits(false), saves) || slices.ContainsFunc(c.setEdits(true), saves) {
		t.Errorf("first: %v, later: %v", c.setEdits(false), c.setEdits(true))
	}
}

func TestPatchesKeepTheRestOfAManifest(t *testing.T) {
	const manifest = `apiVersion: v1
kind: Pod
spec:
  containers:
  - command:
    - etcd
    - --flag=100%
    env:
    - name: A
      value: b
    livenessProbe:
      periodSeconds: 10
    name: etcd
    volumeMounts:
    - mountPath: /data
      name: data
  fieldOfANewerVersion: true
  volumes:
  - name: data
`
	apply := func(text, patch string, flags ...string) string {
		t.Helper()
		out, err := patched([]byte(text), "etcd", patch, flags)
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	mounted := apply(manifest, mountPatch)
	if !strings.Contains(mounted, nodespec.ReplacedBin) || apply(mounted, mountPatch) != mounted {
		t.Errorf("the patch has no effect, or is not idempotent:\n%s", mounted)
	}
	if diff := cmp.Diff(manifest, apply(mounted, unmountPatch)); diff != "" {
		t.Errorf("after a reset (-want +got):\n%s", diff)
	}
	if got := apply(manifest, debugPatch, "--more"); strings.Contains(got, "Probe") || !strings.Contains(got, "100%\n    - --more\n") {
		t.Errorf("for debugging:\n%s", got)
	}
}

func TestNamesOfAddedRuntimes(t *testing.T) {
	for name, valid := range map[string]bool{"youki": true, "wasm-2": true, "runc": false, "kata": false, "test-handler": false, "../x": false, "Youki": false} {
		if err := CheckNewName(name); (err == nil) != valid {
			t.Errorf("%s: %v", name, err)
		}
	}
}
