package cri

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Scripts written for kind append these tables to containerd's configuration. The file must not
// already contain them, because TOML forbids defining a table twice.
func TestTablesOfVersion2CanBeAppended(t *testing.T) {
	text := files(t, containerd, Settings{PauseImage: "pause"})[containerdConfig] + `
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.second]
[plugins."io.containerd.grpc.v1.cri".registry]
[plugins."io.containerd.grpc.v1.cri".cni]
`
	if version := at(t, text, "version"); version != int64(2) {
		t.Errorf("version %v", version)
	}
	for _, hiding := range []string{"containerd", "cni"} {
		if at(t, text, "plugins", pluginRuntime, hiding) != nil {
			t.Errorf("the table %s of version 3 hides the appended one", hiding)
		}
	}
}

func TestPatchesSurviveVersion2(t *testing.T) {
	text := files(t, containerd, Settings{PauseImage: "pause", Patches: []string{`
[plugins."io.containerd.cri.v1.images"]
max_concurrent_downloads = 9
registry.config_path = "/mine"
[plugins."io.containerd.cri.v1.runtime"]
cni.conf_dir = "/cni"
[plugins."io.containerd.grpc.v1.cri"]
stream_server_port = "1"
`}})[containerdConfig]
	old := func(path ...string) any { return at(t, text, append([]string{"plugins", pluginGRPC}, path...)...) }
	got := []any{
		at(t, text, "plugins", pluginImages, "max_concurrent_downloads"), old("registry", "config_path"), old("cni", "conf_dir"),
		old("stream_server_port"), old("sandbox_image"), old("containerd", "discard_unpacked_layers"),
	}
	if diff := cmp.Diff([]any{int64(9), "/mine", "/cni", "1", "pause", true}, got); diff != "" {
		t.Error(diff)
	}
}
