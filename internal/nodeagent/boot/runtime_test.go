package boot

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/kluster-project/kluster/internal/nodeagent/ocishim"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// enabled lists the systemd units that start at boot.
func (m *Machine) enabled(t *testing.T) []string {
	t.Helper()
	entries, err := os.ReadDir(m.path(wantsDir))
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func TestUnitsOfTheRuntime(t *testing.T) {
	m, _ := newMachine(t, nil)
	for _, name := range append(cri.Names(), cri.Names()...) { // switch through all runtimes twice
		m.Node.Runtime = name
		mustStep(t, m, "runtime-configuration")
		runtime, err := cri.Get(name)
		if err != nil {
			t.Fatal(err)
		}
		want := slices.Sorted(slices.Values(runtime.Units))
		if got := m.enabled(t); !slices.Equal(got, want) {
			t.Errorf("%s: systemd starts %v, not %v", name, got, want)
		}
		for _, unit := range []string{"kubelet.service", "kluster-booted.service"} {
			text := m.text(t, "/etc/systemd/system/"+unit+".d/10-kluster-runtime.conf")
			if !strings.Contains(text, "\nAfter="+strings.Join(runtime.Units, " ")+"\n") {
				t.Errorf("%s does not start after %s:\n%s", unit, name, text)
			}
		}
	}
}

func TestTheCgroupDriverIsTheKubelets(t *testing.T) {
	const v2 = cgroupDir + "/cgroup.controllers"
	tests := []struct {
		name  string
		files map[string]string
		want  string
	}{
		{name: "cgroup v1", files: map[string]string{kubeletConfig: "cgroupDriver: systemd\n"}, want: cri.Cgroupfs},
		{name: "cgroup v2", files: map[string]string{v2: ""}, want: cri.Systemd},
		{name: "a patch", files: map[string]string{v2: "", kubeletConfig: "kind: K\ncgroupDriver: cgroupfs\n"}, want: cri.Cgroupfs},
		{
			name: "a flag", want: cri.Cgroupfs,
			files: map[string]string{v2: "", kubeletConfig: "cgroupDriver: systemd\n", kubeletFlags: `A="--cgroup-driver=cgroupfs"`},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m, _ := newMachine(t, tt.files)
			m.Node.Runtime = cri.CRIO

			mustStep(t, m, "runtime-configuration")

			if got := m.text(t, cri.CRIONeedsFile); !strings.Contains(got, "cgroup_manager = '"+tt.want) {
				t.Errorf("got\n%s\nwant the driver %s", got, tt.want)
			}
		})
	}
}

func TestUnitsStartInTheirOrder(t *testing.T) {
	m, _ := newMachine(t, nil)
	m.Node.Runtime = "cri-dockerd"
	mustStep(t, m, "runtime-configuration")
	const file = "/etc/systemd/system/docker.service.d/10-kluster-runtime.conf"
	if text := m.text(t, file); !strings.Contains(text, "\nAfter=containerd.service kluster-mirrors.service\n") {
		t.Errorf("docker does not start after containerd and its proxy:\n%s", text)
	}
	m.Node.Runtime = "containerd"
	mustStep(t, m, "runtime-configuration")
	if text := m.text(t, "/etc/systemd/system/containerd.service.d/10-kluster-runtime.conf"); text != "" {
		t.Errorf("containerd waits for something:\n%s", text)
	}
}

func TestOCIRuntimesOfTheNode(t *testing.T) {
	m, _ := newMachine(t, map[string]string{"/usr/bin/crun": "", "/usr/local/sbin/runc": ""})
	for _, first := range []string{"", "crun"} {
		m.Node.OCIRuntime = first
		all, err := ociRuntimes(m, runtimeCalled(t, "containerd"))
		if err != nil || len(all) != 2 {
			t.Fatalf("%v, %v", all, err)
		}
		if want, _ := cri.GetOCI(first); all[0] != want {
			t.Errorf("asked for %q, got %v", first, all)
		}
	}
}

func TestAddedRuntimesOfTheNode(t *testing.T) {
	m, _ := newMachine(t, map[string]string{
		nodespec.ReplacedBin + "/youki": "", nodespec.ReplacedBin + "/wasm": "",
		nodespec.ReplacedFile: `{"version": 1, "components": [{"name": "kubelet"}, {"name": "youki", "handler": "oci"}, {"name": "wasm", "handler": "shim"}]}`,
	})
	for runtime, want := range map[string]string{"containerd": "wasm", "cri-o": "youki"} {
		all, err := ociRuntimes(m, runtimeCalled(t, runtime))
		if err != nil || all[1].Name != "youki" || all[len(all)-1].Name != want {
			t.Errorf("%s: %v, %v", runtime, all, err)
		}
	}
}

// A sandboxed OCI runtime is never the default, even if the node's config selects it. It is omitted
// for container runtimes that do not support sandboxes.
func TestSandboxIsNeverTheDefault(t *testing.T) {
	m, _ := newMachine(t, map[string]string{"/usr/local/sbin/runsc": "", "/usr/local/sbin/runc": ""})
	for _, choice := range []string{"runc", "runsc"} {
		m.Node.OCIRuntime = choice
		for runtime, want := range map[string][]string{"containerd": {"runc", "runsc"}, "cri-o": {"runc"}} {
			all, err := ociRuntimes(m, runtimeCalled(t, runtime))
			if err != nil {
				t.Fatal(err)
			}
			var got []string
			for _, o := range all {
				got = append(got, o.Name)
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("%s on %s: %s", choice, runtime, diff)
			}
		}
	}
}

func runtimeCalled(t *testing.T, name string) cri.Runtime {
	t.Helper()
	runtime, err := cri.Get(name)
	if err != nil {
		t.Fatal(err)
	}
	return runtime
}

func TestPreloadedImagesInPlace(t *testing.T) {
	const store = "/opt/kluster/store/cri-o"
	m, kernel := newMachine(t, nil)
	m.Node.Runtime = "cri-o"
	uses := func() bool {
		mustStep(t, m, "runtime-configuration")
		return strings.Contains(m.text(t, "/etc/containers/storage.conf"), store)
	}
	if uses() {
		t.Error("uses a store that is not there")
	}
	put(t, m.Root, store+"/overlay-images/images.json", "[]")
	if !uses() {
		t.Error("does not use the image's store")
	}
	kernel.fsType = unix.FUSE_SUPER_MAGIC
	if uses() {
		t.Error("layers on FUSE are used in place")
	}
}

func TestHugetlb(t *testing.T) {
	for _, tc := range []struct {
		file, text string
		want       bool
	}{
		{"/nothing", "", false},
		{"/sys/fs/cgroup/hugetlb/x", "", false}, // a directory, but not mounted
		{"/sys/fs/cgroup/hugetlb/cgroup.procs", "", true},
		{"/sys/fs/cgroup/cgroup.controllers", "cpu memory", false},
		{"/sys/fs/cgroup/cgroup.controllers", "cpu hugetlb memory", true},
	} {
		m, _ := newMachine(t, map[string]string{tc.file: tc.text})
		if got := ocishim.HasHugetlb(m.Root); got != tc.want {
			t.Errorf("%s %q: %t", tc.file, tc.text, got)
		}
	}
}
