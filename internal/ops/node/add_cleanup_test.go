package node

import (
	"net/netip"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const halfAdded = "c-worker-1"

// killAdd simulates a killed Add: it starts a worker that is not recorded as a cluster member.
func (g *growing) killAdd(t *testing.T) {
	t.Helper()
	n, err := g.CreateNode(t.Context(), provider.NodeSpec{
		Name: halfAdded, Image: clustertest.Image, Addrs: []netip.Addr{g.controlPlanes(t)[0].Addrs[0].Next()}, Labels: map[string]string{
			nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RoleWorker), nodespec.LabelNode: halfAdded, clusterlock.AddedLabel: "x",
		},
	})
	if err == nil {
		err = g.StartNode(t.Context(), n.ID)
	}
	if err == nil {
		err = g.Fake.WriteFile(n.ID, nodespec.NodeFile, []byte(`{"name": "`+halfAdded+`"}`))
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (g *growing) has(t *testing.T, node string) bool {
	t.Helper()
	return slices.Contains(cluster.NodeNames(g.machinesNow(t)), node)
}

func localVolume(node string) *corev1.PersistentVolume {
	return &corev1.PersistentVolume{ObjectMeta: metav1.ObjectMeta{Name: "pv"}, Spec: corev1.PersistentVolumeSpec{
		ClaimRef: &corev1.ObjectReference{Namespace: "x", Name: "data"},
		NodeAffinity: &corev1.VolumeNodeAffinity{Required: &corev1.NodeSelector{NodeSelectorTerms: []corev1.NodeSelectorTerm{{
			MatchExpressions: []corev1.NodeSelectorRequirement{{Key: corev1.LabelHostname, Operator: corev1.NodeSelectorOpIn, Values: []string{node}}},
		}}}},
	}}
}

func TestUsedNodeOfAKilledAddNeedsForce(t *testing.T) {
	for name, object := range map[string]runtime.Object{"volume": localVolume(halfAdded), "pod": clustertest.Pod("alone", halfAdded, "")} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			g := grow(t, 1, object)
			g.client.PrependReactor("create", "pods", g.evict)
			g.killAdd(t)
			if cleared, err := g.clearAdded(t); err != nil || len(cleared) > 0 {
				t.Fatalf("cleared %q, %v", cleared, err)
			}
			opt := RemoveOptions{Nodes: []string{halfAdded}}
			if _, err := g.remove(t.Context(), opt); failure.Code(err) != failure.CodeHost || !g.has(t, halfAdded) {
				t.Fatalf("without force: %v", err)
			}
			opt.Force = true
			if _, err := g.remove(t.Context(), opt); err != nil || g.has(t, halfAdded) {
				t.Errorf("with force: %v", err)
			}
		})
	}
}

func TestUnusedNodeOfAKilledAddIsRemovedByName(t *testing.T) {
	g := grow(t, 1, clustertest.Pod("replaceable", halfAdded, "ReplicaSet"))
	g.killAdd(t)
	done, err := g.remove(t.Context(), RemoveOptions{Nodes: []string{halfAdded}})
	if err != nil || len(done) != 1 || done[0].Role != "worker" || g.has(t, halfAdded) {
		t.Errorf("%+v, %v", done, err)
	}
}
