package ready_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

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

				checkError(t, f.await(f.conditions()...), tt.wantErr)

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
		{name: "its pods are on a stopped node", objects: []runtime.Object{service, systemPod("kube-dns", "coredns", third, true), proxy}, isSilent: true},
		{name: "no kube-proxy", objects: []runtime.Object{service, dns}, isSilent: true},
		{name: "no Service", objects: []runtime.Object{dns, proxy}, isSilent: true},
		{name: "a NetworkPolicy", objects: []runtime.Object{service, dns, proxy, policy}, isSilent: true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFixture(t, tt.objects...)
				f.isCutOff = tt.isSilent
				checkError(t, f.await(f.conditions()...), tt.wantErr)
			})
		})
	}
}

func TestKubelets(t *testing.T) {
	const config, unreachable = "/var/lib/kubelet/config.yaml", "cannot reach the kubelet of " + first
	unavailable := apierrors.NewServiceUnavailable("error trying to reach service")
	tests := []struct {
		name     string
		files    map[string]string
		proxyErr error
		isCutOff bool
		wantErr  string
	}{
		{name: "an answer that is not an object", proxyErr: errors.New("json parse error")},
		{name: "no route", proxyErr: unavailable, isCutOff: true, wantErr: unreachable},
		{name: "no answer", proxyErr: context.DeadlineExceeded, wantErr: unreachable},
		{name: "a certificate that awaits approval", proxyErr: unavailable},
		{name: "no server", files: map[string]string{config: "enableServer: false"}, proxyErr: unavailable, isCutOff: true},
		{
			name: "a drop-in with the loopback address", proxyErr: unavailable, isCutOff: true,
			files: map[string]string{config: "address: 0.0.0.0", nodespec.KubeletDropIns + "/20-patches.conf": "address: 127.0.0.1"},
		},
		{
			name: "a flag with the loopback address", proxyErr: unavailable, isCutOff: true,
			files: map[string]string{"/var/lib/kubelet/kubeadm-flags.env": `KUBELET_KUBEADM_ARGS="--address=::1 --v=2"`},
		},
	}
	for _, tt := range tests {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			f.write(tt.files)
			f.proxyErr = tt.proxyErr
			f.isCutOff = tt.isCutOff
			checkError(t, f.await(f.conditions()...), tt.wantErr)
		})
	}
}

func TestOnlyANewKubeletCountsAsHavingReported(t *testing.T) {
	for _, tt := range []struct {
		name               string
		heartbeat, renewed time.Duration // after the start
		wantErr            string
	}{
		{name: "a status from before the start", heartbeat: -time.Second, renewed: time.Second, wantErr: "has not reported"},
		{name: "a kill in the second of the start", renewed: -50 * time.Millisecond, wantErr: "has not reported"},
		{name: "a boot within one second", renewed: 700 * time.Millisecond},
		{name: "a status before the first renewal", heartbeat: time.Second, renewed: -time.Minute},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			started := time.Now().Add(100 * time.Millisecond)
			f := newFixture(t, &coordinationv1.Lease{
				ObjectMeta: metav1.ObjectMeta{Namespace: corev1.NamespaceNodeLease, Name: first},
				Spec:       coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: started.Add(tt.renewed)}},
			})
			f.setCondition(corev1.ConditionTrue, started.Add(tt.heartbeat))

			checkError(t, f.await(ready.Node(f.Cluster, f.Machines[0], ready.Expectation{Started: started})), tt.wantErr)
		})
	}
}

func (f *fixture) setCondition(state corev1.ConditionStatus, heartbeat time.Time) {
	f.t.Helper()
	node := &corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: first}}
	node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: state, LastHeartbeatTime: metav1.NewTime(heartbeat)}}
	_, err := f.Client.CoreV1().Nodes().Update(f.t.Context(), node, metav1.UpdateOptions{})
	f.must(err)
}

func TestANodeWithoutAPodNetwork(t *testing.T) {
	const none = `{"cni": "none"}`
	for _, tt := range []struct {
		name    string
		files   map[string]string
		state   corev1.ConditionStatus
		wantErr string
	}{
		{name: "none was installed", files: map[string]string{nodespec.NodeFile: none}, state: corev1.ConditionFalse},
		{name: "its kubelet is silent", files: map[string]string{nodespec.NodeFile: none}, state: corev1.ConditionUnknown, wantErr: "not Ready"},
		{name: "kluster's own", state: corev1.ConditionFalse, wantErr: "not Ready"},
		{
			name: "the user's own", files: map[string]string{nodespec.NodeFile: none, "/etc/cni/net.d/05-own.conflist": "{}"},
			state: corev1.ConditionFalse, wantErr: "not Ready",
		},
	} {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			f := newFixture(t)
			f.write(tt.files)
			f.setCondition(tt.state, time.Now())
			checkError(t, f.await(f.conditions()...), tt.wantErr)
		})
	}
}

func TestWhatWasBrokenBeforeIsNotWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		f.logsDeniedUntil = time.Now().Add(time.Hour)
		before := ready.Survey(t.Context(), ready.Conditions(f.Cluster, f.RunningNodes()[:1], time.Time{})...)
		f.setCondition(corev1.ConditionFalse, time.Now())
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
		defer cancel()
		time.AfterFunc(5*time.Minute, func() { f.setCondition(corev1.ConditionTrue, time.Now()) })

		caused, remaining := ready.WaitExcept(ctx, status.Discard, before, f.conditions()...)

		if len(caused) > 0 || ctx.Err() != nil {
			t.Errorf("got the problems %v and %v, want a wait that ends with the node's return", caused, ctx.Err())
		}
		if len(remaining) != 2 || !remaining.Has(ready.KindLogs, second) {
			t.Errorf("got %v as broken before, want the logs of both nodes", remaining)
		}
	})
}

func TestDiagnose(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t, systemPod("web", "web", first, false), systemPod("db", "db", first, true))
		want := "node " + third + " is stopped; pod kube-system/web is not ready (Running)"
		if got := ready.Diagnose(t.Context(), f.Cluster).String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}

		f.must(errors.Join(f.fake.Fake.StopNode(t.Context(), second, 0), f.Refresh(t.Context())))
		checkError(t, ready.Diagnose(t.Context(), f.Cluster).Err(errors.New("")), "lost its quorum: 1 of 3 control planes run")
	})
}
