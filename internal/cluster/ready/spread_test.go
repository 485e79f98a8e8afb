package ready_test

import (
	"errors"
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
)

func dnsPod(name, node string, isReady bool) *corev1.Pod {
	pod := systemPod("kube-dns", name, node, isReady)
	pod.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "5d4f"
	pod.OwnerReferences[0].Name = "coredns"
	return pod
}

// simulateReplicaSet starts new pods with the given result, and deletes the pod "b" once it adopts one.
func (f *fixture) simulateReplicaSet(becomesReady bool, refusal error) {
	set := &appsv1.ReplicaSet{ObjectMeta: inSystem("coredns")}
	set.Spec.Template.Labels = dnsPod("", "", false).Labels
	f.must(f.fake.Client.Tracker().Add(set))

	f.fake.Client.PrependReactor("create", "pods", func(a ktesting.Action) (bool, runtime.Object, error) {
		pod := a.(ktesting.CreateAction).GetObject().(*corev1.Pod)
		pod.Name = "new"
		pod.Status = dnsPod("", "", becomesReady).Status
		return refusal != nil, nil, refusal
	})
	f.fake.Client.PrependReactor("patch", "pods", func(ktesting.Action) (bool, runtime.Object, error) {
		return false, nil, f.fake.Client.Tracker().Delete(apicall.Pods, metav1.NamespaceSystem, "b")
	})
}

func TestSpreadDNS(t *testing.T) {
	crowded := []runtime.Object{dnsPod("a", first, true), dnsPod("b", first, true)}
	unchanged := []string{"a on " + first, "b on " + first}
	pinned := dnsPod("a", first, true)
	pinned.Spec.NodeSelector = map[string]string{"dns": "here"}
	tests := []struct {
		name     string
		pods     []runtime.Object
		isBroken bool
		refusal  error
		want     []string
		wantErr  string
	}{
		{name: "both on one node", pods: crowded, want: []string{"a on " + first, "new on " + second}},
		{name: "a webhook refuses pods", pods: crowded, refusal: errors.New("failed calling webhook"), want: unchanged, wantErr: "webhook"},
		{name: "the new pod does not start", pods: crowded, isBroken: true, want: unchanged, wantErr: "all DNS pods stay on " + first},
		{name: "spread", pods: []runtime.Object{crowded[0], dnsPod("b", second, true)}, want: []string{"a on " + first, "b on " + second}},
		{name: "one replica", pods: crowded[:1], want: unchanged[:1]},
		{name: "none is Ready", pods: []runtime.Object{dnsPod("a", first, false), dnsPod("b", first, false)}, want: unchanged},
		{name: "no other node matches", pods: []runtime.Object{pinned, crowded[1]}, want: unchanged},
	}
	for _, tt := range tests {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t, tt.pods...)
			f.simulateReplicaSet(!tt.isBroken, tt.refusal)

			checkError(t, ready.SpreadDNS(t.Context(), f.Cluster, status.Discard), tt.wantErr)

			pods, err := f.Client.CoreV1().Pods(metav1.NamespaceSystem).List(t.Context(), metav1.ListOptions{})
			f.must(err)
			got := xslices.Map(pods.Items, func(pod corev1.Pod) string { return pod.Name + " on " + pod.Spec.NodeName })
			if !slices.Equal(got, tt.want) {
				t.Errorf("got the pods %q, want %q", got, tt.want)
			}
		})
	}
}
