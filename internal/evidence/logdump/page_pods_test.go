package logdump

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/collect"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
)

func TestPagePods(t *testing.T) {
	pod := func(namespace, name string, container corev1.ContainerStatus) corev1.Pod {
		return corev1.Pod{
			ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}, Spec: corev1.PodSpec{NodeName: "a"},
			Status: corev1.PodStatus{Phase: corev1.PodRunning, ContainerStatuses: []corev1.ContainerStatus{container}},
		}
	}
	crashing := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	pods := []corev1.Pod{
		pod("kube-system", "dns", corev1.ContainerStatus{Ready: true}),
		pod("system", "operator", corev1.ContainerStatus{State: crashing, RestartCount: 1}),
		pod("system", "starting", corev1.ContainerStatus{}),
	}
	pods[2].DeletionTimestamp = &metav1.Time{}
	const first, second, orphan = "nodes/a/pods/system_operator_1/manager/0.log", "nodes/a/pods/system_operator_1/manager/1.log", "nodes/b/pods/default_gone_2/c/0.log"
	files := []collect.File{{Name: first}, {Name: second}, {Name: orphan}, {Name: "nodes/a/kubelet.log"}, {Name: "summary.txt"}}

	want := []*pagePod{
		{Namespace: "default", Name: "gone", Node: "b", Logs: []pageLink{{"c/0", orphan}}},
		{Namespace: "system", Name: "operator", Node: "a", Status: "CrashLoopBackOff", Restarts: 1, Logs: []pageLink{{"manager/0", first}, {"manager/1", second}}},
		{Namespace: "system", Name: "starting", Node: "a", Status: "Deleted, was Running, not Ready"},
		{Namespace: "kube-system", Name: "dns", Node: "a", Status: "Running"},
	}
	if diff := cmp.Diff(want, pagePods(pods, diagnose.UsersPods(nil), files)); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
