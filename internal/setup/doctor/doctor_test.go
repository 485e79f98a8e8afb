package doctor_test

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/setup/doctor"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// engine is a fake provider that only reports information about itself.
type engine struct {
	provider.Provider
	host     provider.Host
	err      error
	findings []provider.Finding
	ahead    time.Duration
}

func (e engine) Host(context.Context) (provider.Host, error) { return e.host, e.err }

func (e engine) Abilities() provider.Abilities {
	return provider.Abilities{
		Examine:    func(context.Context, provider.Host) []provider.Finding { return e.findings },
		ClockAhead: func(context.Context) time.Duration { return e.ahead },
	}
}

func (e engine) Networks(context.Context, provider.Selector) ([]provider.Network, error) {
	return []provider.Network{{Name: "bridge", Subnets: []netip.Prefix{netip.MustParsePrefix("172.17.0.0/16")}}}, nil
}

// goodHost describes a container engine that passes all checks.
func goodHost() provider.Host {
	return provider.Host{
		Engine: "Docker Engine 28.0.1", APIVersion: "1.48", Local: true, Endpoint: "unix:///run/docker.sock",
		CPUs: 4, Memory: 16 << 30, CgroupVersion: 2, StorageDriver: "overlay2", DataRoot: "/data", DataFree: 100 << 30,
		Arch: "arm64", SharesKernel: true, SharesFiles: true,
	}
}

// machine holds a test's changes to a host that otherwise passes all checks.
type machine struct {
	engine   engine
	connect  error
	programs map[string]string
	goErr    error
	release  bool
	env      map[string]string
	files    fstest.MapFS
	free     []netip.Prefix
	freeErr  error
	ordinary bool
}

func goodMachine() *machine {
	return &machine{
		engine:   engine{host: goodHost()},
		programs: map[string]string{"mmdebstrap": "/usr/bin/mmdebstrap"},
		files: fstest.MapFS{
			"proc/sys/fs/inotify/max_user_instances": {Data: []byte("8192\n")},
			"proc/sys/fs/inotify/max_user_watches":   {Data: []byte("524288\n")},
		},
		free: []netip.Prefix{netip.MustParsePrefix("172.28.0.0/24")},
	}
}

func (m *machine) host() doctor.Host {
	return doctor.Host{
		Connect: func(context.Context) (provider.Provider, error) { return m.engine, m.connect },
		Root:    m.files,
		LookPath: func(name string) (string, error) {
			if path, ok := m.programs[name]; ok {
				return path, nil
			}
			return "", exec.ErrNotFound
		},
		LookupEnv: func(name string) (string, bool) { return m.env[name], m.env[name] != "" },
		Toolchain: func(context.Context, bool) (build.Toolchain, error) {
			return build.Toolchain{Installed: "go1.24.4", Selected: "go1.26.8"}, m.goErr
		},
		Carries:     func(arch string) bool { return m.release && arch == "arm64" },
		FreeSubnets: func(_, _ []netip.Prefix) ([]netip.Prefix, error) { return m.free, m.freeErr },
		NonRoot:     m.ordinary,
	}
}

// bad formats each check that did not pass as "level name: value".
func bad(checks []doctor.Check) []string {
	var lines []string
	for _, c := range checks {
		if c.Level != doctor.OK {
			lines = append(lines, fmt.Sprintf("%s %s: %s", c.Level, c.Name, c.Value))
		}
	}
	return lines
}

func (m *machine) noTools() { m.programs, m.goErr = nil, &build.ToolchainError{Reason: "not found"} }

func TestUpstreamHosts(t *testing.T) {
	for offline, want := range map[string][]string{"": {"warn upstream hosts: no answer from github.com, registry.example"}, "1": nil} {
		m := goodMachine()
		m.env = map[string]string{download.OfflineVariable: offline}
		host := m.host()
		host.Images = "registry.example/node"
		host.Reach = func(_ *download.Client, _ context.Context, hosts []string) []error {
			results := make([]error, len(hosts))
			for i, name := range hosts {
				if name == "github.com" || name == "registry.example" {
					results[i] = errors.New("connection refused")
				}
			}
			return results
		}
		checks, err := doctor.Examine(t.Context(), host)
		if err != nil || !slices.Equal(bad(checks), want) {
			t.Errorf("offline %q: got %q, %v", offline, bad(checks), err)
		}
	}
}

