package diagnose

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestCausesNameTheirRuntime(t *testing.T) {
	crashLoop := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CrashLoopBackOff"}}
	tests := map[string]struct {
		happen func(*run)
		want   []string
	}{
		"a pod has its node's runtime": {
			func(r *run) {
				pod := r.pod("spec/p", 1)
				pod.Spec.NodeName = "n"
				pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "c", State: crashLoop}}
			},
			[]string{"cri-o"},
		},
		"a deleted pod has its container's runtime": {
			func(r *run) {
				pod := r.pendingPod("spec/p", 1, 20)
				pod.Spec.NodeName = "n"
				pod.Status.ContainerStatuses = []corev1.ContainerStatus{{Name: "c", State: crashLoop, ContainerID: "docker://1"}}
			},
			[]string{"docker"},
		},
		"a deleted pod without a container has none": {
			func(r *run) { r.pendingPod("spec/p", 10, 70).Spec.NodeName = "n" },
			[]string{""},
		},
		"the same exit on two runtimes is two causes": {
			func(r *run) {
				r.exit("system/operator-1", 0, 10, 1).Exit.ID = "docker://1"
				r.exit("system/operator-1", 1, 90, 1).Exit.ID = "cri-o://2"
			},
			[]string{"docker", "cri-o"},
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			node := corev1.Node{}
			node.Name = "n"
			node.Status.NodeInfo.ContainerRuntimeVersion = "cri-o://1.36.1"
			node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
			r := newRun()
			r.Nodes = []corev1.Node{node}
			test.happen(r)

			var got []string
			for _, c := range Causes(r.Facts, nil) {
				got = append(got, c.Runtime)
			}
			if !slices.Equal(got, test.want) {
				t.Errorf("got causes with the runtimes %q, want %q", got, test.want)
			}
		})
	}
}
