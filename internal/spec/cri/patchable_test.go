package cri

import (
	"encoding/json"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestDaemonJSON(t *testing.T) {
	pool := netip.MustParsePrefix("172.16.240.0/20")
	patches := func(texts ...string) Settings { return Settings{CgroupDriver: Systemd, Patches: texts} }

	tests := []struct {
		name     string
		settings Settings
		// want has compact JSON, or "" for a key that must be missing.
		want map[string]string
	}{
		{"a bridge", Settings{Bridge: Bridge{Pool: pool, MTU: 1500}}, map[string]string{
			"default-address-pools": `[{"base":"172.16.240.0/20","size":24}]`, "ip6tables": "false",
			"bridge": "", "iptables": "", "ip-masq": "", "userland-proxy": "", "mtu": "",
		}},
		{"a small MTU", Settings{Bridge: Bridge{Pool: pool, MTU: 1450}}, map[string]string{
			"mtu": "1450", "default-network-opts": `{"bridge":{"com.docker.network.driver.mtu":"1450"}}`,
		}},
		{"maps are merged", patches(`{"log-opts": {"max-size": "1g"}}`), map[string]string{
			"log-opts": `{"max-file":"5","max-size":"1g"}`,
		}},
		{"the last patch wins", patches(`{"debug": true, "mtu": 1}`, `{"mtu": 2}`), map[string]string{
			"debug": "true", "mtu": "2",
		}},
		{"null removes", patches(`{"live-restore": null}`), map[string]string{"live-restore": ""}},
		{"a large number", patches(`{"default-ulimits": {"core": {"Hard": 9223372036854775807}}}`), map[string]string{
			"default-ulimits": `{"core":{"Hard":9223372036854775807}}`,
		}},
		{"another log driver", patches(`{"log-driver": "journald"}`), map[string]string{"log-opts": ""}},
		{"the same log driver", patches(`{"log-driver": "json-file"}`), map[string]string{
			"log-opts": `{"max-file":"5","max-size":"10m"}`,
		}},
	}
	for _, runtime := range []Runtime{dockerd, dockershim} {
		for _, tt := range tests {
			t.Run(runtime.Name+"/"+tt.name, func(t *testing.T) {
				var daemon map[string]json.RawMessage
				if err := json.Unmarshal([]byte(files(t, runtime, tt.settings)[runtime.Patchable.File]), &daemon); err != nil {
					t.Fatal(err)
				}

				for key, want := range tt.want {
					if got := strings.Join(strings.Fields(string(daemon[key])), ""); got != want {
						t.Errorf("%s: got %q, want %q", key, got, want)
					}
				}
			})
		}
	}
}

func TestCRIOSettings(t *testing.T) {
	const patch = "[crio.runtime]\npids_limit = 77\ncgroup_manager = 'systemd'\nconmon_cgroup = 'system.slice'"
	crun, _ := GetOCI(Crun)
	tests := []struct {
		name      string
		settings  Settings
		file, key string
		want      any
	}{
		{name: "a patched key", file: CRIOConfig.File, key: "pids_limit", want: int64(77)},
		{name: "another key of the table", file: CRIOConfig.File, key: "default_runtime", want: "runc"},
		{name: "conmon with systemd", settings: Settings{CgroupDriver: Systemd}, file: CRIONeedsFile, key: "conmon_cgroup"},
		{name: "conmon with cgroupfs", settings: Settings{CgroupDriver: Cgroupfs}, file: CRIONeedsFile, key: "conmon_cgroup", want: "pod"},
		{name: "the driver", settings: Settings{CgroupDriver: Cgroupfs}, file: CRIONeedsFile, key: "cgroup_manager", want: Cgroupfs},
		{name: "no chosen OCI runtime", file: CRIONeedsFile, key: "default_runtime"},
		{name: "a chosen one", settings: Settings{OCI: []OCI{crun}, ForcesOCI: true}, file: CRIONeedsFile, key: "default_runtime", want: Crun},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.settings.Patches = []string{patch}

			runtime, _ := at(t, files(t, crio, tt.settings)[tt.file], "crio", "runtime").(tomlTree)

			if diff := cmp.Diff(tt.want, runtime[tt.key]); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}
