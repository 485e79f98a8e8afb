package ready_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	dynamicfake "k8s.io/client-go/dynamic/fake"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

const (
	first  = "c-control-plane-1"
	second = "c-control-plane-2"
	third  = "c-control-plane-3"

	scheduler = "kube-scheduler"
	systemd   = "100 900 /lib/systemd/systemd\n"
)

// fixture is a fake cluster whose third node is stopped.
type fixture struct {
	*cluster.Cluster
	fake *clustertest.Cluster
	// processes is what ps prints on each node, and kubelet what systemd says of it.
	processes, kubelet string
	isDNSSilent        bool
	hasFault           bool
	proxyErr           error
	// logsDeniedUntil is when the kubelets' cached denial expires.
	logsDeniedUntil time.Time
}

func newFixture(t *testing.T, objects ...runtime.Object) *fixture {
	t.Helper()
	roles := map[string]nodespec.Role{first: nodespec.RoleControlPlane, second: nodespec.RoleControlPlane, third: nodespec.RoleControlPlane}
	f := &fixture{fake: clustertest.NewCluster(t, roles, objects...), processes: systemd, kubelet: "active"}
	f.fake.Fake.Handle = f.handle

	machines, err := cluster.Machines(t.Context(), f.fake.Env, "c")
	if err != nil {
		t.Fatal(err)
	}
	machines[slices.IndexFunc(machines, func(n cluster.Node) bool { return n.Name == third })].State = provider.StateStopped

	proxy := dynamicfake.NewSimpleDynamicClient(runtime.NewScheme())
	proxy.PrependReactor("get", "nodes", func(a ktesting.Action) (bool, runtime.Object, error) {
		if a.(ktesting.GetAction).GetName() == third {
			t.Error("asked the kubelet of a stopped node")
		}
		if a.GetSubresource() == "proxy/containerLogs" && time.Now().Before(f.logsDeniedUntil) {
			return true, nil, apierrors.NewForbidden(corev1.Resource("nodes"), "", errors.New("subresource=proxy"))
		}
		return f.proxyErr != nil, nil, f.proxyErr
	})
	f.Cluster = &cluster.Cluster{Env: f.fake.Env, Client: f.fake.Client, Dynamic: proxy, Machines: machines}
	return f
}

func (f *fixture) handle(_ context.Context, _ provider.Node, cmd provider.Command) int {
	switch {
	case slices.Equal(cmd.Args, ready.ListCandidates):
		fmt.Fprint(cmd.Stdout, f.processes)
	case slices.Equal(cmd.Args, ready.ListFaults):
		if f.hasFault {
			fmt.Fprintln(cmd.Stdout, "partition.json")
		}
	case cmd.Args[0] == "systemctl":
		fmt.Fprintln(cmd.Stdout, f.kubelet)
	case f.isDNSSilent:
		return 1
	default: // a query has the form of a reply
		if _, err := io.Copy(cmd.Stdout, cmd.Stdin); err != nil {
			return 1
		}
	}
	return 0
}

func inSystem(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name}
}

func systemPod(app, name, node string, isReady bool) *corev1.Pod {
	pod := clustertest.Pod(name, node, "ReplicaSet")
	pod.Namespace = metav1.NamespaceSystem
	pod.Labels = map[string]string{"k8s-app": app}
	if isReady {
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}
	return pod
}

func checkError(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" && err != nil {
		t.Errorf("got the error %q, want none", err)
	}
	if want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
		t.Errorf("got the error %v, want one with %q", err, want)
	}
}

func TestLeaders(t *testing.T) {
	const noLeader = "kube-scheduler has no leader"
	running := func(seconds int) string {
		return fmt.Sprintf("%s100 %d kube-scheduler --leader-elect=true\n", systemd, seconds)
	}
	tests := []struct {
		name, holder, processes string
		renewedAgo              time.Duration
		wantReleased            bool
		wantErr                 string
	}{
		{name: "the holder runs", holder: first, renewedAgo: time.Second, processes: running(60)},
		{name: "its node has booted since", holder: first, renewedAgo: 20 * time.Second, processes: running(5), wantReleased: true, wantErr: noLeader},
		{name: "its node is stopped", holder: third, renewedAgo: time.Second, processes: running(60), wantReleased: true, wantErr: noLeader},
		{name: "its node was removed", holder: "c-control-plane-9", processes: running(60), wantReleased: true, wantErr: noLeader},
		{name: "it runs outside the cluster", holder: "laptop", renewedAgo: time.Second, processes: running(60)},
		{name: "it ran outside the cluster", holder: "laptop", renewedAgo: time.Minute, processes: running(60), wantErr: noLeader},
		{name: "the user has removed every scheduler", holder: first, renewedAgo: time.Minute, processes: systemd, wantReleased: true},
		{name: "elections are off", holder: "laptop", renewedAgo: time.Minute, processes: systemd + "100 5 kube-scheduler --leader-elect=false\n"},
		{name: "only a nested cluster has one", holder: "laptop", renewedAgo: time.Minute, processes: systemd + "200 5 kube-scheduler\n"},
		{name: "its namespace cannot be read", holder: first, renewedAgo: time.Second, processes: systemd + "- 60 kube-scheduler\n"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, &coordinationv1.Lease{ObjectMeta: inSystem(scheduler), Spec: coordinationv1.LeaseSpec{
					HolderIdentity: new(tt.holder + "_uuid"), RenewTime: &metav1.MicroTime{Time: time.Now().Add(-tt.renewedAgo)},
				}})
				f.processes = tt.processes

				checkError(t, ready.Await(t.Context(), f.Cluster, status.Discard), tt.wantErr)

				lease, err := f.Client.CoordinationV1().Leases(metav1.NamespaceSystem).Get(t.Context(), scheduler, metav1.GetOptions{})
				if err != nil {
					t.Fatal(err)
				}
				if isReleased := *lease.Spec.HolderIdentity == ""; isReleased != tt.wantReleased {
					t.Errorf("got the holder %q, want released to be %v", *lease.Spec.HolderIdentity, tt.wantReleased)
				}
			})
		})
	}
}

