package harness

import (
	"errors"
	"testing"

	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"
)

// TestRunPodRetries checks that RunPod retries after a failed request.
func TestRunPodRetries(t *testing.T) {
	gomega.RegisterTestingT(t)
	api, asked := fake.NewClientset(), 0
	api.PrependReactor("get", "pods", func(a ktesting.Action) (bool, runtime.Object, error) {
		if asked++; asked == 1 {
			return true, &corev1.Pod{}, errors.New("no answer")
		}
		if name := a.(ktesting.GetAction).GetName(); name != "a" {
			t.Fatalf("asked for pod %q", name)
		}
		ready := Pod("a", "", Idle("busybox"))
		ready.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
		return true, ready, nil
	})
	c := &Cluster{Client: api}
	if got := c.RunPod(t.Context(), "x", Pod("a", "", Idle("busybox"))); got.Name != "a" {
		t.Errorf("got %+v", got)
	}
}
