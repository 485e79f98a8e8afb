package fault

import (
	"fmt"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/provider"
)

func podAt(name, app, node, ip string) *corev1.Pod {
	return &corev1.Pod{
		ObjectMeta: metav1.ObjectMeta{Namespace: "ns", Name: name, Labels: map[string]string{"app": app}},
		Spec:       corev1.PodSpec{NodeName: node},
		Status:     corev1.PodStatus{PodIPs: []corev1.PodIP{{IP: ip}}},
	}
}

func TestTrafficOfPods(t *testing.T) {
	onHost, finished := podAt("agent", "agent", "n1", "192.0.2.1"), podAt("job", "op", "n1", "10.0.0.9")
	onHost.Spec.HostNetwork = true
	finished.Status.Phase = corev1.PodSucceeded
	client := fake.NewClientset(podAt("op-1", "op", "n1", "10.0.0.1"), podAt("op-2", "op", "n2", "10.0.0.2"), podAt("db", "db", "n1", "10.0.0.3"), onHost, finished)

	for _, test := range []struct {
		params      map[string]string
		want, fails string
	}{
		{params: map[string]string{"pods": "ns/op-1", "from": "apiserver"}, want: "n1 {[10.0.0.1] [] true}"},
		{params: map[string]string{"pods": "ns/op-1"}, want: "n1 {[10.0.0.1] [10.0.0.3 10.0.0.2] true}"},
		{params: map[string]string{"pods": "ns/op-1", "from-pods": "ns/app=op"}, want: "n1 {[10.0.0.1] [10.0.0.2] false}"},
		{params: map[string]string{"pods": "ns/app=op", "from-pods": "ns/db"}, want: "n1 {[10.0.0.1] [10.0.0.3] false}, n2 {[10.0.0.2] [10.0.0.3] false}"},
		{params: map[string]string{"pods": "ns/db", "from-pods": "ns/op-1", "from": "apiserver"}, want: "n1 {[10.0.0.3] [10.0.0.1] true}"},
		{params: map[string]string{"pods": "ns/agent"}, fails: "no running pod with its own IP address matches ns/agent"},
		{params: map[string]string{"pods": "ns/db", "from-pods": "other"}, fails: "matches other"},
		{params: map[string]string{"pods": "ns/db", "from-pods": "ns/db"}, fails: "at least one peer"},
	} {
		sides, err := sidesOf(t.Context(), client, test.params)
		if test.fails != "" {
			if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), test.fails) {
				t.Errorf("%v: error = %v, want a usage error with %q", test.params, err, test.fails)
			}
			continue
		}
		var got []string
		for _, node := range sides.targetNodes() {
			got = append(got, fmt.Sprintf("%s {%v %v %v}", node, sides.byNode[node].Targets.Addrs, sides.all.Peers.Addrs, faultspec.HasPeerAPI(test.params)))
		}
		if strings.Join(got, ", ") != test.want || err != nil {
			t.Errorf("%v: got %q, %v; want %q", test.params, got, err, test.want)
		}
	}
}

func TestDescribeNamesWhatAFaultMisses(t *testing.T) {
	onHost, starting := podAt("agent", "op", "n1", "192.0.2.1"), podAt("op-2", "op", "n1", "")
	onHost.Spec.HostNetwork = true
	local := faultspec.SidesOf([]*corev1.Pod{onHost, starting, podAt("db", "db", "n1", "10.0.0.3")}, map[string]string{"pods": "ns/app=op"})
	machines := []cluster.Node{{Node: provider.Node{Name: "n1"}}, {Node: provider.Node{Name: "n2"}}}

	a := describe([]faultspec.Order{{Node: "n1", Pods: &faultspec.PodTraffic{Local: &local}}}, machines)
	const want = "[n1] [ns/op-2] [ns/db] [pod ns/agent (host network) pods on n2 (not running for the whole fault)]"
	if got := fmt.Sprint(a.Nodes, a.TargetPods, a.PeerPods, a.Unaffected); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	a = describe([]faultspec.Order{{Node: "n1", Pods: &faultspec.PodTraffic{}}}, machines)
	if !strings.Contains(fmt.Sprint(a.Unaffected), "too old") {
		t.Errorf("an older node: got %v", a.Unaffected)
	}
}

func TestFreeTags(t *testing.T) {
	for _, test := range []struct {
		kind    faultspec.Kind
		params  map[string]string
		used    uint8
		want    faultspec.Tags
		refused bool
	}{
		{kind: faultspec.Partition, used: 0b101, want: faultspec.Tags{Peers: 2, Targets: 8}},
		{kind: faultspec.Partition, used: 0b11111, refused: true},
		{kind: faultspec.Loss, params: map[string]string{"direction": "out"}, used: 0b11111, want: faultspec.Tags{Targets: 32}},
		{kind: faultspec.Partition, params: map[string]string{"from": "apiserver"}, used: faultspec.AllTags},
		{kind: faultspec.Latency, params: map[string]string{"from": "apiserver"}, want: faultspec.Tags{Peers: 1}},
	} {
		got, err := freeTags(faultspec.Active{Kind: test.kind, Params: test.params}, test.used)
		if (err != nil) != test.refused || err == nil && got != test.want {
			t.Errorf("%+v: got %+v, %v", test, got, err)
		}
	}
}
