package docker

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/docker/cli/cli/config/configfile"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// fakePodman starts a rootless Podman that lacks the cpu controller, and connects to it. Like the real
// one, it reports no controllers in the Docker API, and lists volumes that have only one of two labels.
func fakePodman(t *testing.T, version string) (*Provider, error) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Api-Version", "1.41")
		w.Header().Set("Libpod-Api-Version", version)
		switch {
		case strings.HasSuffix(r.URL.Path, "/libpod/info"):
			fmt.Fprintf(w, `{"host": {"cgroupControllers": ["memory", "pids"]}, "version": {"Version": %q}}`, version)
		case path.Base(r.URL.Path) == "info":
			fmt.Fprint(w, `{"Architecture": "arm64", "CgroupVersion": "1", "SecurityOptions": ["name=rootless"]}`)
		case path.Base(r.URL.Path) == "volumes":
			fmt.Fprint(w, `{"Volumes": [{"Name": "a", "Labels": {"cluster": "c", "node": "a"}}, {"Name": "b", "Labels": {"cluster": "c", "node": "b"}}]}`)
		}
	}))
	t.Cleanup(server.Close)
	t.Setenv("DOCKER_CONFIG", t.TempDir())
	t.Setenv(podmanHostVariable, "tcp://"+server.Listener.Addr().String())
	return NewFor(t.Context(), Podman)
}

func currentPodman(t *testing.T) *Provider {
	t.Helper()
	p, err := fakePodman(t, "5.10.0-dev")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.Close() })
	return p
}

func put(t *testing.T, file, text string) {
	t.Helper()
	if err := errors.Join(os.MkdirAll(filepath.Dir(file), 0o755), os.WriteFile(file, []byte(text), 0o755)); err != nil {
		t.Fatal(err)
	}
}

func TestOldPodmanIsRefused(t *testing.T) {
	if _, err := fakePodman(t, "4.3.1"); !errors.Is(err, provider.ErrUnavailable) || !strings.Contains(err.Error(), "4.3.1, but 5.4 or newer") {
		t.Errorf("got %v", err)
	}
}

func TestPodmanHost(t *testing.T) {
	p := currentPodman(t)
	h, err := p.Host(t.Context())
	if got := fmt.Sprintln(h.Engine, h.Arch, h.Rootless, h.MissingCgroups, h.Prune, err); got != "Podman 5.10.0-dev arm64 true [cpu] podman image prune <nil>\n" {
		t.Errorf("got %s", got)
	}
	if got := p.Abilities().Env; !slices.Equal(got, []string{"KLUSTER_PROVIDER=podman", "CONTAINER_HOST=" + h.Endpoint}) {
		t.Errorf("child processes get %q", got)
	}
}

func TestVolumesMatchAllLabels(t *testing.T) {
	got, err := currentPodman(t).Volumes(t.Context(), provider.Selector{"cluster": "c", "node": "a"})
	if err != nil || len(got) != 1 || got[0].Name != "a" {
		t.Errorf("got %v, %v", got, err)
	}
}

func TestPodmanLogin(t *testing.T) {
	p, dir := currentPodman(t), t.TempDir()
	t.Setenv("REGISTRY_AUTH_FILE", "")
	t.Setenv("XDG_RUNTIME_DIR", dir)
	t.Setenv("XDG_CONFIG_HOME", t.TempDir())
	put(t, dir+"/containers/auth.json", `{"auths": {"docker.io": {"auth": "cG9kbWFuOng="}}}`)
	put(t, configDir()+"/config.json", `{"auths": {"other.example": {"auth": "ZG9ja2VyOng="}}}`)
	for registry, want := range map[string]string{"docker.io": "podman", "other.example": "docker", "none.example": ""} {
		if got, err := p.Abilities().Credentials(t.Context(), registry); err != nil || got.Username != want {
			t.Errorf("%s: got user %q, %v; want %q", registry, got.Username, err, want)
		}
	}
}

func TestStoppedPodmanNamesTheStartCommand(t *testing.T) {
	t.Setenv(podmanHostVariable, "unix://"+t.TempDir()+"/s")
	_, err := NewFor(t.Context(), Podman)
	if !errors.Is(err, provider.ErrUnavailable) || strings.Contains(err.Error(), "Docker") || !strings.HasSuffix(strings.Join(failure.Hints(err), ""), thisHost().startCommand()) {
		t.Errorf("got %v with hints %q", err, failure.Hints(err))
	}
}