func TestReportedSettings(t *testing.T) {
	for _, test := range []struct{ name, value, check, want string }{
		{"", "", "go toolchain", "1.24.4; builds that need a newer Go download go1.26.8"},
		{"", "", "proxy", "none"},
		{"KLUSTER_UPSTREAM", "off", "downloads", "disabled: KLUSTER_UPSTREAM is off"},
		{
			"KLUSTER_UPSTREAM", "dl.k8s.io=https://u:secret@a.example,https://u:p@ss@b.example/all",
			"downloads", "from mirrors: dl.k8s.io=https://a.example,https://b.example/all",
		},
		{"https_proxy", "http://u:p@ss@proxy.example:3128", "proxy", "HTTPS_PROXY=proxy.example:3128"},
	} {
		m := goodMachine()
		m.env = map[string]string{test.name: test.value}
		checks, err := doctor.Examine(t.Context(), m.host())
		if want := (doctor.Check{Name: test.check, Level: doctor.OK, Value: test.want}); err != nil || !slices.Contains(checks, want) {
			t.Errorf("got %v, %v; want %v", checks, err, want)
		}
	}
}

func TestExamine(t *testing.T) {
	upstreamOff := map[string]string{"KLUSTER_UPSTREAM": "off"}
	tests := map[string]struct {
		change func(m *machine)
		want   []string
		unfit  bool
	}{
		"a good machine": {change: func(*machine) {}},
		"no engine": {
			change: func(m *machine) { m.connect = errors.New("cannot connect\nto it") },
			want: []string{
				"fail engine: cannot connect", "warn engine location: unknown", "warn capabilities: unknown",
				"warn cgroups: unknown", "warn storage driver: unknown", "warn disk: unknown",
				"warn memory: unknown", "warn cpus: unknown", "warn clock: unknown", "warn inotify instances: unknown",
				"warn inotify watches: unknown", "warn subnets: unknown", "warn local registry: unknown",
			},
			unfit: true,
		},
		"insecure registries without loopback": {
			change: func(m *machine) { m.engine.host.LoopbackNeedsTLS = true },
			want:   []string{"warn local registry: localhost:5001 is not an insecure registry"},
		},
		"insecure registries with the local one": {
			change: func(m *machine) {
				m.engine.host.LoopbackNeedsTLS = true
				m.engine.host.InsecureRegistries = []string{"localhost:5001"}
			},
		},
		"an engine with its own checks": {
			change: func(m *machine) {
				m.engine.findings = []provider.Finding{{Name: "process limit", Found: "9", Advice: "raise it"}}
			},
			want: []string{"warn process limit: 9"},
		},
		"an engine elsewhere": {
			change: func(m *machine) { m.engine.host.Local, m.engine.host.Endpoint = false, "ssh://box" },
		},
		"a rootless engine":    {change: func(m *machine) { m.engine.host.Rootless = true }},
		"a missing capability": {change: func(m *machine) { m.engine.host.MissingCaps = []string{"CAP_SYS_RESOURCE"} }},
		"no memory cgroup":     {change: func(m *machine) { m.engine.host.MissingCgroups = []string{"memory"} }, want: []string{"fail cgroups: version 2 without memory"}, unfit: true},
		"no cgroups":           {change: func(m *machine) { m.engine.host.CgroupVersion = 0 }, want: []string{"fail cgroups: version 0"}, unfit: true},
		"vfs":                  {change: func(m *machine) { m.engine.host.StorageDriver = "vfs" }, want: []string{"warn storage driver: vfs"}},
		"little disk":          {change: func(m *machine) { m.engine.host.DataFree = 10 << 30 }, want: []string{"warn disk: 10GiB free in /data"}},
		"no disk":              {change: func(m *machine) { m.engine.host.DataFree = 1 << 30 }, want: []string{"fail disk: 1GiB free in /data"}, unfit: true},
		"unknown disk":         {change: func(m *machine) { m.engine.host.DataFree = 0 }, want: []string{"warn disk: free space in /data is unknown"}},
		"little memory":        {change: func(m *machine) { m.engine.host.Memory = 3 << 30 }, want: []string{"warn memory: 3GiB"}},
		"one cpu":              {change: func(m *machine) { m.engine.host.CPUs = 1 }, want: []string{"warn cpus: 1"}},
		"a VM that has slept": {
			change: func(m *machine) { m.engine.ahead = -2 * time.Hour },
			want:   []string{"warn clock: the container engine is 2h0m0s behind this host"},
		},
		"few inotify instances, which nodes raise": {
			change: func(m *machine) { m.files["proc/sys/fs/inotify/max_user_instances"].Data = []byte("128\n") },
		},
		"few inotify instances for a rootless engine": {
			change: func(m *machine) {
				m.files["proc/sys/fs/inotify/max_user_instances"].Data, m.engine.host.Rootless = []byte("128\n"), true
			},
			want: []string{"warn inotify instances: 128"},
		},
		"no inotify": {
			change: func(m *machine) { delete(m.files, "proc/sys/fs/inotify/max_user_watches") },
			want:   []string{"warn inotify watches: reading fs.inotify.max_user_watches: open proc/sys/fs/inotify/max_user_watches: file does not exist"},
		},
		"no subnet":               {change: func(m *machine) { m.free = nil }, want: []string{"fail subnets: no free subnets"}, unfit: true},
		"no routes":               {change: func(m *machine) { m.freeErr = errors.New("no netlink") }, want: []string{"fail subnets: no netlink"}, unfit: true},
		"a release without tools": {change: func(m *machine) { m.noTools(); m.release = true }},
		"a release, offline": {change: func(m *machine) {
			m.noTools()
			m.release, m.env = true, map[string]string{"KLUSTER_OFFLINE": "1"}
		}},
		"go install without tools": {change: (*machine).noTools, want: []string{"warn go toolchain: not found"}},
		"source builds without tools": {
			change: func(m *machine) { m.noTools(); m.release, m.env = true, upstreamOff },
			want:   []string{"warn go toolchain: not found", "warn mmdebstrap: not found"},
		},
		"an ordinary user": {change: func(m *machine) { m.ordinary = true }},
		"source builds as an ordinary user": {
			change: func(m *machine) { m.ordinary, m.env = true, upstreamOff },
			want:   []string{"warn mmdebstrap: cannot run without root"},
		},
		"Docker Desktop on a Mac": {change: func(m *machine) {
			m.noTools()
			m.release, m.files = true, nil
			m.engine.host.SharesKernel, m.engine.host.SharesFiles, m.engine.host.DataFree = false, false, 0
			m.engine.findings = []provider.Finding{{Name: "process limit", Found: "not checked: not visible"}}
		}, want: []string{
			"skipped disk: not checked: the container engine's disk is not visible from the host",
			"skipped inotify instances: not checked: the container engine does not share the host's kernel",
			"skipped inotify watches: not checked: the container engine does not share the host's kernel",
			"skipped process limit: not checked: not visible",
		}},
		"an invalid setting": {
			change: func(m *machine) { m.env = map[string]string{"KLUSTER_OFFLINE": "maybe"} },
			want:   []string{`fail downloads: invalid KLUSTER_OFFLINE "maybe": must be 1, true, 0 or false`},
			unfit:  true,
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := goodMachine()
			test.change(m)
			checks, err := doctor.Examine(t.Context(), m.host())
			if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(test.want, bad(checks)); diff != "" {
				t.Errorf("findings (-want +got):\n%s", diff)
			}
			if got := slices.ContainsFunc(checks, func(c doctor.Check) bool { return c.Level == doctor.Fail }); got != test.unfit {
				t.Errorf("unfit = %v", got)
			}
			for _, c := range checks {
				if (c.Level == doctor.OK || c.Level == doctor.Skipped) != (c.Advice == "") {
					t.Errorf("%s is %s with advice %q", c.Name, c.Level, c.Advice)
				}
			}
		})
	}
}

