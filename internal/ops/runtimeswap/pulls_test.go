package runtimeswap

import (
	"maps"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kluster-project/kluster/internal/ops/workload"
)

func TestFindPulls(t *testing.T) {
	secret := []corev1.LocalObjectReference{{Name: "login"}}
	client := fake.NewClientset(
		&corev1.ServiceAccount{ObjectMeta: metav1.ObjectMeta{Namespace: "x", Name: "member"}, ImagePullSecrets: secret},
		&corev1.Secret{
			ObjectMeta: metav1.ObjectMeta{Namespace: "x", Name: "login"}, Type: corev1.SecretTypeDockerConfigJson,
			Data: map[string][]byte{corev1.DockerConfigJsonKey: []byte("{}")},
		},
	)
	tests := []struct {
		name string
		spec corev1.PodSpec
		use  corev1.Container
		want []string
	}{
		{name: "a pulled image", use: corev1.Container{Image: "r.test/app:1"}, want: []string{"r.test/app:1"}},
		{name: "a loaded image", use: corev1.Container{Image: "r.test/loaded:1"}},
		{name: "the policy Never", use: corev1.Container{Image: "r.test/app:1", ImagePullPolicy: corev1.PullNever}},
		{
			name: "the policy Always", use: corev1.Container{Image: "r.test/loaded:1", ImagePullPolicy: corev1.PullAlways},
			want: []string{"r.test/loaded:1"},
		},
		{
			name: "the pod's secrets", spec: corev1.PodSpec{ImagePullSecrets: []corev1.LocalObjectReference{{Name: "gone"}, secret[0]}},
			use: corev1.Container{Image: "r.test/app:1"}, want: []string{"r.test/app:1 x/login"},
		},
		{
			name: "the ServiceAccount's secret", spec: corev1.PodSpec{ServiceAccountName: "member"},
			use: corev1.Container{Image: "r.test/app:1"}, want: []string{"r.test/app:1 x/login"},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			tt.spec.Containers = []corev1.Container{tt.use}
			v := &survey{loaded: sets.New("r.test/loaded:1"), subjects: []subject{{ref: workload.Ref{Namespace: "x"}, pod: &corev1.Pod{Spec: tt.spec}}}}

			pulls, err := v.findPulls(t.Context(), client)

			if got := slices.Sorted(maps.Keys(pulls)); err != nil || !slices.Equal(got, tt.want) {
				t.Errorf("got %q, %v; want %q", got, err, tt.want)
			}
		})
	}
}
