package boot

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestConfigurationFollowsTheInstalledVersion(t *testing.T) {
	const limits = unitDir + "containerd.service.d/00-upstream-limits.conf"
	m, kernel, runtime := swappable(t, "containerd")
	use := func(version string) string {
		t.Helper()
		kernel.outputs["containerd --version"] = "containerd github.com/containerd/containerd " + version
		if err := UseRuntime(t.Context(), m, runtime, ""); err != nil {
			t.Fatal(err)
		}
		return m.text(t, "/etc/containerd/config.toml")
	}

	if config := use("v1.7.36"); strings.Contains(config, "io.containerd.cri.v1") {
		t.Errorf("got plugins of containerd 2 in the configuration for 1.7:\n%s", config)
	}
	if got, want := m.text(t, limits), "LimitNOFILE=infinity"; !strings.Contains(got, want) {
		t.Errorf("got the drop-in %q, want %s", got, want)
	}

	if config := use("v2.4.3"); !strings.Contains(config, "io.containerd.cri.v1.runtime") {
		t.Errorf("got no runtime plugin in the configuration for 2.4:\n%s", config)
	}
	if m.exists(limits) {
		t.Error("containerd 2.4 still has the limits of 1.7")
	}
}

func TestRestoreStopsTheNewVersionAndPutsBackTheOld(t *testing.T) {
	const binary = "/usr/local/bin/containerd"
	m, kernel, _ := swappable(t, "containerd")
	for link, target := range map[string]string{string(agentapi.SwapTransaction) + binary: "old", binary: "new"} {
		if err := errors.Join(os.MkdirAll(filepath.Dir(m.path(link)), 0o755), os.Symlink(target, m.path(link))); err != nil {
			t.Fatal(err)
		}
	}
	kernel.calls = nil

	if err := RestoreRuntime(t.Context(), m); err != nil {
		t.Fatal(err)
	}

	want := []string{"systemctl stop containerd.service", "containerd --version", "systemctl restart containerd.service"}
	got := slices.DeleteFunc(kernel.calls, func(call string) bool { return !slices.Contains(want, call) })
	if !slices.Equal(got, want) {
		t.Errorf("got the calls %q, want %q", got, want)
	}
	if got, err := os.Readlink(m.path(binary)); got != "old" {
		t.Errorf("got a link to %q (%v), want one to the old binary", got, err)
	}
	if m.isSwappingVersions() {
		t.Error("the old binaries are still saved, so the next boot would restore them again")
	}
}
