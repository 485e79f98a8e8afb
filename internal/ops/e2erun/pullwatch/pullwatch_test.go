package pullwatch

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	typedcorev1 "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
)

const (
	listed  = "registry.test/nonroot:1"
	failed  = "ErrImagePull"
	backOff = "ImagePullBackOff"
	running = ""
)

// newWatcher returns a Watcher for an API server on which only the namespace "earlier" already has its pod.
func newWatcher(t *testing.T) *Watcher {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			t.Errorf("got the request %s %s, want only reads", r.Method, r.URL)
		}
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(corev1.PodList{Items: []corev1.Pod{*podIn("earlier", listed, running)}})
	}))
	t.Cleanup(server.Close)
	return New(typedcorev1.NewForConfigOrDie(&rest.Config{Host: server.URL}), func(image string) bool { return image == listed })
}

func podIn(namespace, image, reason string) *corev1.Pod {
	status := corev1.ContainerStatus{Name: "c", ImageID: "registry.test/nonroot@sha256:1"}
	if reason != running {
		status.ImageID = ""
		status.State.Waiting = &corev1.ContainerStateWaiting{Reason: reason, Message: "no such host"}
	}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: "p", UID: types.UID(namespace)},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{Name: "c", Image: image}}},
		Status:     corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{status}},
	}
}

func TestWatcher(t *testing.T) {
	threeAttempts := []string{failed, backOff, failed, backOff, failed}
	tests := []struct {
		name, namespace, image string
		states                 []string
		wantDigest             string
	}{
		{name: "three failed pulls", namespace: "spec", image: listed, states: threeAttempts},
		{name: "a pull that recovers", namespace: "spec", image: listed, states: []string{failed, backOff, running}, wantDigest: "sha256:1"},
		{name: "not a test image", namespace: "spec", image: "webserver:1", states: []string{running}},
		{name: "a pod of an earlier run", namespace: "earlier", image: listed, states: []string{running}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			w := newWatcher(t)
			if err := w.IgnoreExisting(t.Context()); err != nil {
				t.Fatal(err)
			}
			for _, state := range tt.states {
				w.Observe(podIn(tt.namespace, tt.image, state))
			}

			if got := w.Digests()[tt.image]; got != tt.wantDigest {
				t.Errorf("got the digest %q, want %q", got, tt.wantDigest)
			}
		})
	}
}
