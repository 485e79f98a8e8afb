package e2erun

import (
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"
)

func TestReserveProxyCPU(t *testing.T) {
	proxy := &appsv1.DaemonSet{ObjectMeta: metav1.ObjectMeta{Namespace: "kube-system", Name: "kube-proxy"}}
	proxy.Spec.Template.Spec.Containers = []corev1.Container{{Name: "kube-proxy", Image: "i"}}
	client := fake.NewClientset(proxy)
	if err := reserveProxyCPU(t.Context(), client); err != nil {
		t.Fatal(err)
	}
	got, err := client.AppsV1().DaemonSets("kube-system").Get(t.Context(), "kube-proxy", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	c := got.Spec.Template.Spec.Containers
	if len(c) != 1 || c[0].Image != "i" || c[0].Resources.Requests.Cpu().MilliValue() != 100 {
		t.Errorf("containers %+v", c)
	}
}

func TestReserveProxyCPUWithoutProxy(t *testing.T) {
	if err := reserveProxyCPU(t.Context(), fake.NewClientset()); err != nil {
		t.Error(err)
	}
}
