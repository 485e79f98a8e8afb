package userconf

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/pelletier/go-toml/v2"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/containerdconf"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

const (
	oldCRI     = `plugins."io.containerd.grpc.v1.cri"`
	newRuntime = `plugins."io.containerd.cri.v1.runtime"`
	dropIn     = "/etc/containerd/conf.d/gpu.toml"
)

// prepare sets up a restricted node with the generated files and then the user's.
func prepare(t *testing.T, version string, patches []string, users map[string]string) (root string, overridden []string) {
	t.Helper()
	return prepareWith(t, cri.Settings{
		Versions: cri.Versions{cri.Containerd: version}, Patches: patches,
		CgroupDriver: cri.Cgroupfs, RestrictOOM: true, LacksCaps: true, PauseImage: "pause:1",
	}, users)
}

func prepareWith(t *testing.T, settings cri.Settings, users map[string]string) (root string, overridden []string) {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	runtime, err := cri.Get(cri.Containerd)
	must(err)
	generated, err := runtime.Configure(settings)
	must(err)
	needs, err := runtime.Needs(settings)
	must(err)

	root = t.TempDir()
	must(files.Write(root+NeedsFile, encode.JSON(needs), 0o644))
	for _, file := range generated {
		must(files.Write(root+file.Path, file.Data, 0o644))
	}
	for file, text := range users {
		must(files.Write(root+file, []byte(text), 0o644))
	}

	overrides, err := Prepare(root)
	must(err)
	return root, xslices.Map(overrides, func(o containerdconf.Override) string { return o.Key.String() })
}

func readSettings(t *testing.T, file string) map[string]any {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	var table tomlkeys.Table
	if err := toml.Unmarshal(text, &table); err != nil {
		t.Fatal(err)
	}

	values := map[string]any{}
	for _, s := range tomlkeys.Flatten(table) {
		values[s.Key.String()] = s.Value
	}
	return values
}

func TestContainerdReadsTheFileItself(t *testing.T) {
	tests := []struct {
		name, version string
		patches       []string
		users         map[string]string
	}{
		{name: "generated for 1.7", version: "v1.7.36"},
		{name: "generated for 2.4", version: "v2.4.3"},
		{name: "a patch of kluster's defaults", version: "v2.4.3", patches: []string{
			"[plugins.'io.containerd.cri.v1.images'.pinned_images]\nsandbox = 'pause:2'",
		}},
		{name: "invalid TOML", version: "v2.4.3", users: map[string]string{containerdconf.MainFile: "["}},
		{name: "a missing import", version: "v2.4.3", users: map[string]string{containerdconf.MainFile: "imports = ['gone.toml']"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			root, overridden := prepare(t, tt.version, tt.patches, tt.users)

			if files.Exists(root+flagsFile) || len(overridden) > 0 {
				t.Errorf("got an overlay that overrides %q, want none", overridden)
			}
		})
	}
}

