package create

import (
	"context"
	"testing"
	"testing/synctest"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kluster-project/kluster/internal/cluster"
)

// dnsPod returns a cluster DNS pod with the given container status.
func dnsPod(name string, running, ready bool) *corev1.Pod {
	status := corev1.ContainerStatus{Ready: ready}
	if running {
		status.State.Running = &corev1.ContainerStateRunning{}
	}
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: metav1.NamespaceSystem, Labels: map[string]string{"k8s-app": "kube-dns"}},
		Status:     corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{status}},
	}
}

func TestDNSRunsWhenAllItsPodsDo(t *testing.T) {
	for name, tc := range map[string]struct {
		pods []runtime.Object
		want bool
	}{
		"no pods yet":   {nil, false},
		"one is made":   {[]runtime.Object{dnsPod("a", true, false), dnsPod("b", false, false)}, false},
		"no status yet": {[]runtime.Object{&corev1.Pod{ObjectMeta: dnsPod("a", true, false).ObjectMeta}}, false},
		"all run":       {[]runtime.Object{dnsPod("a", true, false), dnsPod("b", true, true)}, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				dnsRuns := make(chan struct{})
				probe := dnsProbe{api: &cluster.Cluster{Client: fake.NewSimpleClientset(tc.pods...)}, dnsRuns: func() { close(dnsRuns) }}
				ctx, cancel := context.WithCancel(t.Context())
				done := make(chan struct{})
				go func() { probe.awaitDNSPods(ctx); close(done) }()
				synctest.Wait()
				if got := isClosed(dnsRuns); got != tc.want {
					t.Errorf("runs: %v", got)
				}
				cancel()
				<-done
				if !isClosed(dnsRuns) {
					t.Error("whoever waits for it would wait on")
				}
			})
		})
	}
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
