package edits

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
	"github.com/kluster-project/kluster/internal/nodeagent/files"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestSettings(t *testing.T) {
	const (
		daemonJSON = "/etc/docker/daemon.json"
		configTOML = "/etc/containerd/config.toml"
		hosts      = "/etc/containerd/certs.d/reg:5000/hosts.toml"
		dropIn     = "/etc/crio/crio.conf.d/50-mine.conf"
		unitDropIn = "/etc/systemd/system/docker.service.d/limits.conf"
	)
	patched := nodespec.Node{
		RuntimePatches:     []string{"version = 3\n[debug]\nlevel = 'trace'"},
		RuntimeJSONPatches: []string{"- {op: add, path: /oom_score, value: 1}"},
		DockerPatches:      []string{`{"log-opts": {"tag": "a"}}`, `{"debug": true}`},
	}
	tests := []struct {
		name, runtime string
		node          nodespec.Node
		files         map[string]string
		want          []agentapi.Setting
	}{
		{name: "keys of daemon.json", runtime: "cri-dockerd", files: map[string]string{
			WrittenDir + daemonJSON: `{"bridge": "none", "iptables": false, "live-restore": true}`,
			daemonJSON:              `{"bridge": "none", "iptables": true, "default-ulimits": {"nofile": {}}}`,
		}, want: []agentapi.Setting{
			{Source: daemonJSON, Keys: []string{"default-ulimits", "iptables", "live-restore"}},
		}},
		{name: "keys of config.toml", runtime: "containerd", files: map[string]string{
			WrittenDir + configTOML: "[plugins.'a.b']\nx = 1\n", configTOML: "[plugins.'a.b']\nx = 1\npassword = 'secret'\n",
		}, want: []agentapi.Setting{{Source: configTOML, Keys: []string{`plugins."a.b".password`}}}},
		{name: "a comment", runtime: "containerd", files: map[string]string{
			WrittenDir + configTOML: "x = 1\n", configTOML: "x = 1\n# mine\n",
		}},
		{name: "hosts.toml", runtime: "containerd", files: map[string]string{
			hosts: `[host."http://reg:5000"]`,
		}, want: []agentapi.Setting{{Source: hosts}}},
		{name: "a drop-in of CRI-O", runtime: "cri-o", files: map[string]string{
			dropIn: "[crio.runtime]\ndefault_ulimits = []",
		}, want: []agentapi.Setting{{Source: dropIn, Keys: []string{"crio.runtime.default_ulimits"}}}},
		{name: "a drop-in of systemd", runtime: "cri-dockerd", files: map[string]string{
			unitDropIn: "[Service]\nLimitNOFILE=infinity",
		}, want: []agentapi.Setting{{Source: unitDropIn}}},
		{name: "patches", runtime: "containerd", node: patched, want: []agentapi.Setting{
			{Source: "patches.containerd", Keys: []string{"debug.level", "oom_score"}},
		}},
		{name: "a patch as the user wrote it", runtime: "containerd", node: nodespec.Node{
			RuntimePatches:      []string{"[plugins.'io.containerd.cri.v1.images'.pinned_images]\nsandbox = 'a'"},
			RuntimePatchSources: []string{"[plugins.cri]\nsandbox_image = 'a'"},
		}, want: []agentapi.Setting{{Source: "patches.containerd", Keys: []string{"plugins.cri.sandbox_image"}}}},
		{name: "patches of Docker Engine", runtime: "cri-dockerd", node: patched, want: []agentapi.Setting{
			{Source: "patches.docker", Keys: []string{"log-opts", "debug"}},
		}},
		{name: "patches of CRI-O", runtime: "cri-o", node: nodespec.Node{CRIOPatches: []string{"[crio.a]\nb = 1"}}, want: []agentapi.Setting{
			{Source: "patches.crio", Keys: []string{"crio.a.b"}},
		}},
		{name: "patches and files of another runtime", runtime: "cri-o", node: patched, files: map[string]string{hosts: "x"}},
		{name: "kluster's files", runtime: "cri-o", files: map[string]string{
			"/etc/containers/registries.conf.d/mirrors.conf":        cri.Mark + "x = 1",
			"/etc/crio/crio.conf.d/10-state.conf":                   "x = 1",
			"/etc/crio/crio.conf.bak":                               "x = 1",
			"/etc/systemd/system/crio.service.d/" + cri.OrderDropIn: "After=x",
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			root := t.TempDir()
			for file, text := range tt.files {
				if err := files.Write(root+file, []byte(text), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			runtime, err := cri.Get(tt.runtime)
			if err != nil {
				t.Fatal(err)
			}

			var got []agentapi.Setting
			for _, source := range Sources(root, tt.node, runtime, nil) {
				setting, _ := source.Only(func(tomlkeys.Setting) bool { return true })
				got = append(got, setting)
			}

			if diff := cmp.Diff(tt.want, got, cmpopts.EquateEmpty()); diff != "" {
				t.Errorf("settings (-want +got):\n%s", diff)
			}
		})
	}
}
