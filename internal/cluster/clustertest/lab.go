package clustertest

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/kubernetes/fake"
	ktesting "k8s.io/client-go/testing"
	"k8s.io/client-go/tools/clientcmd"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// AtCall runs a callback once, just before the Nth provider call from now (1 is the next call).
func (l *Lab) AtCall(call int, then func() error) {
	var mu sync.Mutex
	l.Fake.Fail = func(string, string) error {
		mu.Lock()
		call--
		now := call == 0
		mu.Unlock()
		if now {
			return then()
		}
		return nil
	}
}

// Lab is a fake provider on which cluster creation succeeds. All its clusters share one kubeconfig
// file.
type Lab struct {
	provider.Provider
	Fake   *providertest.Provider // the same provider, with its test controls
	Config string                 // kubeconfig path
	Cache  string
}

// ForeignContainer is the name of a container that does not belong to kluster and must not be touched.
const ForeignContainer = "somebodys"

// NewLab returns a Lab with no clusters and one unrelated container, ForeignContainer.
func NewLab(t *testing.T) *Lab {
	t.Helper()
	engine := Engine(t)
	l := &Lab{Provider: engine, Fake: engine, Config: filepath.Join(t.TempDir(), "config"), Cache: t.TempDir()}
	l.Fake.Handle = func(_ context.Context, n provider.Node, cmd provider.Command) int {
		if slices.Equal(cmd.Args, []string{"kluster-node", "await", "bootstrap"}) {
			conf, err := kubeconfig.Render(kubeconfig.Entry{Name: "admin", Server: "https://" + n.Name})
			if err != nil || l.Fake.WriteFile(n.ID, cluster.AdminConf, conf) != nil {
				return 1
			}
		}
		return 0
	}
	if _, err := l.CreateNode(t.Context(), provider.NodeSpec{Name: ForeignContainer, Image: Image}); err != nil {
		t.Fatal(err)
	}
	return l
}

// Env returns a new environment for provider p, to simulate a separate kluster process.
func (l *Lab) Env(t *testing.T, p provider.Provider) *cluster.Env {
	t.Helper()
	env := cluster.New(p, cluster.Options{Reporter: status.Discard, CacheDir: l.Cache})
	env.Readyz = func(context.Context, *http.Client, string) error { return nil }
	api := Applying(t, "")
	env.Clients = func(conf []byte) (kubernetes.Interface, dynamic.Interface, error) {
		entry, err := kubeconfig.Parse(conf)
		if err != nil {
			return nil, nil, err
		}
		return l.API(entry.Name), api, nil
	}
	return env
}

// API returns a fake client for a cluster whose nodes are always Ready and whose pods succeed
// immediately.
func (l *Lab) API(kubeContext string) kubernetes.Interface {
	var nodes []runtime.Object
	all, _ := l.Nodes(context.Background(), nil) // empty if the provider fails
	for _, n := range all {
		if name := n.Labels[nodespec.LabelCluster]; kubeContext == naming.Kluster.Context(name) || kubeContext == naming.Kind.Context(name) {
			nodes = append(nodes, &corev1.Node{
				ObjectMeta: metav1.ObjectMeta{Name: n.Name},
				Status: corev1.NodeStatus{Conditions: []corev1.NodeCondition{{
					Type: corev1.NodeReady, Status: corev1.ConditionTrue, LastHeartbeatTime: metav1.NewTime(time.Now().Add(time.Hour)),
				}}},
			})
		}
	}
	client := fake.NewSimpleClientset(nodes...)
	client.PrependReactor("create", "pods", func(a ktesting.Action) (bool, runtime.Object, error) {
		a.(ktesting.CreateAction).GetObject().(*corev1.Pod).Status.Phase = corev1.PodSucceeded
		return false, nil, nil
	})
	// Reject watch requests, because a fake watch ignores context cancellation.
	client.PrependWatchReactor("nodes", func(ktesting.Action) (bool, watch.Interface, error) {
		return true, nil, errors.New("watch is not supported")
	})
	return client
}

// Machines returns the machine names of a two-node cluster.
func Machines(name string) []string {
	return []string{name + "-control-plane-1", naming.Kluster.LoadBalancer(name), name + "-worker-1"}
}

// CheckComplete checks that a cluster is fully created and running. It also checks that the
// machines and the kubeconfig entry have the same creation ID.
func (l *Lab) CheckComplete(t *testing.T, name string) {
	t.Helper()
	nodes, err := l.Nodes(t.Context(), provider.Selector{nodespec.LabelCluster: name})
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, n := range nodes {
		names = append(names, n.Name)
		if n.State != provider.StateRunning || n.Labels[nodespec.LabelCreation] != nodes[0].Labels[nodespec.LabelCreation] {
			t.Errorf("%s is %s, with creation ID %s", n.Name, n.State, n.Labels[nodespec.LabelCreation])
		}
	}
	if !slices.Equal(names, Machines(name)) {
		t.Fatalf("unexpected machines: %v", names)
	}
	nets, err := l.Networks(t.Context(), provider.Selector{nodespec.LabelCluster: name})
	if err != nil || len(nets) != 1 {
		t.Errorf("got networks %v, %v; want one network", nets, err)
	}
	conf, err := os.ReadFile(l.Config)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := kubeconfig.CreationIn(conf, naming.Kluster.Context(name)), nodes[0].Labels[nodespec.LabelCreation]; got != want {
		t.Errorf("kubeconfig entry has creation ID %q, want %q", got, want)
	}
	l.checkTidy(t)
}

// CheckGone checks that nothing of a cluster is left.
func (l *Lab) CheckGone(t *testing.T, name string) {
	t.Helper()
	if left := Leftovers(t, l, name); len(left) > 0 {
		t.Errorf("left behind: %v", left)
	}
	if got := l.Entries(t); slices.Contains(got, naming.Kluster.Context(name)) {
		t.Errorf("the cluster's context is still in the kubeconfig: %v", got)
	}
	l.checkTidy(t)
}

// checkTidy checks that the kubeconfig's directory has no other files and that the unrelated
// container still exists.
func (l *Lab) checkTidy(t *testing.T) {
	t.Helper()
	files, err := os.ReadDir(filepath.Dir(l.Config))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range files {
		if f.Name() != filepath.Base(l.Config) {
			t.Errorf("%s was left behind", f.Name())
		}
	}
	nodes, err := l.Nodes(t.Context(), nil)
	if err != nil || !slices.ContainsFunc(nodes, func(n provider.Node) bool { return n.Name == ForeignContainer }) {
		t.Errorf("the unrelated container was removed: %v, %v", nodes, err)
	}
}

// Entries returns the context names in the kubeconfig, or nil if the file does not exist. It checks
// that each context has a cluster and a user of the same name.
func (l *Lab) Entries(t *testing.T) []string {
	t.Helper()
	c, err := clientcmd.LoadFromFile(l.Config)
	if os.IsNotExist(err) {
		return nil
	}
	if err != nil {
		t.Fatal(err)
	}
	names := slices.Sorted(maps.Keys(c.Contexts))
	if !slices.Equal(names, slices.Sorted(maps.Keys(c.Clusters))) || !slices.Equal(names, slices.Sorted(maps.Keys(c.AuthInfos))) {
		t.Errorf("incomplete kubeconfig entry: contexts %v, %d clusters, %d users", names, len(c.Clusters), len(c.AuthInfos))
	}
	return names
}
