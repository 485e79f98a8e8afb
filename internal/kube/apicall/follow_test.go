package apicall

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"
)

func TestFollowReportsEachChangeUntilTheWatchFails(t *testing.T) {
	pod := func(name string) *corev1.Pod {
		return &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Namespace: "n", Name: name}}
	}
	client, events := fake.NewClientset(pod("a")), watch.NewRaceFreeFake()
	client.PrependWatchReactor("pods", ktesting.DefaultWatchReactor(events, nil))
	events.Add(pod("b"))
	events.Delete(pod("a"))
	events.Error(&metav1.Status{Reason: metav1.StatusReasonExpired})

	var seen []string
	done, err := follow(client.CoreV1().Pods("n"), metav1.ListOptions{}, func(pods map[string]*corev1.Pod) (bool, error) {
		seen = append(seen, strings.Join(slices.Sorted(maps.Keys(pods)), " "))
		return false, nil
	})(t.Context())
	if done || err != nil || !events.IsStopped() {
		t.Errorf("done: %v, error: %v, watch stopped: %v", done, err, events.IsStopped())
	}
	if diff := cmp.Diff([]string{"n/a", "n/a n/b", "n/b"}, seen); diff != "" {
		t.Error(diff)
	}
}
