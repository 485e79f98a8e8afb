package ready_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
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
)

// fixture is a fake cluster whose third node is stopped.
type fixture struct {
	*cluster.Cluster
	t    *testing.T
	fake *clustertest.Cluster
	// isCutOff fails the nodes' DNS queries and connections.
	isCutOff bool
	proxyErr error
	// logsDeniedUntil is when the kubelets' cached denial expires.
	logsDeniedUntil time.Time
}

func newFixture(t *testing.T, objects ...runtime.Object) *fixture {
	t.Helper()
	roles := map[string]nodespec.Role{first: nodespec.RoleControlPlane, second: nodespec.RoleControlPlane, third: nodespec.RoleControlPlane}
	f := &fixture{t: t, fake: clustertest.NewCluster(t, roles, objects...)}
	f.fake.Fake.Handle = f.handle
	f.must(f.fake.Fake.StopNode(t.Context(), third, 0))

	proxy := dynamicfake.NewSimpleDynamicClient(runtime.NewScheme())
	proxy.PrependReactor("get", "nodes", func(a ktesting.Action) (bool, runtime.Object, error) {
		if a.GetSubresource() == "proxy/containerLogs" && time.Now().Before(f.logsDeniedUntil) {
			return true, nil, apierrors.NewForbidden(corev1.Resource("nodes"), "", errors.New("subresource=proxy"))
		}
		return f.proxyErr != nil, nil, f.proxyErr
	})
	f.Cluster = clustertest.Connect(t, f.fake.Env)
	f.Dynamic = proxy
	return f
}

func (f *fixture) handle(_ context.Context, _ provider.Node, cmd provider.Command) int {
	if f.isCutOff {
		return 1
	}
	if cmd.Stdin != nil { // a query has the form of a reply
		if _, err := io.Copy(cmd.Stdout, cmd.Stdin); err != nil {
			return 1
		}
	}
	return 0
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// write puts files into the running nodes.
func (f *fixture) write(files map[string]string) {
	f.t.Helper()
	for path, text := range files {
		f.must(errors.Join(f.fake.Fake.WriteFile(first, path, []byte(text)), f.fake.Fake.WriteFile(second, path, []byte(text))))
	}
}

func (f *fixture) conditions() []ready.Condition {
	return ready.Conditions(f.Cluster, f.RunningNodes(), time.Time{})
}

// await waits for a minute, and checks that the wait changes nothing.
func (f *fixture) await(conditions ...ready.Condition) error {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), time.Minute)
	defer cancel()
	f.fake.Client.ClearActions()

	err := ready.Await(ctx, status.Discard, conditions...)

	for _, action := range f.fake.Client.Actions() {
		if action.GetVerb() != "get" && action.GetVerb() != "list" {
			f.t.Errorf("the wait has sent %v", action)
		}
	}
	return err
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
