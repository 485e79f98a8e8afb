package boot

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const dropIn = "ExtendWebSocketsToKubelet: false"

// swappable returns a booted node with the named runtime and kubelet v1.36.
func swappable(t *testing.T, name string) (*Machine, *fake, cri.Runtime) {
	t.Helper()
	runtime, err := cri.Get(name)
	if err != nil {
		t.Fatal(err)
	}
	node := nodespec.Node{
		Protocol: nodespec.Protocol, Name: "n", Role: nodespec.RoleControlPlane, Runtime: name,
		RuntimePatches: []string{"[grpc]\nuid = 7\n"},
	}
	text, err := json.Marshal(node)
	if err != nil {
		t.Fatal(err)
	}
	m, kernel := newMachine(t, map[string]string{
		nodespec.NodeFile:                        string(text),
		"/var/lib/kubelet/instance-config.yaml":  "containerRuntimeEndpoint: \"" + runtime.Socket + "\"\n",
		"/var/lib/kubelet/config.yaml":           "cgroupRoot: /kubelet\ncontainerRuntimeEndpoint: " + runtime.Socket + "\n",
		"/var/lib/kubelet/kubeadm-flags.env":     "KUBELET_KUBEADM_ARGS=\"--container-runtime-endpoint=" + runtime.Socket + " --node-ip=10.0.0.2\"\n",
		"/usr/local/sbin/runc":                   "",
		"/usr/bin/crun":                          "",
		unitDir + "containerd.service":           "",
		unitDir + "crio.service":                 "",
		"/opt/kluster/store/containerd/" + bolt:  "preloaded",
		"/opt/kluster/store/containerd/" + state: "preloaded",
	})
	m.Node = node
	kernel.outputs["kubelet --version"] = "Kubernetes v1.36.3\n"
	mustStep(t, m, "runtime-configuration")
	mustStep(t, m, "kubelet-runtime")
	return m, kernel, runtime
}

// The metadata files of containerd's image store.
const (
	bolt  = "io.containerd.metadata.v1.bolt/meta.db"
	state = "io.containerd.snapshotter.v1.overlayfs/metadata.db"
)

func mustGet(t *testing.T, name string) cri.Runtime {
	t.Helper()
	runtime, err := cri.Get(name)
	if err != nil {
		t.Fatal(err)
	}
	return runtime
}

// mustPoint checks that all of the kubelet's config files refer to the given runtime.
func mustPoint(t *testing.T, m *Machine, runtime cri.Runtime) {
	t.Helper()
	for _, file := range kubeletFiles {
		text := m.text(t, file)
		if !strings.Contains(text, runtime.Socket) {
			t.Errorf("%s is not for %s:\n%s", file, runtime.Name, text)
		}
	}
	text, err := os.ReadFile(m.path(nodespec.RuntimeDropIn))
	if flags := m.text(t, kubeletFlags); len(runtime.FeatureGates) > 0 && strings.Count(flags, " --config-dir="+nodespec.KubeletDropIns+"\"\n") != 1 {
		t.Errorf("the kubelet does not look at its drop-ins: %s", flags)
	}
	if has := err == nil && strings.Contains(string(text), dropIn); has != (len(runtime.FeatureGates) > 0) {
		t.Errorf("drop-in beside %s: %q, %v", runtime.Name, text, err)
	}
}

func TestEveryRuntimeAfterEveryOther(t *testing.T) {
	for _, from := range cri.Names() {
		for _, to := range cri.Names() {
			m, kernel, former := swappable(t, from)
			mustPoint(t, m, former)
			next, record := mustGet(t, to), m.text(t, nodespec.NodeFile)
			if err := UseRuntime(t.Context(), m, next, "crun"); err != nil {
				t.Fatal(err)
			}
			mustPoint(t, m, next)
			if got := m.enabled(t); !slices.Equal(got, slices.Sorted(slices.Values(next.Units))) {
				t.Errorf("%s after %s: systemd starts %v", to, from, got)
			}
			if m.text(t, nodespec.NodeFile) != record {
				t.Error("the record has changed before the swap is through")
			}
			if last := kernel.calls[len(kernel.calls)-1]; last != "systemctl daemon-reload" {
				t.Errorf("the last call is %q", last)
			}

			// A boot before RecordRuntime rolls back; a boot after it keeps the new runtime.
			mustStep(t, m, "runtime-configuration")
			mustStep(t, m, "kubelet-runtime")
			mustPoint(t, m, former)
			if err := RecordRuntime(m, next, "crun"); err != nil {
				t.Fatal(err)
			}
			node, err := ReadNode(m.Root)
			if err != nil || node.Runtime != to || node.OCIRuntime != "crun" || node.Role != m.Node.Role {
				t.Fatalf("recorded %+v, %v", node, err)
			}
			m.Node = node
			mustStep(t, m, "runtime-configuration")
			mustStep(t, m, "kubelet-runtime")
			mustPoint(t, m, next)
		}
	}
}

func TestPatchesWaitForTheRuntimeThatTakesThem(t *testing.T) {
	m, _, _ := swappable(t, "cri-o")
	if text := m.text(t, "/etc/crio/crio.conf"); strings.Contains(text, "uid = 7") {
		t.Errorf("CRI-O got a patch of containerd's:\n%s", text)
	}
	if err := UseRuntime(t.Context(), m, mustGet(t, "containerd"), ""); err != nil {
		t.Fatal(err)
	}
	if text := m.text(t, "/etc/containerd/config.toml"); !strings.Contains(text, "uid = 7") {
		t.Errorf("containerd did not get its patch:\n%s", text)
	}
}