func TestKubelets(t *testing.T) {
	unavailable := func(why string) error {
		return apierrors.NewServiceUnavailable("error trying to reach service: " + why)
	}
	tests := []struct {
		name, kubelet string
		hasFault      bool
		proxyErr      error
		wantErr       string
	}{
		{name: "an answer that is no object", proxyErr: errors.New("json parse error")},
		{name: "no route", proxyErr: unavailable("dial tcp: no route to host"), wantErr: "cannot reach the kubelet of " + first},
		{name: "no answer", proxyErr: context.DeadlineExceeded, wantErr: "cannot reach the kubelet of " + first},
		{name: "a certificate that awaits approval", proxyErr: unavailable("remote error: tls: internal error")},
		{name: "cut off by a fault", hasFault: true, proxyErr: context.DeadlineExceeded},
		{name: "stopped by the user", kubelet: "inactive", proxyErr: unavailable("dial tcp: connection refused")},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.kubelet = tt.kubelet
				f.hasFault = tt.hasFault
				f.proxyErr = tt.proxyErr
				checkError(t, ready.Await(t.Context(), f.Cluster, status.Discard), tt.wantErr)
			})
		})
	}
}

func TestLogAccess(t *testing.T) {
	tests := []struct {
		name      string
		deniedFor time.Duration
		wantErr   string
	}{
		{name: "a cached denial expires", deniedFor: 20 * time.Second},
		{name: "the user has removed the permission", deniedFor: time.Hour, wantErr: first + " refuses requests for logs"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t)
				f.logsDeniedUntil = time.Now().Add(tt.deniedFor)

				// An error of AwaitKubelets would fail a start, while one of Await is a warning.
				checkError(t, ready.AwaitKubelets(t.Context(), f.Cluster, status.Discard, []string{first, second}), "")
				checkError(t, ready.Await(t.Context(), f.Cluster, status.Discard), tt.wantErr)

				if tt.wantErr == "" && time.Now().Before(f.logsDeniedUntil) {
					t.Error("the wait ended while logs were still denied")
				}
			})
		})
	}
}

func TestDNS(t *testing.T) {
	service := &corev1.Service{ObjectMeta: inSystem("kube-dns"), Spec: corev1.ServiceSpec{ClusterIP: "10.96.0.10"}}
	dns := systemPod("kube-dns", "coredns", first, true)
	proxy := systemPod("kube-proxy", "proxy", second, true)
	policy := &networkingv1.NetworkPolicy{ObjectMeta: inSystem("deny")}
	tests := []struct {
		name     string
		objects  []runtime.Object
		isSilent bool
		wantErr  string
	}{
		{name: "it answers", objects: []runtime.Object{service, dns, proxy}},
		{name: "it is silent", objects: []runtime.Object{service, dns, proxy}, isSilent: true, wantErr: "DNS does not answer on " + second},
		{name: "scaled to zero", objects: []runtime.Object{service, proxy}, isSilent: true},
		{name: "no kube-proxy", objects: []runtime.Object{service, dns}, isSilent: true},
		{name: "no Service", objects: []runtime.Object{dns, proxy}, isSilent: true},
		{name: "a NetworkPolicy", objects: []runtime.Object{service, dns, proxy, policy}, isSilent: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, tt.objects...)
				f.isDNSSilent = tt.isSilent
				checkError(t, ready.Await(t.Context(), f.Cluster, status.Discard), tt.wantErr)
			})
		})
	}
}

func TestSpreadDNS(t *testing.T) {
	dns := func(name, node string, isReady bool) *corev1.Pod { return systemPod("kube-dns", name, node, isReady) }
	pinned := dns("b", first, true)
	pinned.Spec.NodeSelector = map[string]string{"dns": "here"}
	tests := []struct {
		name        string
		pods        []runtime.Object
		wantEvicted []string
	}{
		{name: "both on one node", pods: []runtime.Object{dns("a", first, true), dns("b", first, true)}, wantEvicted: []string{"b"}},
		{name: "the Ready one stays", pods: []runtime.Object{dns("a", first, false), dns("b", first, true)}, wantEvicted: []string{"a"}},
		{name: "spread", pods: []runtime.Object{dns("a", first, true), dns("b", second, true)}},
		{name: "one replica", pods: []runtime.Object{dns("a", first, true)}},
		{name: "none is Ready", pods: []runtime.Object{dns("a", first, false), dns("b", first, false)}},
		{name: "no other node matches", pods: []runtime.Object{dns("a", first, true), pinned}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, tt.pods...)
				f.fake.Client.PrependReactor("create", "pods", func(ktesting.Action) (bool, runtime.Object, error) {
					return false, nil, f.fake.Client.Tracker().Add(dns("replacement", second, true))
				})

				checkError(t, ready.SpreadDNS(t.Context(), f.Cluster, status.Discard), "")

				if !slices.Equal(f.fake.Evicted, tt.wantEvicted) {
					t.Errorf("got the evictions %q, want %q", f.fake.Evicted, tt.wantEvicted)
				}
			})
		})
	}
}
