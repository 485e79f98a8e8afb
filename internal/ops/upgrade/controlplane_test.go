package upgrade

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func kubeletPod(source, tier string, ready corev1.ConditionStatus) corev1.Pod {
	return corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{
			Labels:      map[string]string{"tier": tier},
			Annotations: map[string]string{"kubernetes.io/config.source": source},
		},
		Status: corev1.PodStatus{Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}},
	}
}

// kubeletPods returns a kubelet's next pod list. Once a.restarting is used up, the control plane is
// Ready. The user's pods never are.
func (a *aging) kubeletPods(node string) corev1.PodList {
	if lists := a.restarting[node]; len(lists) > 0 {
		a.restarting[node] = lists[1:]
		a.serving = append(a.serving, node+" restarts")
		return corev1.PodList{Items: lists[0]}
	}
	return corev1.PodList{Items: []corev1.Pod{
		kubeletPod("file", "control-plane", corev1.ConditionTrue),
		kubeletPod("file", "web", corev1.ConditionFalse),
		kubeletPod("api", "control-plane", corev1.ConditionFalse),
	}}
}

func TestUpgradeWaitsForRestartedStaticPods(t *testing.T) {
	a := newAging(t)
	up, down := kubeletPod("file", "control-plane", corev1.ConditionTrue), kubeletPod("file", "control-plane", corev1.ConditionFalse)
	a.restarting = map[string][][]corev1.Pod{"c-2": {nil, {up, down}, {down, up}}}
	if _, err := a.upgrade(t, to); err != nil {
		t.Fatal(err)
	}
	const all, waiting = "c-1 c-2 c-3", "c-2 restarts"
	want := []string{"c-2 c-3 (cut)", all, "c-1 c-3 (cut)", waiting, waiting, waiting, all, "c-1 c-2 (cut)", all}
	if !slices.Equal(a.serving, want) {
		t.Errorf("load balancer history = %q, want %q", a.serving, want)
	}
}