func TestImagesForRuntimeWithSharedStateDir(t *testing.T) {
	m, _, _ := swappable(t, "cri-dockerd")
	containerd := mustGet(t, "containerd")
	put(t, m.Root, "/var/lib/containerd/"+bolt, "Docker's")
	if err := UseRuntime(t.Context(), m, containerd, ""); err != nil {
		t.Fatal(err)
	}
	if got := m.text(t, "/var/lib/containerd/"+bolt); got != "preloaded" {
		t.Errorf("containerd starts with %q", got)
	}
	// Later swaps must not overwrite the changes made to containerd's store since then.
	put(t, m.Root, "/var/lib/containerd/"+bolt, "loaded by the user")
	for _, name := range []string{"cri-dockerd", "containerd"} {
		if err := UseRuntime(t.Context(), m, mustGet(t, name), ""); err != nil {
			t.Fatal(err)
		}
	}
	if got := m.text(t, "/var/lib/containerd/"+bolt); got != "loaded by the user" {
		t.Errorf("containerd comes back with %q", got)
	}
}

func TestPodsEndBeforeTheirRuntime(t *testing.T) {
	m, kernel, runtime := swappable(t, "cri-o")
	kernel.calls = nil
	if err := StopRuntime(t.Context(), m, runtime); err != nil {
		t.Fatal(err)
	}
	crictl := "crictl --runtime-endpoint " + runtime.Socket
	want := []string{
		"systemctl is-active crio.service",
		crictl + " --timeout=2m rmp --force --all",
		"systemctl stop crio.service",
	}
	if diff := cmp.Diff(want, kernel.calls); diff != "" {
		t.Error(diff)
	}
	kernel.calls, kernel.broken = nil, "rmp"
	if err := StopRuntime(t.Context(), m, runtime); err == nil || slices.Contains(kernel.calls, "systemctl stop crio.service") {
		t.Errorf("pods that do not end: %v, %q", err, kernel.calls)
	}
}

func TestRestoreAfterInterruptedSwap(t *testing.T) {
	m, kernel, former := swappable(t, "containerd")
	next := mustGet(t, "cri-o")
	if err := UseRuntime(t.Context(), m, next, ""); err != nil {
		t.Fatal(err)
	}
	kernel.calls, kernel.broken = nil, "rmp"
	if err := RestoreRuntime(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	mustPoint(t, m, former)
	if got := kernel.calls[len(kernel.calls)-2:]; !slices.Equal(got, []string{"systemctl restart containerd.service", "systemctl start kubelet.service"}) {
		t.Errorf("at last: %q", got)
	}
	if i, j := slices.Index(kernel.calls, "systemctl stop kubelet.service"), slices.Index(kernel.calls, "systemctl daemon-reload"); i < 0 || j < i {
		t.Errorf("the kubelet runs meanwhile: %q", kernel.calls)
	}
}

func TestEditsComeBackWithTheirRuntime(t *testing.T) {
	const file, edit = "/etc/containerd/config.toml", "# mine"
	use := func(t *testing.T, m *Machine, runtime, oci string) {
		t.Helper()
		if err := UseRuntime(t.Context(), m, mustGet(t, runtime), oci); err != nil {
			t.Fatal(err)
		}
	}
	swapBack := func(ctx context.Context, m *Machine) error { return UseRuntime(ctx, m, mustGet(t, "containerd"), "") }
	restartAndSwapBack := func(ctx context.Context, m *Machine) error {
		m.Node.Runtime = "cri-dockerd"
		return errors.Join(configureRuntime(ctx, m), UseRuntime(ctx, m, mustGet(t, "cri-o"), ""), swapBack(ctx, m))
	}
	tests := []struct {
		name, runtime, oci string
		back               func(context.Context, *Machine) error
	}{
		{"a swap back", "cri-dockerd", "", swapBack},
		{"a swap back from another OCI runtime", "containerd", "crun", swapBack},
		{"a restart during the swap", "cri-dockerd", "", configureRuntime},
		{"a rollback", "cri-dockerd", "", RestoreRuntime},
		{"a restart and another runtime in between", "cri-dockerd", "", restartAndSwapBack},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			m, _, _ := swappable(t, "containerd")
			generated := m.text(t, file)
			put(t, m.Root, file, generated+edit)

			use(t, m, tt.runtime, tt.oci)
			if got := m.text(t, file); strings.Contains(got, edit) {
				t.Fatalf("got the old file after the swap, want a new one:\n%s", got)
			}

			if err := tt.back(t.Context(), m); err != nil {
				t.Fatal(err)
			}
			if got := m.text(t, file); got != generated+edit {
				t.Errorf("got\n%s\nwant the edited file", got)
			}

			put(t, m.Root, file, generated)
			use(t, m, tt.runtime, tt.oci)
			use(t, m, "containerd", "")
			if got := m.text(t, file); got != generated {
				t.Errorf("got\n%s\nwant no edit after the user removed it", got)
			}
		})
	}
}
