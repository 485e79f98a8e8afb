package devices

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"tags.cncf.io/container-device-interface/pkg/cdi"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func specDir(t *testing.T, text string) []string {
	t.Helper()
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "spec.yaml"), []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return []string{dir}
}

const gpus = `cdiVersion: 0.5.0
kind: example.com/gpu
devices:
- {name: a, containerEdits: {deviceNodes: [{path: /dev/gpu0, hostPath: /dev/zero}]}}
- {name: b, containerEdits: {deviceNodes: [{path: /dev/random}]}}
- {name: unplugged, containerEdits: {deviceNodes: [{path: /dev/unplugged}]}}
- {name: stale, containerEdits: {mounts: [{hostPath: /old/driver, containerPath: /driver}]}}
containerEdits:
  mounts:
  - {hostPath: /bin/sh, containerPath: /tool, options: [ro, bind]}
  - {hostPath: tmpfs, containerPath: /scratch, type: tmpfs}
  hooks: [{hookName: createContainer, path: /bin/sh}]
`

func TestResolve(t *testing.T) {
	got, err := Resolve([]string{"example.com/gpu=a", "/dev/zero", "example.com/gpu=b"}, specDir(t, gpus))
	if err != nil {
		t.Fatal(err)
	}
	const tool = "/opt/kluster/host/ro/bin/sh"
	want := Set{
		Paths: []string{"/dev/zero", "/dev/random"}, Mounts: []provider.Mount{{HostPath: "/bin/sh", Path: tool, ReadOnly: true}}, Files: got.Files,
		Resources: []nodespec.DeviceResource{
			{Name: "devices.kluster.dev/zero", Paths: []string{"/dev/zero"}},
			{Name: "example.com/gpu", CDI: []string{"example.com/gpu=a", "example.com/gpu=b"}},
		},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	spec, err := cdi.ParseSpec(got.Files[0].Data)
	if err != nil {
		t.Fatal(err)
	}
	edits := spec.ContainerEdits
	if got := fmt.Sprintln(spec.Version, len(spec.Devices), edits.Mounts[0].HostPath, edits.Mounts[1].HostPath, edits.Hooks[0].Path); got != fmt.Sprintln("0.5.0 2", tool, "tmpfs", tool) {
		t.Errorf("the node's spec has %s", got)
	}
}

func TestResolveRefuses(t *testing.T) {
	for _, test := range []struct{ device, spec, want string }{
		{"/dev/unplugged", gpus, "not found on the host"},
		{t.TempDir(), gpus, "not a device file"},
		{"example.com/gpu=c", gpus, `unknown CDI device "example.com/gpu=c"`},
		{"example.com/gpu=unplugged", gpus, "/dev/unplugged: no such file"},
		{"example.com/gpu=stale", gpus, "/old/driver: no such file"},
		{"example.com/gpu=a", "kind: [", "spec.yaml"},
	} {
		if _, err := Resolve([]string{test.device}, specDir(t, test.spec)); err == nil || !strings.Contains(err.Error(), test.want) {
			t.Errorf("%s: got %v, want %q", test.device, err, test.want)
		}
	}
}