func TestOverlay(t *testing.T) {
	tests := []struct {
		name, version string
		patches       []string
		users         map[string]string
		overridden    []string
		// want has some settings of kluster's file. nil means that it lacks the key.
		want map[string]any
	}{
		{
			name: "patches that no node can use", version: "v2.4.3",
			patches: []string{"[" + newRuntime + "]\nrestrict_oom_score_adj = false\n" +
				"containerd.runtimes.gpu.options.SystemdCgroup = true"},
			overridden: []string{oldCRI + ".restrict_oom_score_adj", oldCRI + ".containerd.runtimes.gpu.options.SystemdCgroup"},
			want:       map[string]any{oldCRI + ".restrict_oom_score_adj": true, oldCRI + ".containerd.runtimes.gpu.options.SystemdCgroup": false},
		},
		{
			name: "version 1", version: "v1.7.36",
			users:      map[string]string{containerdconf.MainFile: "root = '/data'\n[plugins.cri]\nsandbox_image = 'pause:2'"},
			overridden: []string{"root"},
			want: map[string]any{
				"version": int64(1), "root": "/var/lib/containerd",
				"plugins.cri.sandbox_image": "pause:2", "plugins.cri.disable_apparmor": true,
			},
		},
		{
			name: "version 4", version: "v2.4.3",
			users: map[string]string{containerdconf.MainFile: "version = 4\n[" + newRuntime + "]\nenable_selinux = true\n" +
				"containerd.runtimes.runc.options.BinaryName = ''"},
			overridden: []string{newRuntime + ".containerd.runtimes.runc.options.BinaryName"},
			want: map[string]any{
				"version": int64(4), newRuntime + ".disable_apparmor": true, newRuntime + ".enable_selinux": nil,
				`plugins."io.containerd.cri.v1.images".pinned_images.sandbox`: "pause:1",
			},
		},
		{
			name: "an old drop-in, which containerd 2.0 to 2.2 convert only if the last file is old too", version: "v2.1.4",
			users: map[string]string{containerdconf.MainFile: "version = 3\nimports = ['conf.d/*.toml']", dropIn: "version = 2"},
			want:  map[string]any{"version": int64(2), oldCRI + ".disable_apparmor": true},
		},
		{
			name: "the user's own OCI runtime", version: "v2.4.3",
			users: map[string]string{containerdconf.MainFile: "version = 2\n[" + oldCRI + "]\n" +
				"containerd.runtimes.runc.options.BinaryName = '/usr/bin/gpu-runtime'"},
			want: map[string]any{oldCRI + ".containerd.runtimes.runc.options.BinaryName": nil},
		},
		{
			name: "old mirrors, which rule out config_path", version: "v1.7.36",
			users: map[string]string{containerdconf.MainFile: "version = 2\n[" + oldCRI + ".registry.mirrors.a]\nendpoint = ['b']"},
			want:  map[string]any{oldCRI + ".registry.mirrors.a.endpoint": []any{"b"}, oldCRI + ".registry.config_path": nil},
		},
		{
			name: "an import that replaces the CRI plugin in 1.7", version: "v1.7.36",
			users: map[string]string{
				containerdconf.MainFile: "version = 2\nimports = ['conf.d/*.toml']\n[" + oldCRI + "]\nenable_selinux = true",
				dropIn:                  "version = 2\n[" + oldCRI + "]\nenable_cdi = true",
			},
			want: map[string]any{oldCRI + ".enable_cdi": true, oldCRI + ".enable_selinux": nil, oldCRI + ".sandbox_image": "pause:1"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			root, overridden := prepare(t, tt.version, tt.patches, tt.users)

			if diff := cmp.Diff(tt.overridden, overridden); diff != "" {
				t.Errorf("overridden keys (-want +got):\n%s", diff)
			}
			got := readSettings(t, root+overlayFile)
			for key, want := range tt.want {
				if !cmp.Equal(got[key], want) {
					t.Errorf("got %s = %v, want %v", key, got[key], want)
				}
			}
		})
	}
}

func TestKlustersFileIsImportedLast(t *testing.T) {
	const nested = "/opt/nested.toml"
	root, _ := prepare(t, "v2.4.3", nil, map[string]string{
		containerdconf.MainFile: "version = 2\noom_score = 1\nimports = ['conf.d/*.toml']",
		dropIn:                  "imports = ['" + nested + "', '../config.toml']",
		nested:                  "",
	})

	want := map[string]any{"version": int64(2), "oom_score": int64(1), "imports": []any{dropIn, nested, overlayFile}}
	if diff := cmp.Diff(want, readSettings(t, root+mainFile)); diff != "" {
		t.Errorf("main file (-want +got):\n%s", diff)
	}
}

func TestTheNodeDecidesTheDriverAndAChosenOCIRuntime(t *testing.T) {
	const driverKey, defaultKey = oldCRI + ".containerd.runtimes.runc.options.SystemdCgroup", oldCRI + ".containerd.default_runtime_name"
	crun, _ := cri.GetOCI(cri.Crun)
	tests := []struct {
		name       string
		settings   cri.Settings
		key, value string
		want       any
	}{
		{name: "a stock file on cgroup v2", settings: cri.Settings{CgroupDriver: cri.Systemd}, key: driverKey, value: "false", want: true},
		{name: "systemd on cgroup v1", settings: cri.Settings{CgroupDriver: cri.Cgroupfs}, key: driverKey, value: "true", want: false},
		{name: "crun is chosen", settings: cri.Settings{OCI: []cri.OCI{crun}, ForcesOCI: true}, key: defaultKey, value: "'runc'", want: "crun"},
		{name: "runc is chosen", settings: cri.Settings{ForcesOCI: true}, key: defaultKey, value: "'nvidia'", want: "runc"},
		{name: "none is chosen", key: defaultKey, value: "'nvidia'", want: "nvidia"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.settings.Versions = cri.Versions{cri.Containerd: "v1.7.36"}
			users := map[string]string{containerdconf.MainFile: "version = 2\n" + tt.key + " = " + tt.value}

			root, overridden := prepareWith(t, tt.settings, users)

			got := readSettings(t, root+overlayFile)[tt.key]
			wantsOverride := strings.Trim(tt.value, "'") != fmt.Sprint(tt.want)
			if got != tt.want || slices.Contains(overridden, tt.key) != wantsOverride {
				t.Errorf("got %v and the overridden keys %q, want %v, overridden: %t", got, overridden, tt.want, wantsOverride)
			}
		})
	}
}

