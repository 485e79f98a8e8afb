package provision

import (
	"encoding/json"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestMetadataPatchRemovesNothing(t *testing.T) {
	for want, patch := range map[string]map[string]any{
		`{}`:                                metadataPatch(nil, nil),
		`{"labels":{"a":null}}`:             metadataPatch(map[string]any{"a": nil}, nil),
		`{"annotations":{"socket":"unix"}}`: metadataPatch(map[string]any{}, map[string]string{"socket": "unix"}),
	} {
		got, err := json.Marshal(patch)
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestClassesOfSomeNode(t *testing.T) {
	batch := New(nil, &clusterconfig.Cluster{Nodes: []clusterconfig.Node{{Name: "a"}, {Name: "b"}}})
	b := Imaged{Batch: batch, Runs: map[string]cri.Choice{}}
	docker, err := cri.Get("cri-dockerd")
	if err != nil {
		t.Fatal(err)
	}
	b.Runs["a"] = cri.Choice{Runtime: docker, InstalledOCI: []string{"runc", "crun"}}
	b.Runs["b"] = cri.Choice{Runtime: docker, InstalledOCI: []string{"runc"}}
	if got := b.Classes(); len(got) != 0 {
		t.Errorf("classes that no node can run: %v", got)
	}
	crio, err := cri.Get("cri-o")
	if err != nil {
		t.Fatal(err)
	}
	b.Runs["b"] = cri.Choice{Runtime: crio, InstalledOCI: []string{"runc"}}
	if diff := cmp.Diff([]string{"runc"}, b.Classes()); diff != "" {
		t.Error(diff)
	}
}

// TestMountInPlaceOfVolume checks that no volume is created for a directory that the user mounts.
func TestMountInPlaceOfVolume(t *testing.T) {
	n := clusterconfig.Node{Role: nodespec.RoleControlPlane, Mounts: []clusterconfig.Mount{{HostPath: "/x", ContainerPath: "/var/lib/containerd"}}}
	if got := ownVolumes(n, []string{"containerd"}); slices.Contains(got, "/var/lib/containerd") || !slices.Contains(got, "/var/lib/etcd") {
		t.Errorf("%v", got)
	}
}
