// Package nodes_test adds, removes and upgrades the nodes of running clusters while a client
// writes to the API.
package nodes_test

import (
	"context"
	"encoding/json"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestNodes(t *testing.T) { harness.RunSuite(t, "kluster: scaling") }

func init() { harness.GatherOnFailure() }

const (
	// gap is the longest allowed time without an acknowledged write while control planes are added
	// or removed.
	gap = 5 * time.Second
	// reach is the timeout for a change to take effect on all nodes.
	reach = 2 * time.Minute
)

// Spec timeouts. createLimit includes the time to build a node image.
var (
	createLimit = NodeTimeout(harness.CreateTimeout + 30*time.Minute)
	limit       = NodeTimeout(10 * time.Minute)
)

// made is a cluster under test.
type made struct {
	*harness.Cluster
	engine  *harness.Engine
	busybox string
}

// create creates a cluster that is deleted when the Ordered container ends.
func create(ctx SpecContext, args ...string) *made {
	GinkgoHelper()
	k, name := harness.SuiteKluster(), harness.Name("nodes")
	DeferCleanup(k.Delete, name)
	m := &made{Cluster: k.Create(ctx, name, args...), engine: harness.SpecEngine(ctx)}
	m.busybox = m.Image(ctx, "busybox")
	return m
}

// severalRuntimes returns a node image with two container runtimes. It uses
// KLUSTER_TEST_NODES_IMAGE if set, and otherwise builds the image.
func severalRuntimes(ctx context.Context) string {
	GinkgoHelper()
	if ref := os.Getenv("KLUSTER_TEST_NODES_IMAGE"); ref != "" {
		return ref
	}
	var image struct{ Ref string }
	harness.New().Must(ctx, "build", "node-image", "--runtime", "containerd,cri-o", "-o", "json").Decode(&image)
	return image.Ref
}

// node runs "kluster node", fails the spec on error, and returns the printed node names.
func (m *made) node(ctx context.Context, args ...string) []string {
	GinkgoHelper()
	r := m.Must(ctx, append([]string{"node", args[0], "--cluster", m.Name}, args[1:]...)...)
	AddReportEntry("kluster node "+strings.Join(args, " "), r.Took.Round(100*time.Millisecond).String())
	return r.Lines()
}

// usable checks that pods on the given nodes can reach cluster DNS over the pod network.
func (m *made) usable(ctx context.Context, nodes ...string) {
	GinkgoHelper()
	ns := m.Namespace(ctx)
	for _, n := range nodes {
		pod := "on-" + strings.TrimPrefix(n, m.Name+"-")
		m.RunPod(ctx, ns, harness.Pod(pod, n, harness.Idle(m.ImageOn(ctx, n, "busybox"))))
		Eventually(ctx, func(ctx context.Context) harness.Result {
			return m.PodExec(ctx, ns, pod, "nslookup", "kubernetes.default.svc.cluster.local")
		}).WithTimeout(reach).Should(HaveField("Code", 0), "DNS from a pod of %s", n)
	}
}

// voters waits until every control plane sees the given number of healthy, voting etcd members.
func (m *made) voters(ctx context.Context, want int) {
	GinkgoHelper()
	for _, n := range m.controlPlanes(ctx) {
		Eventually(ctx, func(ctx context.Context) (int, error) { return m.EtcdVoters(ctx, n) }).
			WithTimeout(reach).Should(Equal(want), "voters seen from %s", n)
	}
}

func (m *made) controlPlanes(ctx context.Context) []string {
	GinkgoHelper()
	var names []string
	for _, n := range m.Nodes(ctx) {
		if _, ok := n.Labels["node-role.kubernetes.io/control-plane"]; ok {
			names = append(names, n.Name)
		}
	}
	return names
}

// runtimes returns the container runtime of each node, keyed by node name.
func (m *made) runtimes(ctx context.Context) map[string]string {
	GinkgoHelper()
	all := map[string]string{}
	for _, n := range m.Nodes(ctx) {
		all[n.Name], _, _ = strings.Cut(n.Status.NodeInfo.ContainerRuntimeVersion, ":")
	}
	return all
}

// told checks that every node and the load balancer are configured with exactly the current control
// planes.
func (m *made) told(ctx context.Context, e *harness.Engine) {
	GinkgoHelper()
	var want []string
	planes := m.controlPlanes(ctx)
	for _, n := range m.Nodes(ctx) {
		if slices.Contains(planes, n.Name) {
			want = append(want, net.JoinHostPort(harness.InternalIP(n), "6443"))
		}
	}
	for _, n := range m.Nodes(ctx) {
		var told nodespec.Node
		Expect(json.Unmarshal([]byte(m.MustExec(ctx, n.Name, "cat", nodespec.NodeFile)), &told)).To(Succeed())
		Expect(told.APIServers).To(ConsistOf(want), "API servers configured on %s", n.Name)
	}
	r, err := e.Exec(ctx, m.Name+"-lb", "sh", "-c", `sed -n 's/^  server [^ ]* //p' /etc/haproxy/haproxy.cfg`)
	Expect(err).NotTo(HaveOccurred())
	Expect(strings.Fields(r.Stdout)).To(ConsistOf(want), "load balancer backends")
}

// things is the cluster state that a rollback must restore.
type things struct{ Containers, Volumes, Nodes, Members []string }

func (m *made) things(ctx context.Context, e *harness.Engine, via string) things {
	GinkgoHelper()
	var now things
	containers, err := e.Containers(ctx, m.Name)
	Expect(err).NotTo(HaveOccurred())
	for _, c := range containers {
		now.Containers = append(now.Containers, c.Name)
	}
	now.Volumes, err = e.Volumes(ctx, m.Name)
	Expect(err).NotTo(HaveOccurred())
	for _, n := range m.Nodes(ctx) {
		now.Nodes = append(now.Nodes, n.Name)
	}
	members, err := m.EtcdMembers(ctx, via)
	Expect(err).NotTo(HaveOccurred())
	for _, member := range members {
		now.Members = append(now.Members, member.Name)
	}
	for _, list := range [][]string{now.Containers, now.Volumes, now.Nodes, now.Members} {
		slices.Sort(list)
	}
	return now
}

// tokens returns the cluster's bootstrap tokens.
func (m *made) tokens(ctx context.Context) []string {
	GinkgoHelper()
	list, err := m.Client.CoreV1().Secrets(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{
		FieldSelector: "type=" + string(corev1.SecretTypeBootstrapToken),
	})
	Expect(err).NotTo(HaveOccurred())
	var names []string
	for _, s := range list.Items {
		names = append(names, s.Name)
	}
	return names
}
