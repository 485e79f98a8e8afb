package containerdconf

import (
	"testing"

	"github.com/kluster-project/kluster/internal/base/tomlkeys"
)

const dumpOf2 = `time="2027-01-03T04:00:00Z" level=warning msg="Ignoring unknown key in TOML" column=1 error="strict mode" file=/etc/containerd/config.toml key=plugin_dir row=2
time="2027-01-03T04:00:00Z" level=warning msg="Ignoring unknown key in TOML for plugin" error="strict mode" key="containerd default_runtime" plugin=io.containerd.cri.v1.runtime
version = 4
[plugins.'io.containerd.cri.v1.runtime'.cni]
bin_dirs = ['/opt/cni/bin']
`

const dumpOf1 = `version = 2
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause:1"
`

func mustParse(t *testing.T, output string) Dump {
	t.Helper()
	dump, err := ParseDump(output)
	if err != nil {
		t.Fatal(err)
	}
	return dump
}

func TestIgnores(t *testing.T) {
	tests := []struct {
		name, dump string
		key        tomlkeys.Key
		want       bool
	}{
		{"a top-level key", dumpOf2, tomlkeys.Key{"plugin_dir"}, true},
		{"a key in a table that has moved", dumpOf2, CRIKey("containerd", "default_runtime", "runtime_type"), true},
		{"a known key", dumpOf2, CRIKey("containerd", "default_runtime_name"), false},
		{"a known key in 1.7", dumpOf1, tomlkeys.Key{"plugins", "cri", "sandbox_image"}, false},
		{"an unknown key in 1.7", dumpOf1, CRIKey("sandbox_imag"), true},
		{"a key of version 3 in 1.7", dumpOf1, tomlkeys.Key{"plugins", PluginImages, "pinned_images", "sandbox"}, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := mustParse(t, tt.dump).Ignores(tt.key, tt.dump == dumpOf1); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}

func TestHas(t *testing.T) {
	tests := []struct {
		name    string
		setting tomlkeys.Setting
		want    bool
	}{
		{"the default under an older name", tomlkeys.Setting{Key: CRIKey("cni", "bin_dir"), Value: "/opt/cni/bin"}, true},
		{"another value", tomlkeys.Setting{Key: CRIKey("cni", "bin_dir"), Value: "/usr/lib/cni"}, false},
		{"an omitted zero", tomlkeys.Setting{Key: tomlkeys.Key{"debug", "uid"}, Value: int64(0)}, true},
		{"a new key", tomlkeys.Setting{Key: tomlkeys.Key{"debug", "uid"}, Value: int64(1)}, false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := mustParse(t, dumpOf2).Has(tt.setting); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}
