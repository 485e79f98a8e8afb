//go:build integration

package e2erun

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
)

func TestATakenDefaultNameGetsASuffix(t *testing.T) {
	r, clusters := newRunner(t)
	clusters.refuse = map[string]error{"e2e": &clusterstate.ExistsError{Name: "e2e"}}
	opt := Options{Suite: specs, Dir: t.TempDir(), Target: toCreate("e2e")}
	opt.Renamed = func(name string) (*clusterconfig.Cluster, error) { return toCreate(name).Create[0], nil }

	got, err := r.Run(t.Context(), opt)
	if err != nil {
		t.Fatal(err)
	}
	name := got.Clusters[0].Name
	if !strings.HasPrefix(name, "e2e-") || !slices.Equal(clusters.deleted, []string{name}) {
		t.Errorf("ran on %s and deleted %q, want a name with a suffix, and only that one deleted", name, clusters.deleted)
	}

	opt.Resume = true
	opt.Create = toCreate("e2e").Create
	if _, err := r.Run(t.Context(), opt); err != nil {
		t.Errorf("resuming: got %v, want no error", err)
	}
}

func TestAMatrixRenamesATakenCluster(t *testing.T) {
	r, clusters := newRunner(t)
	clusters.refuse = map[string]error{"containerd": &clusterstate.ExistsError{Name: "containerd"}}
	opt := matrixOf(t, "containerd")
	opt.Combinations[0].Flags = map[string][]string{"name": {"containerd"}}
	opt.Combinations[0].Renamed = func(name string) (*clusterconfig.Cluster, error) { return toCreate(name).Create[0], nil }

	if _, err := r.Matrix(t.Context(), opt); err != nil {
		t.Fatal(err)
	}
	record, err := LoadRecord(filepath.Join(opt.Dir, "containerd"))
	if err != nil {
		t.Fatal(err)
	}
	if name := record.Flags["name"]; !slices.Equal(name, clusters.deleted) || name[0] == "containerd" {
		t.Errorf("a resumed run gets --name %q, and %q were deleted; want the same new name", name, clusters.deleted)
	}
}
