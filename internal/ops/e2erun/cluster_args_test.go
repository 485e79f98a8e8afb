package e2erun

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"

	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
)

func TestClusterArgs(t *testing.T) {
	const nodes = `{"items": [
		{"metadata": {"name": "down"}, "spec": {"taints": [
			{"key": "node.kubernetes.io/unreachable", "effect": "NoExecute"},
			{"key": "example.com/gpu", "effect": "NoSchedule"}]}},
		{"metadata": {"name": "up"}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}}]}`
	const taints = "--non-blocking-taints=example.com/gpu,node-role.kubernetes.io/control-plane"
	for _, tc := range []struct {
		name, configz string
		want          []string
		fails         bool
	}{
		{
			name: "another domain", configz: `{"kubeletconfig": {"clusterDomain": "corp.test"}}`,
			want: []string{taints, "--num-nodes=1", "--dns-domain=corp.test"},
		},
		{name: "the kubelet does not tell", want: []string{taints, "--num-nodes=1"}, fails: true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			answers := map[string]string{"/api/v1/nodes": nodes, "/api/v1/nodes/up/proxy/configz": tc.configz}
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", "application/json")
				fmt.Fprint(w, answers[r.URL.Path])
			}))
			defer server.Close()
			got, err := clusterArgs(t.Context(), kubernetes.NewForConfigOrDie(&rest.Config{Host: server.URL}))
			if !slices.Equal(got, tc.want) || (err != nil) != tc.fails {
				t.Errorf("got %q, %v; want %q, an error: %t", got, err, tc.want, tc.fails)
			}
		})
	}
}
