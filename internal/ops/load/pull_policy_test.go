package load

import (
	"slices"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

func TestWorkloadsThatIgnoreALoadedImage(t *testing.T) {
	pod := func(name, owner, image string, policy corev1.PullPolicy) corev1.Pod {
		p := clustertest.Pod(name, "c-1", owner)
		p.Labels[appsv1.DefaultDeploymentUniqueLabelKey] = "5d4f"
		p.Spec.Containers = []corev1.Container{{Image: image, ImagePullPolicy: policy}}
		return *p
	}
	pods := []corev1.Pod{
		pod("hello-5d4f", "ReplicaSet", "app", corev1.PullAlways),
		pod("bare", "", "docker.io/library/app:v1", corev1.PullAlways),
		pod("db", "StatefulSet", "app:v1", corev1.PullIfNotPresent),
		pod("other", "DaemonSet", "other", corev1.PullAlways),
	}

	want := []string{"Deployment x/hello", "Pod x/bare"}
	if got := alwaysPulling(pods, []string{"docker.io/library/app:v1"}); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
