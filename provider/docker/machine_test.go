package docker

import (
	"encoding/json"
	"net/http"
	"os"
	"slices"
	"testing"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/system"

	"github.com/kluster-project/kluster/provider"
)

func TestSharingAndRoutes(t *testing.T) {
	laptop := clientFacts{kernel: "6.8.0", hostname: "laptop", seesDataRoot: true}
	native := system.Info{KernelVersion: "6.8.0", Name: "laptop"}
	rootless := native
	rootless.SecurityOptions = []string{"name=rootless"}
	desktop := system.Info{KernelVersion: "6.10.14-linuxkit", Name: "docker-desktop", OperatingSystem: "Docker Desktop"}
	mac, both, kernel := clientFacts{hostname: "mac"}, sharing{kernel: true, files: true}, sharing{kernel: true}
	for name, tt := range map[string]struct {
		client      clientFacts
		engine      system.Info
		tcp, routes bool
		want        sharing
	}{
		"native":                     {client: laptop, engine: native, want: both, routes: true},
		"rootless":                   {client: laptop, engine: rootless, want: both},
		"TCP on loopback":            {client: laptop, engine: native, tcp: true, want: kernel, routes: true},
		"Docker Desktop for Linux":   {client: laptop, engine: desktop},
		"Docker Desktop for Mac":     {client: mac, engine: desktop},
		"Docker Desktop with WSL 2":  {client: clientFacts{kernel: desktop.KernelVersion, hostname: "pc"}, engine: desktop},
		"VM with the host's release": {client: laptop, engine: system.Info{KernelVersion: "6.8.0", Name: "colima"}},
		"VM with the host's name":    {client: laptop, engine: system.Info{KernelVersion: "6.1.0", Name: "laptop"}},
		"OrbStack":                   {client: mac, engine: system.Info{KernelVersion: "6.17.8-orbstack", OperatingSystem: "OrbStack"}, routes: true},
		"client in a container":      {client: clientFacts{kernel: "6.8.0", hostname: "0a0a", inEngine: true}, engine: native, want: kernel, routes: true},
		"container on the host network": {
			client: clientFacts{kernel: "6.8.0", hostname: "laptop", inEngine: true, seesDataRoot: true}, engine: native, want: kernel, routes: true,
		},
		"client in a chroot": {client: clientFacts{kernel: "6.8.0", hostname: "laptop"}, engine: native, want: kernel, routes: true},
		"engine in a container": {
			client: clientFacts{kernel: "6.8.0", hostname: "runner", seesDaemon: true, seesDataRoot: true}, engine: native, want: kernel, routes: true,
		},
	} {
		got := tt.client.sharedWith(tt.engine, !tt.tcp)
		if routes := routesToContainers(tt.engine, got); got != tt.want || routes != tt.routes {
			t.Errorf("%s: shares %+v, routes %t", name, got, routes)
		}
	}
}

func TestEngineInVMIsNotJudgedByClient(t *testing.T) {
	p := engineWith(t, system.Info{KernelVersion: "6.10.14-linuxkit", OperatingSystem: "Docker Desktop", DockerRootDir: os.TempDir()})
	if host, err := p.Host(t.Context()); err != nil || host.SharesKernel || host.SharesFiles || host.DataFree != 0 {
		t.Errorf("got %+v, %v", host, err)
	}
	if access, err := p.Access(t.Context()); err != nil || access != (provider.Access{Unrouted: true}) {
		t.Errorf("got %+v, %v", access, err)
	}
	req, spec := &request{config: &container.Config{}, host: &container.HostConfig{Tmpfs: map[string]string{}}}, provider.NodeSpec{System: true}
	req.system(spec, p.systemFacts(t.Context()))
	if len(req.host.Devices) > 0 || !req.host.CgroupnsMode.IsPrivate() {
		t.Errorf("devices %v, cgroup namespace %q", req.host.Devices, req.host.CgroupnsMode)
	}
}

func TestEngineDecidesOnModules(t *testing.T) {
	for name, tt := range map[string]struct {
		engineHas, want bool
		mounts          []provider.Mount
	}{
		"present":             {engineHas: true, want: true},
		"missing":             {},
		"mounted by the user": {engineHas: true, mounts: []provider.Mount{{HostPath: "/a", Path: "/lib/modules/"}}},
	} {
		t.Run(name, func(t *testing.T) {
			mounted := make(chan bool, 1)
			fakeEngine(t, "1.51", "linux", func(w http.ResponseWriter, r *http.Request) {
				var body container.CreateRequest
				if r.URL.Path != "/containers/create" || json.NewDecoder(r.Body).Decode(&body) != nil {
					http.NotFound(w, r)
					return
				}
				asked := slices.ContainsFunc(body.HostConfig.Mounts, func(m mount.Mount) bool { return m.Source == "/lib/modules" && m.ReadOnly })
				if asked && !tt.engineHas {
					http.Error(w, `invalid mount config for type "bind": bind source path does not exist: /lib/modules`, http.StatusBadRequest)
					return
				}
				mounted <- asked
				_, _ = w.Write([]byte("{}"))
			})
			p, err := New(t.Context())
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()
			spec := provider.NodeSpec{System: true, Mounts: tt.mounts}
			req, err := newRequest(spec)
			if err != nil {
				t.Fatal(err)
			}
			req.system(spec, facts{})
			if _, err := p.create(t.Context(), "a", req); err != nil {
				t.Fatal(err)
			}
			if got := <-mounted; got != tt.want {
				t.Errorf("mounted: %t", got)
			}
		})
	}
}
