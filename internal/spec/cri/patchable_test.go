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
	patches := func(texts ...string) Settings { return Settings{CgroupVersion: 2, Patches: texts} }
	const systemd = `{"exec-opts": ["native.cgroupdriver=systemd"]}`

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
		{"systemd on cgroup v2", patches(systemd), map[string]string{"exec-opts": `["native.cgroupdriver=systemd"]`}},
		{"systemd on cgroup v1", Settings{CgroupVersion: 1, Patches: []string{systemd}}, map[string]string{"exec-opts": "[]"}},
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

func TestCRIOPatches(t *testing.T) {
	const patch = "[crio.runtime]\npids_limit = 77\ncgroup_manager = 'systemd'\nconmon_cgroup = 'system.slice'"
	tests := []struct {
		name          string
		cgroupVersion int
		key           string
		want          any
	}{
		{"a patched key", 2, "pids_limit", int64(77)},
		{"another key of the table", 2, "default_runtime", "runc"},
		{"conmon on cgroup v2", 2, "conmon_cgroup", "system.slice"},
		{"conmon on cgroup v1", 1, "conmon_cgroup", "pod"},
		{"the driver on cgroup v1", 1, "cgroup_manager", "cgroupfs"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := files(t, crio, Settings{CgroupVersion: tt.cgroupVersion, Patches: []string{patch}})[CRIOConfig.File]

			if diff := cmp.Diff(tt.want, at(t, text, "crio", "runtime", tt.key)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}
