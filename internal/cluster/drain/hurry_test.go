package drain_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func systemObject(name string) metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: metav1.NamespaceSystem, Name: name}
}

// listing returns the output of "crictl ps" for pods in kube-system. A pod's name is also its UID and its
// container's ID.
func listing(pods ...string) string {
	var entries []string
	for _, pod := range pods {
		entries = append(entries, fmt.Sprintf(`{"id": %q, "labels": {"io.kubernetes.pod.name": %[1]q,
			"io.kubernetes.pod.uid": %[1]q, "io.kubernetes.pod.namespace": "kube-system"}}`, pod))
	}
	return `{"containers": [` + strings.Join(entries, ",") + "]}"
}

// dnsNode simulates a node with CoreDNS and one other container.
type dnsNode struct {
	began time.Time
	// clientTime is how long the other container needs to stop, and proxyTime how long c-2 forwards to CoreDNS.
	clientTime, proxyTime time.Duration
	killed                chan struct{}
}

func (d *dnsNode) handle(ctx context.Context, n provider.Node, cmd provider.Command) int {
	switch line := strings.Join(cmd.Args, " "); {
	case strings.HasSuffix(line, "ps --output json"):
		fmt.Fprint(cmd.Stdout, listing("coredns-a", "client"))
	case strings.HasSuffix(line, " client"):
		wait.For(ctx, d.clientTime)
	case strings.HasSuffix(line, "--timeout 0 coredns-a"):
		close(d.killed)
	case strings.HasSuffix(line, " coredns-a"):
		select {
		case <-d.killed:
		case <-time.After(5 * time.Second):
		}
	case n.Name == "c-2" && time.Since(d.began) < d.proxyTime:
		fmt.Fprintln(cmd.Stdout, "-A KUBE-SVC-A -j KUBE-SEP-A\n-A KUBE-SEP-A -j DNAT --to-destination 10.244.0.2:53")
	}
	return 0
}

func TestCoreDNSEndsWhenNoQueryCanReachIt(t *testing.T) {
	one := map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane}
	three := clustertest.ThreeControlPlanes
	tests := []struct {
		name                  string
		nodes                 map[string]nodespec.Role
		mode                  string
		clientTime, proxyTime time.Duration
		want                  time.Duration
	}{
		{name: "a node catches up", nodes: three, proxyTime: time.Second, want: time.Second},
		{name: "a local client is slow", nodes: three, clientTime: 2 * time.Second, want: 2 * time.Second},
		{name: "a node keeps forwarding", nodes: three, proxyTime: time.Hour, want: 5 * time.Second},
		{name: "an unknown proxy", nodes: three, mode: "other", want: 5 * time.Second},
		{name: "the only node", nodes: one, mode: "other", clientTime: time.Second, want: time.Second},
	}
	for _, tt := range tests {
		clustertest.InBubble(t, tt.name, func(t *testing.T) {
			t.Helper()
			c := clustertest.NewCluster(t, tt.nodes,
				&corev1.Pod{ObjectMeta: systemObject("coredns-a"), Status: corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: "10.244.0.2"}}}},
				&appsv1.DaemonSet{ObjectMeta: systemObject("kube-proxy")},
				&corev1.ConfigMap{ObjectMeta: systemObject("kube-proxy"), Data: map[string]string{"config.conf": "mode: " + tt.mode}})
			node := &dnsNode{began: time.Now(), clientTime: tt.clientTime, proxyTime: tt.proxyTime, killed: make(chan struct{})}
			c.Fake.Handle = node.handle

			if err := firstNode(t, c).StopContainers(t.Context(), cri.All()[0]); err != nil {
				t.Fatal(err)
			}

			if got := time.Since(node.began); got != tt.want {
				t.Errorf("the containers stopped after %v, want %v", got, tt.want)
			}
		})
	}
}

func TestHurryStaticPods(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const server = "kube-apiserver-c-1"
		mirror := &corev1.Pod{ObjectMeta: systemObject(server)}
		mirror.Annotations = map[string]string{"kubernetes.io/config.hash": server}
		c := clustertest.NewCluster(t, clustertest.ThreeControlPlanes, mirror)
		var version, prompts atomic.Int32
		c.Client.PrependReactor("patch", "pods", func(ktesting.Action) (bool, runtime.Object, error) {
			prompts.Add(1)
			return false, nil, nil
		})
		record := c.Fake.Handle
		c.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			switch {
			case cmd.Args[0] == "find":
				fmt.Fprintf(cmd.Stdout, "a  %s/etcd.yaml\nb%d  %[1]s/kube-apiserver.yaml\n", nodespec.ManifestsDir, version.Load())
			case slices.Contains(cmd.Args, "--output"):
				fmt.Fprint(cmd.Stdout, listing("etcd-c-1", server))
			default:
				return record(ctx, n, cmd)
			}
			return 0
		}

		end := firstNode(t, c).HurryStaticPods(t.Context(), cri.All()[0])
		defer end()
		wait.For(t.Context(), time.Minute)
		if got := c.Seen(); len(got) > 0 || prompts.Load() > 0 {
			t.Fatalf("before any change, got the commands %q and %d prompts, want none", got, prompts.Load())
		}

		version.Add(1)
		wait.For(t.Context(), 3*time.Second)
		if got := c.Seen(); len(got) != 1 || !strings.HasSuffix(got[0], "stop --timeout 1 "+server) {
			t.Errorf("got the commands %q, want only a stop of %s within a second", got, server)
		}
		if prompts.Load() < 2 {
			t.Errorf("got %d prompts of the kubelet, want it prompted until the new pod runs", prompts.Load())
		}

		synctest.Wait()
		mirror.Annotations["kubernetes.io/config.hash"] = "new"
		if err := c.Client.Tracker().Update(apicall.Pods, mirror, mirror.Namespace); err != nil {
			t.Fatal(err)
		}
		prompts.Store(0)
		wait.For(t.Context(), time.Minute)
		if prompts.Load() > 0 {
			t.Errorf("got %d patches of the new mirror pod, want none", prompts.Load())
		}
	})
}