// The advice must include the container engine's hints, or a default text if there are no hints.
func TestAdvice(t *testing.T) {
	for name, test := range map[string]struct {
		change      func(m *machine)
		check, want string
	}{
		"hint of the engine": {
			func(m *machine) { m.connect = failure.New("cannot connect", failure.Hint("turn it on")) }, "engine", "turn it on",
		},
		"no hint":            {func(m *machine) { m.connect = errors.New("cannot connect") }, "engine", "install and start a container engine"},
		"command for disk":   {func(m *machine) { m.engine.host.DataFree = 1 << 30 }, "disk", "free up disk space (tidy all) or use a larger disk; at least 5GiB is required"},
		"command for subnet": {func(m *machine) { m.free = nil }, "subnets", "remove unused networks (tidy networks)"},
		"no command":         {func(m *machine) { m.free, m.engine.host.PruneNetworks = nil, "" }, "subnets", "remove unused networks"},
	} {
		t.Run(name, func(t *testing.T) {
			m := goodMachine()
			m.engine.host.Prune, m.engine.host.PruneNetworks = "tidy all", "tidy networks"
			test.change(m)
			checks, err := doctor.Examine(t.Context(), m.host())
			if err != nil {
				t.Fatal(err)
			}
			i := slices.IndexFunc(checks, func(c doctor.Check) bool { return c.Name == test.check })
			if checks[i].Advice != test.want {
				t.Errorf("advice %q, want %q", checks[i].Advice, test.want)
			}
		})
	}
}

func TestExamineHonoursContext(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(errors.New("enough"))
	if _, err := doctor.Examine(ctx, goodMachine().host()); err == nil || !strings.Contains(err.Error(), "enough") {
		t.Errorf("err = %v, want the context's cause", err)
	}
}