func TestFind(t *testing.T) {
	const userUnit, machine = "systemctl --user enable --now podman.socket", "podman machine start"
	for _, test := range []struct {
		name, goos, engine, dockerHost string
		files, listening               string // a file that ends in .sock is a stale socket
		want, start                    string
	}{
		{name: "nothing is installed", goos: "linux", want: "docker.sock"},
		{name: "only Podman", goos: "linux", listening: "podman.sock", want: "podman.sock", start: userUnit},
		{name: "stopped Podman with a docker alias", goos: "linux", files: "bin/podman bin/docker", want: "podman.sock", start: userUnit},
		{name: "both", goos: "linux", files: "docker.sock", listening: "podman.sock", want: "docker.sock"},
		{name: "stopped Docker", goos: "linux", files: "bin/dockerd", listening: "podman.sock", want: "docker.sock"},
		{name: "DOCKER_HOST", goos: "linux", dockerHost: "unix:///own.sock", listening: "podman.sock", want: "own.sock"},
		{name: "Docker is selected", goos: "linux", engine: Docker, listening: "podman.sock", want: "docker.sock"},
		{name: "Podman is selected", goos: "linux", engine: Podman, files: "docker.sock", want: "podman.sock", start: userUnit},
		{name: "the running machine", goos: "darwin", files: "podman/a-api.sock", listening: "b-api.sock", want: "b-api.sock", start: machine},
		{name: "a stopped machine", goos: "darwin", files: "bin/podman", want: "podman-machine-default-api.sock", start: machine},
		{name: "Windows", goos: "windows", engine: Podman, want: "podman-machine-default", start: machine},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			for name, value := range map[string]string{"PATH": dir + "/bin", "XDG_RUNTIME_DIR": dir, "TMPDIR": dir, "DOCKER_HOST": test.dockerHost, "DOCKER_CONTEXT": "", podmanHostVariable: ""} {
				t.Setenv(name, value)
			}
			for file := range strings.FieldsSeq(test.files + " podman/log") {
				put(t, filepath.Join(dir, file), "")
			}
			if test.listening != "" {
				l, err := new(net.ListenConfig).Listen(t.Context(), "unix", dir+"/podman/"+test.listening)
				if err != nil {
					t.Fatal(err)
				}
				defer l.Close()
			}
			got, err := discovery{test.goos, 1000, "unix://" + dir + "/docker.sock"}.find(t.Context(), &configfile.ConfigFile{}, test.engine)
			if err != nil || path.Base(got.host) != test.want || got.startPodman != test.start {
				t.Errorf("got %+v, %v", got, err)
			}
		})
	}
}

func TestProcessLimit(t *testing.T) {
	host := provider.Host{SharesFiles: true, Rootless: true, CgroupVersion: 2}
	for limit, warns := range map[string]bool{"max\n": false, "20000\n": false, "2048\n": true} {
		got := processLimit(host, fstest.MapFS{"user.slice/user-7.slice/pids.max": {Data: []byte(limit)}}, 7)
		if strings.Contains(got.Advice, "user-7.slice TasksMax") != warns {
			t.Errorf("%q: got %+v", limit, got)
		}
	}
}

func TestAfterReboot(t *testing.T) {
	for _, test := range []struct {
		rootless           bool
		unit, linger, want string
	}{
		{false, "enabled", "no", ""},
		{false, "disabled", "no", "use kluster start, or run: systemctl enable u"},
		{true, "disabled", "yes", "use kluster start, or run: systemctl --user enable u"},
		{true, "enabled", "no", "run: loginctl enable-linger"},
		{true, "enabled", "yes", ""},
	} {
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		put(t, dir+"/systemctl", "#!/bin/sh\necho "+test.unit)
		put(t, dir+"/loginctl", "#!/bin/sh\necho Linger="+test.linger)
		if got := afterReboot(t.Context(), provider.Host{SharesFiles: true, Rootless: test.rootless}, "u"); got.Advice != test.want {
			t.Errorf("%+v: got %+v", test, got)
		}
	}
}

func TestFirewall(t *testing.T) {
	for rules, warns := range map[string]bool{"-P FORWARD ACCEPT": false, "-P FORWARD DROP": true, "-P FORWARD DROP\n-A FORWARD -i podman+ -j ACCEPT": false} {
		dir := t.TempDir()
		t.Setenv("PATH", dir)
		put(t, dir+"/iptables", "#!/bin/sh\necho '"+rules+"'")
		if got := firewall(t.Context(), provider.Host{SharesFiles: true}); (got.Advice != "") != warns {
			t.Errorf("%q: got %+v", rules, got)
		}
	}
}

func TestContainerRemovedDuringRequest(t *testing.T) {
	if err := explain(errors.New("no container with ID 2e1f found in database: no such container")); !errors.Is(err, provider.ErrNotFound) {
		t.Errorf("got %v, want ErrNotFound", err)
	}
}
