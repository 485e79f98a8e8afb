package clusterconfig

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestRuntimePatchesAreKept(t *testing.T) {
	parsed, err := Parse("f", []byte(clusterHead+`
patches:
  docker: {debug: true, live-restore: null}
  crio: ['crio.runtime.pids_limit = 1']
nodes:
- role: control-plane
  patches:
    docker: '{"mtu": 1400}'
    crio: ['crio.runtime.pids_limit = 2']
`), Flags{}, runtimeOptions)
	if err != nil {
		t.Fatal(err)
	}
	want := nodespec.Node{
		DockerPatches: []string{`{"debug":true,"live-restore":null}`, `{"mtu":1400}`},
		CRIOPatches:   []string{"crio.runtime.pids_limit = 1", "crio.runtime.pids_limit = 2"},
	}

	tests := []struct {
		name string
		read func() (*Cluster, error)
	}{
		{"as parsed", func() (*Cluster, error) { return parsed, nil }},
		{"in a snapshot", func() (*Cluster, error) { return parsed.Record().Resolve(Flags{}, runtimeOptions) }},
		{"in a written file", func() (*Cluster, error) {
			file, err := parsed.File()
			if err != nil {
				return nil, err
			}
			text, err := yaml.Marshal(file)
			if err != nil {
				return nil, err
			}
			return Parse("f", text, Flags{}, runtimeOptions)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c, err := tt.read()
			if err != nil {
				t.Fatal(err)
			}

			got := c.WithRuntimePatches(nodespec.Node{}, c.Nodes[0])
			if diff := cmp.Diff([][]string{want.DockerPatches, want.CRIOPatches}, [][]string{got.DockerPatches, got.CRIOPatches}); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestRuntimePatchesAreValidated(t *testing.T) {
	const valid = "<nil>"
	tests := []struct{ name, patches, want string }{
		{"a common daemon.json", `docker: {storage-driver: overlay2, log-opts: {max-file: "3"}, features: {cdi: true}}`, valid},
		{"a setting of a newer Docker", `docker: {something-entirely-new: true}`, valid},
		{"a second socket", `docker: {hosts: ["unix:///var/run/docker.sock", "unix:///run/other.sock"]}`, valid},
		{"a typo", `docker: {log-lvel: debug}`, `did you mean "log-level"?`},
		{"a list", `docker: "[1]"`, "patches.docker: must be a single mapping"},
		{"invalid JSON", `docker: '{"debug": true'`, "patches.docker: invalid patch"},
		{"a number in log-opts", `docker: {log-opts: {max-file: 3}}`, `"max-file" in log-opts must be a string`},
		{"another data-root", `docker: {data-root: /data}`, `data-root must be "/var/lib/docker"`},
		{"the containerd image store", `docker: {features: {containerd-snapshotter: true}}`, "containerd-snapshotter must be false"},
		{"removing the features", `docker: {features: null}`, "containerd-snapshotter must be false"},
		{"no default socket", `docker: {hosts: ["unix:///run/other.sock"]}`, "hosts must include"},
		{"a common crio.conf", `crio: ['crio.storage_driver = "overlay"', 'crio.image.short_name_mode = "disabled"']`, valid},
		{"invalid TOML", `crio: ['[crio']`, "patches.crio[0]: invalid TOML at line 1"},
		{"no table", `crio: ['pids_limit = 1']`, `unknown key "pids_limit" in crio.conf`},
		{"a misspelled table", `crio: ['crio.runtim.pids_limit = 1']`, `did you mean "runtime"?`},
		{"another socket", `crio: ['crio.api.listen = "/run/a.sock"']`, "crio.api.listen must be"},
	}
	for _, tt := range tests {
		for place, form := range map[string]string{"cluster": "patches: {%s}", "node": "nodes: [{patches: {%s}}]"} {
			t.Run(tt.name+"/"+place, func(t *testing.T) {
				_, err := Parse("f", []byte(clusterHead+fmt.Sprintf(form, tt.patches)), Flags{}, runtimeOptions)

				if got := fmt.Sprint(err); !strings.Contains(got, tt.want) {
					t.Errorf("got %s, want %s", got, tt.want)
				}
			})
		}
	}
}
