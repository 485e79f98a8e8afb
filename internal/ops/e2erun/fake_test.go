package e2erun

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// specs is a package with one spec that passes and one that fails.
const specs = "./testdata/specs"

// fakeClusters is a fake Clusters. All its clusters use one fake API server that reports one node.
type fakeClusters struct {
	Clusters
	api     string
	ca      []byte           // PEM
	refuse  map[string]error // errors that Create returns, keyed by cluster name
	created []string
	deleted []string
}

func (*fakeClusters) Replaced(context.Context, string) ([]component.Replaced, error) { return nil, nil }

func (f *fakeClusters) Create(_ context.Context, opt create.Options) (*cluster.Summary, error) {
	f.created = append(f.created, opt.Config.Name)
	return &cluster.Summary{Name: opt.Config.Name}, f.refuse[opt.Config.Name]
}

func (f *fakeClusters) Delete(_ context.Context, name, _ string) (bool, error) {
	f.deleted = append(f.deleted, name)
	return true, nil
}

func (f *fakeClusters) Kubeconfig(_ context.Context, name string, _ bool) ([]byte, error) {
	return fmt.Appendf(nil, `apiVersion: v1
kind: Config
clusters: [{name: c, cluster: {server: %q, certificate-authority-data: %q}}]
contexts: [{name: c, context: {cluster: c}}]
current-context: c
`, f.api, base64.StdEncoding.EncodeToString(f.ca)), nil
}

func (*fakeClusters) AddNodes(context.Context, *logdump.Options) error { return nil }

func (f *fakeClusters) Exec(context.Context, string, string, provider.Command) error {
	return errors.New("no binaries in this node")
}

// apiSecret is the value of the one Secret in api.
const apiSecret = "planted-value-1234"

// api is the minimal API server that a package suite needs.
func api(w http.ResponseWriter, r *http.Request) {
	switch {
	case r.URL.Path == "/readyz":
	case r.URL.Path == "/version":
		_ = json.NewEncoder(w).Encode(map[string]string{"gitVersion": "v1.36.3"})
	case r.URL.Query().Get("watch") != "" && (r.URL.Path == "/api/v1/nodes" || r.URL.Path == "/api/v1/secrets"):
		<-r.Context().Done()
	case r.URL.Path == "/api/v1/secrets":
		w.Header().Set("Content-Type", "application/json")
		_ = json.NewEncoder(w).Encode(corev1.SecretList{
			TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "SecretList"}, ListMeta: metav1.ListMeta{ResourceVersion: "1"},
			Items: []corev1.Secret{{Data: map[string][]byte{"key": []byte(apiSecret)}}},
		})
	case r.URL.Path == "/api/v1/nodes":
		w.Header().Set("Content-Type", "application/json")
		node := corev1.Node{ObjectMeta: metav1.ObjectMeta{Name: "c-worker-1"}}
		node.Status.NodeInfo.ContainerRuntimeVersion = "containerd://2.4.2"
		node.Status.Conditions = []corev1.NodeCondition{{Type: corev1.NodeReady, Status: corev1.ConditionTrue}}
		_ = json.NewEncoder(w).Encode(corev1.NodeList{TypeMeta: metav1.TypeMeta{APIVersion: "v1", Kind: "NodeList"}, Items: []corev1.Node{node}})
	default:
		http.NotFound(w, r)
	}
}

func newRunner(t *testing.T) (*Runner, *fakeClusters) {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(api))
	t.Cleanup(server.Close)
	clusters := &fakeClusters{api: server.URL}
	return &Runner{Clusters: clusters, Reporter: status.Discard, CacheDir: t.TempDir()}, clusters
}

func toCreate(names ...string) Target {
	var target Target
	for _, name := range names {
		worker := clusterconfig.Node{Role: nodespec.RoleWorker, Runtime: "containerd"}
		target.Create = append(target.Create, &clusterconfig.Cluster{
			Name: name, KubernetesVersion: "v1.36.3", Runtime: "containerd", Nodes: []clusterconfig.Node{worker, worker},
		})
	}
	return target
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

// await waits for a file and reports whether it appeared.
func await(ctx context.Context, path string) bool {
	for !exists(path) {
		if !wait.For(ctx, 10*time.Millisecond) {
			return false
		}
	}
	return true
}