func TestTheFileOfDockerEngineGetsTheCRIPlugin(t *testing.T) {
	root, overridden := prepare(t, "v2.4.3", nil, map[string]string{containerdconf.MainFile: "disabled_plugins = ['cri', 'zfs']"})

	got := readSettings(t, root+mainFile)["disabled_plugins"]
	if !cmp.Equal(got, []any{"zfs"}) || !slices.Contains(overridden, "disabled_plugins") {
		t.Errorf("got the disabled plugins %v and the overridden keys %q, want only zfs, and an override", got, overridden)
	}
}

func TestPrepareDocker(t *testing.T) {
	crun, _ := cri.GetOCI(cri.Crun)
	settings := cri.Settings{CgroupDriver: cri.Systemd, OCI: []cri.OCI{crun}, ForcesOCI: true}
	docker, _ := cri.Get(cri.CRIDockerd)
	generated, _ := docker.Configure(settings)
	own, _ := xslices.Find(generated, func(f nodespec.File) bool { return f.Path == cri.DockerConfig.File })
	needed := []string{`"default-runtime":"kluster-crun"`, `"native.cgroupdriver=systemd"`, `"kluster-crun":{"path"`}
	tests := []struct {
		name, daemon string
		// want has parts of the copy, which must not exist if there are none.
		want       []string
		overridden int
	}{
		{name: "the generated file", daemon: string(own.Data)},
		{name: "an invalid file", daemon: "{"},
		{name: "a file from scratch", daemon: `{"mtu": 9223372036854775807}`, want: append(needed, "9223372036854775807")},
		{
			name: "other values", overridden: 2, want: append(needed, `"nvidia":{}`, `"other"`),
			daemon: `{"default-runtime": "nvidia", "runtimes": {"nvidia": {}}, "exec-opts": ["other", "native.cgroupdriver=cgroupfs"]}`,
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			root := t.TempDir()
			err := errors.Join(
				files.Write(root+DockerNeedsFile, encode.JSON(cri.NeedsOfDocker(settings)), 0o644),
				files.Write(root+cri.DockerConfig.File, []byte(tt.daemon), 0o644),
			)

			overrides, prepareErr := PrepareDocker(root)
			if err := errors.Join(err, prepareErr); err != nil {
				t.Fatal(err)
			}

			if hasCopy := files.Exists(root + dockerFlagsFile); hasCopy != (tt.want != nil) || len(overrides) != tt.overridden {
				t.Fatalf("got a copy: %t, and the overrides %v; want %q and %d overrides", hasCopy, overrides, tt.want, tt.overridden)
			}
			text, _ := os.ReadFile(root + dockerFile)
			for _, want := range tt.want {
				if got := strings.Join(strings.Fields(string(text)), ""); !strings.Contains(got, want) {
					t.Errorf("got %s, want it to contain %s", got, want)
				}
			}
		})
	}
}

func TestMovedSocketKeepsItsUsualPath(t *testing.T) {
	tests := []struct{ name, patch, want string }{
		{name: "moved", patch: "[grpc]\naddress = '/run/k3s/containerd.sock'", want: "/run/k3s/containerd.sock"},
		{name: "the same under /var", patch: "[grpc]\naddress = '/var/run/containerd/containerd.sock'"},
		{name: "not set", patch: "oom_score = 1"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			root, _ := prepare(t, "v2.2.0", []string{tt.patch}, nil)

			if got, _ := os.Readlink(root + containerdconf.Socket); got != tt.want {
				t.Errorf("the usual socket links to %q, want %q", got, tt.want)
			}
		})
	}
}
