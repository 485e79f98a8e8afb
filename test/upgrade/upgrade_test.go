// Package upgrade_test upgrades all nodes of a cluster to the next Kubernetes minor version, while
// one client writes to the API and another sends requests to a Service.
package upgrade_test

import (
	"context"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/mod/semver"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestUpgrade(t *testing.T) { harness.RunSuite(t, "kluster: an upgrade of Kubernetes") }

func init() { harness.GatherOnFailure() }

// gap is the longest allowed time without an acknowledged write or a response from the Service. It
// applies when several nodes serve the API or the Service.
const gap = 5 * time.Second

// limit is the timeout for creating or upgrading a cluster, including building the node image.
const limit = NodeTimeout(90 * time.Minute)

var _ = Describe("A cluster that is upgraded to the next minor version", harness.Timed, Ordered, func() {
	var c *harness.Cluster
	var ns, from, to string
	var nodes []corev1.Node
	var writes *harness.Counter
	var answers *harness.Pulse
	BeforeAll(func(ctx SpecContext) {
		if c = harness.Given(); c == nil {
			k, name := harness.SuiteKluster(), harness.Name("upgrade")
			DeferCleanup(k.Delete, name)
			c = k.Create(ctx, name, "--control-planes", "3", "--workers", "1", "--kubernetes-version", "v1.36")
		}
		nodes, ns = c.Nodes(ctx), c.Namespace(ctx)
		from = nodes[0].Status.NodeInfo.KubeletVersion
		to = next(ctx, c, from)
		url := serve(ctx, c, ns)
		answers = harness.Follow(ctx, func(ctx context.Context) error {
			_, err := harness.Get(ctx, url)
			return err
		})
		writes = harness.StartCounter(ctx, c)
	}, limit)

	It("has the new version on every node", func(ctx SpecContext) {
		r := c.Must(ctx, "upgrade", "--cluster", c.Name, "--to", to, "--timeout", "15m")
		AddReportEntry(fmt.Sprintf("%d nodes from %s to %s", len(nodes), from, to), r.Took.Round(time.Second).String())
		Expect(c.Nodes(ctx)).To(And(HaveLen(len(nodes)), HaveEach(HaveField("Status.NodeInfo.KubeletVersion", to))))
		Expect(c.NotReady(ctx)).To(BeEmpty())
	}, limit)

	It("has kept every acknowledged write", func(ctx SpecContext) {
		w := writes.Verify(ctx, "while nodes were upgraded")
		if controlPlanes(nodes) > 2 {
			harness.WithinLimit("longest time without a write", w.Gap, gap)
		}
	})

	It("has answered requests to a Service", func() {
		AddReportEntry("requests to a Service", answers.String())
		if len(nodes) > 1 {
			harness.WithinLimit("longest time without a response", answers.Gap(), gap)
		}
	})

	It("still runs its Deployments", func(ctx SpecContext) {
		c.AwaitDeployment(ctx, ns, "web")
		c.AwaitDeployment(ctx, metav1.NamespaceSystem, "coredns")
	})

	It("is up to date according to kubeadm", func(ctx SpecContext) {
		i := slices.IndexFunc(nodes, isControlPlane)
		plan := c.MustExec(ctx, nodes[i].Name, "kubeadm", "upgrade", "plan", to, "--ignore-preflight-errors=all")
		Expect(plan).NotTo(ContainSubstring(from))
	})
})

// next returns the newest known patch release of the minor version that follows the given version.
func next(ctx context.Context, c *harness.Cluster, from string) string {
	GinkgoHelper()
	var known struct{ KubernetesVersions []string }
	c.Must(ctx, "version", "-o", "json").Decode(&known)
	var major, minor int
	_, err := fmt.Sscanf(from, "v%d.%d", &major, &minor)
	Expect(err).NotTo(HaveOccurred())
	wanted := slices.DeleteFunc(known.KubernetesVersions, func(v string) bool {
		return semver.MajorMinor(v) != fmt.Sprintf("v%d.%d", major, minor+1)
	})
	Expect(wanted).NotTo(BeEmpty(), "%s has no newer version: pass an older --kubernetes-version", from)
	return slices.MaxFunc(wanted, semver.Compare)
}

// serve creates a Deployment and a NodePort Service, and returns the Service's URL on one node.
func serve(ctx context.Context, c *harness.Cluster, ns string) string {
	GinkgoHelper()
	web := harness.Deployment("web", 3, harness.Web(c.Image(ctx, "agnhost")))
	// Let the pods run on fewer nodes, and keep them off cordoned nodes.
	web.Spec.Template.Spec.TopologySpreadConstraints[0].WhenUnsatisfiable = corev1.ScheduleAnyway
	web.Spec.Template.Spec.Tolerations = []corev1.Toleration{{Key: controlPlaneLabel, Operator: corev1.TolerationOpExists}}
	c.Deploy(ctx, ns, web)
	one := intstr.FromInt32(1)
	_, err := c.Client.PolicyV1().PodDisruptionBudgets(ns).Create(ctx, &policyv1.PodDisruptionBudget{
		ObjectMeta: metav1.ObjectMeta{Name: "web"},
		Spec:       policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &one, Selector: web.Spec.Selector},
	}, metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
	service, err := c.Client.CoreV1().Services(ns).Create(ctx, harness.Service("web", "web", corev1.ServiceTypeNodePort), metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
	nodes := c.Nodes(ctx)
	url := "http://" + net.JoinHostPort(harness.InternalIP(nodes[len(nodes)-1]), fmt.Sprint(service.Spec.Ports[0].NodePort)) + "/hostname"
	harness.Answers(ctx, url, HavePrefix("web-"))
	return url
}

const controlPlaneLabel = "node-role.kubernetes.io/control-plane"

func isControlPlane(n corev1.Node) bool {
	_, is := n.Labels[controlPlaneLabel]
	return is
}

func controlPlanes(nodes []corev1.Node) int {
	return len(slices.DeleteFunc(slices.Clone(nodes), func(n corev1.Node) bool { return !isControlPlane(n) }))
}
