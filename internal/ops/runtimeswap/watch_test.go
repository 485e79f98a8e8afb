package runtimeswap

import (
	"context"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// readySince returns a pod that a drain leaves on its node.
func readySince(started time.Time) *corev1.Pod {
	pod := clustertest.Pod("web", "c-1", "")
	pod.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "x"}
	pod.UID = "web"
	pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	running := &corev1.ContainerStateRunning{StartedAt: metav1.NewTime(started)}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: corev1.ContainerState{Running: running}}}
	return pod
}

// swapUnderAPod swaps a node whose kubelet reports the given start of its pod afterwards.
func swapUnderAPod(t *testing.T, watch time.Duration, reportedStart func() time.Time) *workload.Verdict {
	t.Helper()
	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}}
	nodes := map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane}
	s := newSwapping(t, nodes, namespace, readySince(time.Now().Add(-time.Hour)))
	others := s.Fake.Handle
	s.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if strings.Join(cmd.Args, " ") == "systemctl start kubelet" {
			if err := s.Client.Tracker().Update(apicall.Pods, readySince(reportedStart()), "x"); err != nil {
				t.Error(err)
			}
		}
		return others(ctx, n, cmd)
	}

	_, o, err := Run(t.Context(), s.Env, Options{Cluster: "c", Runtime: "cri-o", Timeout: time.Minute, Watch: watch})
	if err != nil {
		t.Fatal(err)
	}
	return o.Verdict
}

func TestASwapWatchesForTheGivenTime(t *testing.T) {
	clustertest.InBubble(t, "five minutes", func(t *testing.T) {
		t.Helper()
		const watch = 5 * time.Minute
		began := time.Now()

		verdict := swapUnderAPod(t, watch, time.Now)

		if got := verdict.All[0].Status; got != workload.StatusWorking {
			t.Errorf("got the status %q, want %q", got, workload.StatusWorking)
		}
		if took := time.Since(began); took < watch {
			t.Errorf("got a verdict after %v, want at least %v", took, watch)
		}
	})
}

func TestAStatusFromBeforeTheSwapIsNoPass(t *testing.T) {
	clustertest.InBubble(t, "an hour old", func(t *testing.T) {
		t.Helper()
		started := time.Now().Add(-time.Hour)

		verdict := swapUnderAPod(t, 0, func() time.Time { return started })

		if got := verdict.All[0].Status; got == workload.StatusWorking {
			t.Errorf("got the status %q, want another for a pod that has not started again", got)
		}
	})
}
