package clusterconfig

import (
	"encoding/json"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/configs/v1alpha1"
)

// TestFileRoundTrip converts each cluster to a configuration file and parses the file again.
func TestFileRoundTrip(t *testing.T) {
	for name, f := range map[string]Flags{
		"nothing": {}, "nodes": {Nodes: number(5)}, "workers": {Workers: number(2)}, "control planes": {ControlPlanes: number(3)},
		"more": {Name: "x", Runtime: "cri-o", Ports: []string{"8080:80"}, Registry: true, Mirrors: []string{"docker.io=https://mirror.example"}},
	} {
		t.Run(name, func(t *testing.T) { checkRoundTrip(t, name, "", f) })
	}
	examples, err := fs.Glob(configs.Examples, "examples/*.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range examples {
		text, err := fs.ReadFile(configs.Examples, name)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(name, func(t *testing.T) { checkRoundTrip(t, name, string(text), Flags{}) })
	}
	kind, err := filepath.Glob("testdata/kind/*.yaml")
	if err != nil || len(kind) == 0 {
		t.Fatal(kind, err)
	}
	for _, name := range kind {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		t.Run(name, func(t *testing.T) { checkRoundTrip(t, name, string(text), Flags{}) })
	}
}

func checkRoundTrip(t *testing.T, name, text string, f Flags) {
	t.Helper()
	want, err := FromFlags(f, testOptions())
	if text != "" {
		want, err = Parse(name, []byte(text), f, testOptions())
	}
	if err != nil {
		t.Fatal(err)
	}
	recordsTheSame(t, *want)
	file, err := want.File()
	if has := strings.Contains(text, "6902"); has != (err != nil) {
		t.Fatalf("JSON patches: %v, %v", has, err)
	} else if has {
		return
	}
	written, err := yaml.Marshal(file)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Parse("written", written, Flags{}, testOptions())
	if err != nil {
		t.Fatalf("%v\n%s", err, written)
	}
	if diff := cmp.Diff(resolved(t, want), resolved(t, got)); diff != "" {
		t.Errorf("%s\n%s", diff, written)
	}
}

func resolved(t *testing.T, c *Cluster) string {
	t.Helper()
	text, err := json.MarshalIndent(c, "", " ")
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func recordsTheSame(t *testing.T, want Cluster) {
	t.Helper()
	got, err := want.Record().Resolve(Flags{}, testOptions())
	if err != nil {
		t.Fatal(err)
	}
	want.Addons, want.SimulatedNodes, want.ImageFrom = nil, 0, ""
	want.Prepare = v1alpha1.Prepare{}
	if diff := cmp.Diff(resolved(t, &want), resolved(t, got)); diff != "" {
		t.Errorf("its record: %s", diff)
	}
}
