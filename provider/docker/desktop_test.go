package docker

import (
	"encoding/json"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/system"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// desktopEngine connects to a fake engine that reports info. It passes each container's settings to created.
func desktopEngine(t *testing.T, info func() system.Info, created func(container.HostConfig)) *Provider {
	t.Helper()
	fakeEngine(t, "1.45", "linux", func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/info":
			_ = json.NewEncoder(w).Encode(info())
		case "/containers/create":
			var request struct{ HostConfig container.HostConfig }
			_ = json.NewDecoder(r.Body).Decode(&request)
			created(request.HostConfig)
			fallthrough
		default:
			_ = json.NewEncoder(w).Encode(struct{}{})
		}
	})
	p, err := New(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

func TestClockOfAVM(t *testing.T) {
	ahead := time.Duration(0)
	p := desktopEngine(t, func() system.Info { return system.Info{SystemTime: time.Now().Add(ahead).Format(time.RFC3339Nano)} }, nil)
	if got := provider.ClockAhead(t.Context(), p); got != 0 {
		t.Errorf("the same clock is ahead by %v", got)
	}
	ahead, p.clock.measured = -2*time.Hour, p.clock.measured.Add(-2*time.Hour) // the host has slept
	if got := provider.ClockAhead(t.Context(), p); got.Round(time.Hour) != ahead {
		t.Errorf("after a sleep, the clock is ahead by %v", got)
	}
	if age := time.Since(provider.SigningTime(t.Context(), p)); age.Round(time.Hour) != -ahead {
		t.Errorf("certificates start %v ago", age)
	}
}

func TestSnapGetsNoSecurityOptionThatItForbids(t *testing.T) {
	for root, want := range map[string]bool{"/var/lib/docker": true, "/var/snap/docker/common/var-lib-docker": false} {
		var got container.HostConfig
		p := desktopEngine(t, func() system.Info { return system.Info{DockerRootDir: root} }, func(h container.HostConfig) { got = h })
		if _, err := p.createNode(t.Context(), provider.NodeSpec{Name: "lb", NoNetwork: true, Confined: true}); err != nil {
			t.Fatal(err)
		}
		if slices.Contains(got.SecurityOpt, "no-new-privileges") != want || !slices.Contains(got.CapDrop, "ALL") {
			t.Errorf("%s: options %q, dropped %q", root, got.SecurityOpt, got.CapDrop)
		}
	}
}

func TestMoreMemory(t *testing.T) {
	for _, test := range []struct {
		goos, product string
		info          system.Info
		want          string
	}{
		{"darwin", "Docker Engine", system.Info{OperatingSystem: "Ubuntu 24.04", Name: "colima"}, "colima start --memory"},
		{"darwin", "Docker Engine", system.Info{OperatingSystem: "Docker Desktop"}, "Docker Desktop's Settings"},
		{"windows", "Docker Engine", system.Info{OperatingSystem: "Docker Desktop", KernelVersion: "6.6.87.2-microsoft-standard-WSL2"}, ".wslconfig"},
		{"darwin", "Podman", system.Info{}, "podman machine set"},
		{"linux", "Podman", system.Info{}, "add memory"},
	} {
		if got := moreMemory(test.goos, test.product, test.info); !strings.Contains(got, test.want) {
			t.Errorf("%+v: %q", test, got)
		}
	}
}

func TestPortThatWindowsReserves(t *testing.T) {
	const message = "Ports are not available: exposing port TCP 127.0.0.1:50010 -> 0.0.0.0:0: listen tcp 127.0.0.1:50010: bind: " +
		"An attempt was made to access a socket in a way forbidden by its access permissions."
	if err := explain(errors.New(message)); !errors.Is(err, provider.ErrPortTaken) {
		t.Errorf("%v is not ErrPortTaken", err)
	}
}

// On Windows, the path has a drive letter.
func TestAbsoluteHostPathCanBeMounted(t *testing.T) {
	dir := t.TempDir()
	if binds, err := hostBinds([]provider.Mount{{HostPath: dir, Path: "/data"}}); err != nil || binds[0] != dir+":/data" {
		t.Errorf("binds = %q, %v", binds, err)
	}
}

func TestDockerHostIsPodmansSocket(t *testing.T) {
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	t.Setenv("DOCKER_HOST", "unix://"+filepath.ToSlash(t.TempDir())+"/podman.sock")
	_, err := New(t.Context())
	if hints := failure.Hints(err); len(hints) != 1 || !strings.HasPrefix(hints[0], "start Podman's socket") {
		t.Errorf("%v, hints %q", err, hints)
	}
}
