package fault

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes/fake"

	"github.com/kluster-project/kluster/internal/base/failure"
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
	api := []netip.Addr{netip.MustParseAddr("192.0.2.1")}

	for _, test := range []struct {
		params      map[string]string
		want, fails string
	}{
		{params: map[string]string{"pods": "ns/op-1", "from": "apiserver"}, want: "n1 {[10.0.0.1] [] [192.0.2.1]}"},
		{params: map[string]string{"pods": "ns/op-1"}, want: "n1 {[10.0.0.1] [10.0.0.3 10.0.0.2] [192.0.2.1]}"},
		{params: map[string]string{"pods": "ns/op-1", "from-pods": "ns/app=op"}, want: "n1 {[10.0.0.1] [10.0.0.2] []}"},
		{params: map[string]string{"pods": "ns/app=op", "from-pods": "ns/db"}, want: "n1 {[10.0.0.1] [10.0.0.3] []}, n2 {[10.0.0.2] [10.0.0.3] []}"},
		{params: map[string]string{"pods": "ns/db", "from-pods": "ns/op-1", "from": "apiserver"}, want: "n1 {[10.0.0.3] [10.0.0.1] [192.0.2.1]}"},
		{params: map[string]string{"pods": "ns/agent"}, fails: "no running pod with its own IP address matches ns/agent"},
		{params: map[string]string{"pods": "ns/db", "from-pods": "other"}, fails: "matches other"},
		{params: map[string]string{"pods": "ns/db", "from-pods": "ns/db"}, fails: "at least one peer"},
	} {
		traffic, err := trafficOf(t.Context(), client, api, test.params)
		if test.fails != "" {
			if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), test.fails) {
				t.Errorf("%v: error = %v, want a usage error with %q", test.params, err, test.fails)
			}
			continue
		}
		var got []string
		for _, node := range traffic.nodes() {
			got = append(got, fmt.Sprint(node, " ", *traffic[node]))
		}
		if strings.Join(got, ", ") != test.want || err != nil {
			t.Errorf("%v: got %q, %v; want %q", test.params, got, err, test.want)
		}
	}
}
