package cri

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestRuntimeAtAVersion(t *testing.T) {
	type traits struct {
		OpenFiles                                    string
		IOUring, LowPorts, ImageVolumes, UserNS, CDI bool
	}
	current := traits{LowPorts: true, ImageVolumes: true, UserNS: true, CDI: true}
	tests := []struct {
		name     string
		runtime  Runtime
		versions Versions
		want     traits
	}{
		{"the default", containerd, nil, current},
		{"a future release", containerd, Versions{Containerd: "v3.0.1"}, current},
		{"containerd 1.7", containerd, Versions{Containerd: "v1.7.0"}, traits{OpenFiles: "infinity", IOUring: true}},
		{"a pre-release of 2.0", containerd, Versions{Containerd: "v2.0.0-rc.1"}, traits{LowPorts: true, UserNS: true, CDI: true}},
		{"runc 1.1", containerd, Versions{Runc: "v1.1.15"}, traits{LowPorts: true, ImageVolumes: true, CDI: true}},
		{"Docker Engine gets only containerd's limit", dockerd, Versions{Containerd: "v1.7.36"}, traits{OpenFiles: "infinity", LowPorts: true}},
		{"CRI-O 1.36", crio, Versions{CRIO: "v1.36.1"}, traits{OpenFiles: "1048576", ImageVolumes: true, UserNS: true, CDI: true}},
		{"CRI-O beside containerd 1.7", crio, Versions{Containerd: "v1.7.36"}, traits{OpenFiles: "1048576", ImageVolumes: true, UserNS: true, CDI: true}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			r := Choice{Runtime: tt.runtime, Versions: tt.versions}.Features()
			got := traits{
				r.OpenFiles, r.IOUring, r.LowPorts, r.ImageVolumes, r.UserNamespaces, r.CDI,
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestFindVersion(t *testing.T) {
	tests := []struct{ name, output, want string }{
		{"containerd 2", "containerd github.com/containerd/containerd/v2 v2.4.3 1a2b3c", "v2.4.3"},
		{"a development build", "containerd github.com/containerd/containerd 1.7.27+unknown", "v1.7.27"},
		{"a pre-release", "containerd github.com/containerd/containerd/v2 v2.5.0-beta.1-12-g1a2b3c", "v2.5.0-beta.1"},
		{"CRI-O", "crio version 1.36.1\n   GoVersion: go1.26.8", "v1.36.1"},
		{"none", "unknown", ""},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := FindVersion(tt.output); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}

func TestContainerdSchemaOfEachVersion(t *testing.T) {
	const patch = `
[plugins."io.containerd.cri.v1.images"]
max_concurrent_downloads = 9
[plugins."io.containerd.cri.v1.runtime"]
enable_cdi = true
cni.bin_dirs = ["/mine"]
containerd.runtimes.runc.sandboxer = "shim"
`
	old := func(path ...string) []string { return append([]string{"plugins", pluginGRPC}, path...) }
	tests := []struct {
		name, version string
		path          []string
		want          any
	}{
		{"1.7 has no runtime plugin", "v1.7.36", []string{"plugins", pluginRuntime}, nil},
		{"1.7 has no images plugin", "v1.7.36", []string{"plugins", pluginImages}, nil},
		{"1.7 gets an image setting", "v1.7.36", old("max_concurrent_downloads"), int64(9)},
		{"1.7 gets a runtime setting", "v1.7.36", old("enable_cdi"), true},
		{"1.7 names the sandboxer differently", "v1.7.36", old("containerd", "runtimes", "runc", "sandbox_mode"), "shim"},
		{"1.7 would reject a duration", "v1.7.36", old("stats_collect_period"), nil},
		{"2.0 has one CNI directory", "v2.0.15", old("cni", "bin_dir"), "/mine"},
		{"2.1 has several", "v2.1.9", old("cni", "bin_dirs"), []any{"/mine"}},
		{"2.1 needs the directory of hosts.toml", "v2.1.9", old("registry", "config_path"), containerdHosts},
		{"2.2 has it as a default", "v2.2.10", old("registry"), nil},
		{"2.2 collects no statistics", "v2.2.10", []string{"plugins", pluginRuntime, "stats_collect_period"}, nil},
		{"2.3 does", "v2.3.9", []string{"plugins", pluginRuntime, "stats_collect_period"}, "10s"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := files(t, containerd, Settings{Versions: Versions{Containerd: tt.version}, Patches: []string{patch}})[containerdConfig]
			if diff := cmp.Diff(tt.want, at(t, text, tt.path...)); diff != "" {
				t.Errorf("(-want +got):\n%s\nin:\n%s", diff, text)
			}
		})
	}
}
