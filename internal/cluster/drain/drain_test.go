package drain_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func firstNode(t *testing.T, c *clustertest.Cluster) *drain.Drain {
	t.Helper()
	opened := clustertest.Connect(t, c.Env)
	return &drain.Drain{Cluster: opened, Node: opened.Nodes()[0]}
}

func TestDrainWaitsForATerminatingNamespace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x", DeletionTimestamp: new(metav1.Now())}}
		c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes, namespace, clustertest.Pod("web", "c-1", ""))
		c.Client.PrependReactor("create", "pods", func(ktesting.Action) (bool, runtime.Object, error) {
			err := apierrors.NewForbidden(corev1.Resource("pods"), "web", errors.New("it is being terminated"))
			err.ErrStatus.Details.Causes = []metav1.StatusCause{{Type: corev1.NamespaceTerminatingCause}}
			return true, nil, err
		})
		time.AfterFunc(time.Minute, func() { _ = c.Client.Tracker().Delete(apicall.Pods, "x", "web") })
		n := firstNode(t, c)

		if err := errors.Join(n.RefuseDrain(t.Context()), n.Evict(t.Context(), status.Discard)); err != nil {
			t.Fatal(err)
		}
		if left, err := drain.PodsOn(t.Context(), c.Client, "c-1"); err != nil || len(left) > 0 {
			t.Errorf("got %d pods, %v; want none", len(left), err)
		}
	})
}

func TestBudgetOfABrokenWorkload(t *testing.T) {
	tests := []struct {
		name  string
		nodes map[string]nodespec.Role
		want  error
	}{
		{"ends the drain", clustertest.ThreeControlPlanes, drain.ErrReplicasDown},
		{"does not block the only node", map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane}, nil},
	}
	for _, tt := range tests {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			c := clustertest.NewCluster(t, tt.nodes, clustertest.Pod("web", "c-1", "ReplicaSet"))
			c.Budgets["web"] = true
			n := firstNode(t, c)
			n.IsBroken = func(context.Context, []corev1.Pod) bool { return true }
			if err := n.AwaitBudgets(ctx, status.Discard); !errors.Is(err, tt.want) {
				t.Errorf("AwaitBudgets: got %v, want %v", err, tt.want)
			}
			if err := n.Evict(ctx, status.Discard); !errors.Is(err, tt.want) {
				t.Errorf("Drain: got %v, want %v", err, tt.want)
			}
		})
	}
}

func TestStopContainers(t *testing.T) {
	lease := func(name, holder string) *coordinationv1.Lease {
		named := metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name}
		return &coordinationv1.Lease{ObjectMeta: named, Spec: coordinationv1.LeaseSpec{HolderIdentity: &holder, AcquireTime: &metav1.MicroTime{}}}
	}
	c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes, lease("kube-scheduler", "c-1_a"), lease("kube-controller-manager", "c-10_b"))
	for _, name := range ready.Elected {
		manifest := fmt.Appendf(nil, "{metadata: {labels: {component: %s}}, spec: {containers: [{}]}}", name)
		if err := c.Fake.WriteFile("c-1", nodespec.ManifestsDir+"/"+name+".yaml", manifest); err != nil {
			t.Fatal(err)
		}
	}
	var running []string
	for _, pod := range []string{"etcd-c-1", "kube-apiserver-c-1", "agent", "kube-scheduler-c-1", "kube-controller-manager-c-1"} {
		running = append(running, fmt.Sprintf(`{"id": %q, "annotations": {"io.kubernetes.pod.terminationGracePeriod": "45"},
			"labels": {"io.kubernetes.pod.name": %[1]q, "io.kubernetes.pod.namespace": "kube-system"}}`, pod))
	}
	record := c.Fake.Handle
	c.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if !slices.Contains(cmd.Args, "--output") {
			return record(ctx, n, cmd)
		}
		fmt.Fprintf(cmd.Stdout, `{"containers": [%s]}`, strings.Join(running, ","))
		return 0
	}

	if err := firstNode(t, c).StopContainers(t.Context(), cri.All()[0]); err != nil {
		t.Fatal(err)
	}

	var got []string
	for _, line := range c.Seen() {
		if _, stopped, ok := strings.Cut(line, "stop --timeout "); ok {
			got = append(got, stopped)
		}
	}
	slices.Sort(got[:3])
	want := []string{"45 agent", "45 kube-controller-manager-c-1", "45 kube-scheduler-c-1", "1 kube-apiserver-c-1", "45 etcd-c-1"}
	if !slices.Equal(got, want) {
		t.Errorf("got the grace periods and containers %q, want %q", got, want)
	}
	for name, want := range map[string]string{"kube-scheduler": "", "kube-controller-manager": "c-10_b"} {
		got, err := c.Client.CoordinationV1().Leases(metav1.NamespaceSystem).Get(t.Context(), name, metav1.GetOptions{})
		if err != nil || *got.Spec.HolderIdentity != want {
			t.Errorf("got the Lease %v, %v; want the holder %q", got, err, want)
		}
	}
}

func TestADrainEndsWhenTheKubeletDies(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		stuck := clustertest.Pod("web", "c-1", "ReplicaSet")
		stuck.DeletionTimestamp = new(metav1.Now())
		c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes, stuck)
		silent := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "c-1"}}
		silent.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionUnknown}}
		time.AfterFunc(50*time.Second, func() { _, _ = c.Client.CoreV1().Nodes().Update(t.Context(), silent, metav1.UpdateOptions{}) })
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
		defer cancel()

		err := firstNode(t, c).Evict(ctx, status.Discard)

		if want := "the kubelet is not responding"; ctx.Err() != nil || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("got %v and %v, want %q before the timeout", err, ctx.Err(), want)
		}
	})
}

func TestADrainWaitsUntilTheSchedulerAvoidsAStoppedNode(t *testing.T) {
	tests := []struct {
		name, podOn string
		taintAfter  time.Duration
		want        time.Duration
	}{
		{name: "until the taint", podOn: "c-1", taintAfter: 50 * time.Second, want: 50 * time.Second},
		{name: "not without pods to evict", podOn: "c-3", taintAfter: time.Hour},
		{name: "not forever", podOn: "c-1", taintAfter: time.Hour, want: 90 * time.Second},
	}
	for _, tt := range tests {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes, clustertest.Pod("web", tt.podOn, "ReplicaSet"))
			if err := c.Fake.StopNode(t.Context(), "c-2", 0); err != nil {
				t.Fatal(err)
			}
			tainted := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "c-2"}}
			tainted.Spec.Taints = []corev1.Taint{{Key: corev1.TaintNodeUnreachable}}
			controller := time.AfterFunc(tt.taintAfter, func() { _, _ = c.Client.CoreV1().Nodes().Update(t.Context(), tainted, metav1.UpdateOptions{}) })
			defer controller.Stop()
			began := time.Now()

			err := firstNode(t, c).AwaitDownNodes(t.Context(), status.Discard)

			if got := time.Since(began).Truncate(10 * time.Second); err != nil || got != tt.want {
				t.Errorf("got %v after %v, want no error after %v", err, got, tt.want)
			}
		})
	}
}
