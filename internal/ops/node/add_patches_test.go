package node

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// patchedCluster has three nodes with the patch "all". The first one also has the patch "own".
func patchedCluster(t *testing.T) *growing {
	t.Helper()
	g := grow(t, 3)
	own := clusterconfig.Patches{Docker: []string{"own"}, CRIO: []string{"own"}}
	record := clusterconfig.Record{
		Patches: clusterconfig.Patches{Docker: []string{"all"}, CRIO: []string{"all"}, Kubeadm: []string{joinPatch}},
		Nodes:   []clusterconfig.RecordedNode{{Name: "c-control-plane-1", Patches: own}},
	}
	for _, machine := range g.controlPlanes(t) {
		if err := g.Fake.WriteFile(machine.Name, nodespec.RecordFile, encode.JSON(record)); err != nil {
			t.Fatal(err)
		}
	}
	return g
}

const joinPatch = "{kind: JoinConfiguration, nodeRegistration: {kubeletExtraArgs: {max-pods: '33'}}}"

func holdImage(t *testing.T, g *growing, appliesPatches bool) string {
	t.Helper()
	const image = nodespec.ImageRepository + ":other"
	clustertest.Hold(t, g.Fake, image, clustertest.Booted, nodespec.Manifest{
		Kubernetes: "v1.36.3", Runtimes: []string{"containerd"}, Components: []nodespec.ComponentRecord{{Name: "runc"}},
		PatchesAllRuntimes: appliesPatches,
	})
	return image
}

func TestAddedNodeGetsTheClustersPatches(t *testing.T) {
	g := patchedCluster(t)

	added, err := g.add(t.Context(), AddOptions{Image: holdImage(t, g, true)})
	if err != nil {
		t.Fatal(err)
	}

	conf, err := g.machineOf(t, added.Nodes[0].Name).Config(t.Context())
	want := []string{"all"}
	if err != nil || !slices.Equal(conf.DockerPatches, want) || !slices.Equal(conf.CRIOPatches, want) {
		t.Errorf("got %q, %q, %v, want %q for both", conf.DockerPatches, conf.CRIOPatches, err, want)
	}
	flags, err := g.Fake.ReadFile(added.Nodes[0].Name, "/var/lib/kubelet/kubeadm-flags.env")
	if err != nil || !strings.Contains(string(flags), "--max-pods=33") {
		t.Errorf("got the kubelet flags %s, %v, want the one of the JoinConfiguration patch", flags, err)
	}
}

func TestAddRefusesAnImageThatWouldIgnorePatches(t *testing.T) {
	g := patchedCluster(t)

	_, err := g.add(t.Context(), AddOptions{Image: holdImage(t, g, false)})

	if got, want := fmt.Sprint(err), "does not support patches.docker"; !strings.Contains(got, want) {
		t.Errorf("got %s, want %s", got, want)
	}
}
