package cri

import (
	"testing"

	"github.com/google/go-cmp/cmp"
)

const registryV1 = "[plugins.'" + pluginImages + "'.registry"

// Registry settings for containerd 1.x, which users copy from guides, must work with containerd 2.
func TestContainerd1RegistrySettings(t *testing.T) {
	for name, tt := range map[string]struct {
		patch string
		want  map[string]string
	}{
		"none": {"root = 'a'", map[string]string{}},
		"a mirror": {
			registryV1 + "]\nconfig_path = ''\n" + registryV1 + ".mirrors.'localhost:5001']\nendpoint = ['http://kind-registry:5000']",
			map[string]string{"localhost:5001": "[host.\"http://kind-registry:5000\"]\ncapabilities = [\"pull\", \"resolve\"]\n"},
		},
		"a mirror of all, with a path": {
			registryV1 + ".mirrors.'*']\nendpoint = ['https://m.example/v2/hub']",
			map[string]string{"_default": "[host.\"https://m.example/v2/hub\"]\ncapabilities = [\"pull\", \"resolve\"]\noverride_path = true\n"},
		},
		"certificates": {
			registryV1 + ".configs.'r.example:5000'.tls]\nca_file = '/ca'\ncert_file = '/c'\nkey_file = '/k'",
			map[string]string{"r.example:5000": "[host.\"https://r.example:5000\"]\ncapabilities = [\"pull\", \"resolve\"]\nca = \"/ca\"\nclient = [[\"/c\", \"/k\"]]\n"},
		},
		"a mirror with a certificate of its own making": {
			registryV1 + ".mirrors.'docker.io']\nendpoint = ['https://m.example']\n" + registryV1 + ".configs.'m.example'.tls]\ninsecure_skip_verify = true",
			map[string]string{
				"docker.io": "[host.\"https://m.example\"]\ncapabilities = [\"pull\", \"resolve\"]\nskip_verify = true\n",
				"m.example": "[host.\"https://m.example\"]\ncapabilities = [\"pull\", \"resolve\"]\nskip_verify = true\n",
			},
		},
		"a folder of the user's": {registryV1 + "]\nconfig_path = '/mine'\n" + registryV1 + ".mirrors.'a']\nendpoint = ['https://b']", map[string]string{}},
	} {
		conf, err := containerdTree(Settings{Patches: []string{tt.patch}})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := map[string]string{}
		for _, f := range takeHosts(conf) {
			got[f.Path[len(containerdHosts)+1:len(f.Path)-len("/hosts.toml")]] = string(f.Data)
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
		registry := tableIn(conf, "plugins", pluginImages, "registry")
		if len(tt.want) > 0 && (registry["mirrors"] != nil || registry["config_path"] != containerdHosts) {
			t.Errorf("%s: left: %v", name, registry)
		}
	}
}
