package lifecycle

import (
	"testing"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func TestOnlyANewKubeletCountsAsHavingReported(t *testing.T) {
	second := time.Date(2027, 1, 5, 12, 0, 0, 0, time.UTC)
	started := second.Add(100 * time.Millisecond)
	cases := []struct {
		name               string
		heartbeat, renewed time.Time
		want               bool
	}{
		{name: "a status from before the start", heartbeat: second.Add(-time.Second), renewed: started.Add(time.Second)},
		{name: "a kill in the second of the start", heartbeat: second, renewed: started.Add(-50 * time.Millisecond)},
		{name: "a boot within one second", heartbeat: second, renewed: started.Add(700 * time.Millisecond), want: true},
		{name: "a status before the first renewal", heartbeat: second.Add(time.Second), renewed: started.Add(-time.Minute), want: true},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			ready := corev1.NodeCondition{Type: corev1.NodeReady, LastHeartbeatTime: metav1.NewTime(c.heartbeat)}
			node := &corev1.Node{Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{ready}}}
			lease := &coordinationv1.Lease{Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: c.renewed}}}
			if got := reportedSince(node, lease, started); got != c.want {
				t.Errorf("reportedSince() = %t, want %t", got, c.want)
			}
		})
	}
}
