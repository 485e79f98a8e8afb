package addon

import (
	"context"
	"errors"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kluster-project/kluster/internal/base/status"
)

func TestWaitCountsSchedulableSimulatedNodes(t *testing.T) {
	node := func(name, kind string, ready corev1.ConditionStatus, taints ...corev1.Taint) *corev1.Node {
		return &corev1.Node{
			ObjectMeta: metav1.ObjectMeta{Name: name, Labels: map[string]string{"type": kind}},
			Spec:       corev1.NodeSpec{Taints: taints},
			Status:     corev1.NodeStatus{Conditions: []corev1.NodeCondition{{Type: corev1.NodeReady, Status: ready, Reason: "Kubelet", Message: "says so"}}},
		}
	}
	client := fake.NewClientset(node("real", "", corev1.ConditionTrue), node("ready", "kwok", corev1.ConditionTrue),
		node("new", "kwok", corev1.ConditionFalse), node("tainted", "kwok", corev1.ConditionTrue, corev1.Taint{Key: corev1.TaintNodeNotReady}))
	ended, cancel := context.WithCancel(t.Context())
	cancel() // one look
	if err := waitSimulated(ended, client, 1, status.Discard); err != nil {
		t.Error(err)
	}
	if err := waitSimulated(ended, client, 3, status.Discard); !errors.Is(err, context.Canceled) || !strings.Contains(err.Error(), "1 of 3") {
		t.Errorf("err = %v", err)
	}
}
