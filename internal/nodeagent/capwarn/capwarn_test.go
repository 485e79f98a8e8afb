package capwarn

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"
)

func pod(name string, add ...corev1.Capability) *corev1.Pod {
	security := &corev1.SecurityContext{Capabilities: &corev1.Capabilities{Add: add}}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, UID: types.UID(name)},
		Spec:       corev1.PodSpec{Containers: []corev1.Container{{}}, InitContainers: []corev1.Container{{SecurityContext: security}}},
	}
}

func TestDropped(t *testing.T) {
	sandboxed := pod("p", "SYS_TIME")
	sandboxed.Spec.RuntimeClassName = new("gvisor")
	for name, tt := range map[string]struct {
		pod  *corev1.Pod
		want string
	}{
		"none":           {pod("p"), ""},
		"available":      {pod("p", "NET_ADMIN"), ""},
		"missing":        {pod("p", "NET_ADMIN", "SYS_TIME"), "SYS_TIME"},
		"other spelling": {pod("p", "cap_sys_time"), "SYS_TIME"},
		"all":            {pod("p", "ALL"), "SYS_BOOT SYS_TIME"},
		"own kernel":     {sandboxed, ""},
	} {
		if got := strings.Join(Warner{Missing: []string{"SYS_BOOT", "SYS_TIME"}}.dropped(&tt.pod.Spec), " "); got != tt.want {
			t.Errorf("%s: %q, want %q", name, got, tt.want)
		}
	}
}

// listOnly is an API server that cannot stream lists.
type listOnly struct{ *cache.ListWatch }

func (listOnly) IsWatchListSemanticsUnSupported() bool { return true }

func TestOneEventForEachPodDespiteErrors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		changes, posted, failures := watch.NewFake(), make(chan string, 10), 1
		w := Warner{
			Missing: []string{"SYS_TIME"}, Log: slog.New(slog.DiscardHandler),
			Pods: listOnly{&cache.ListWatch{
				ListWithContextFunc: func(context.Context, metav1.ListOptions) (runtime.Object, error) {
					return &corev1.PodList{Items: []corev1.Pod{*pod("plain"), *pod("first", "SYS_TIME")}}, nil
				},
				WatchFuncWithContext: func(context.Context, metav1.ListOptions) (watch.Interface, error) { return changes, nil },
			}},
			Post: func(_ context.Context, e *corev1.Event) error {
				if failures--; failures >= 0 {
					return errors.New("unavailable")
				}
				posted <- e.Type + " " + e.InvolvedObject.Name
				return nil
			},
		}
		go w.Run(t.Context())
		if got := <-posted; got != "Warning first" {
			t.Errorf("got %q", got)
		}
		changes.Add(pod("second", "SYS_TIME"))
		if got := <-posted; got != "Warning second" {
			t.Errorf("got %q", got)
		}
		changes.Modify(pod("first", "SYS_TIME"))
		select {
		case got := <-posted:
			t.Errorf("repeated: %q", got)
		case <-time.After(time.Hour):
		}
	})
}
