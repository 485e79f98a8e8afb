package hostcluster_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var three = []string{"control-plane-1", "control-plane-2", "control-plane-3"}

// awaitBack waits until the nodes have restarted after the given time, and they and their API
// servers are Ready.
func (b *bed) awaitBack(ctx context.Context, c *harness.Cluster, since time.Time, nodes ...string) {
	GinkgoHelper()
	for _, node := range nodes {
		var started time.Time
		Eventually(ctx, func(g Gomega) {
			pod, err := b.Client.CoreV1().Pods(namespaceOf(c)).Get(ctx, node+"-0", metav1.GetOptions{})
			g.Expect(err).NotTo(HaveOccurred())
			g.Expect(harness.PodReady(pod)).To(BeTrue())
			g.Expect(pod.Status.ContainerStatuses[0].State.Running).NotTo(BeNil())
			started = pod.Status.ContainerStatuses[0].State.Running.StartedAt.Time
			g.Expect(started).To(BeTemporally(">", since))
		}).WithTimeout(patience).Should(Succeed())
		c.AwaitNode(ctx, c.Name+"-"+node, started, patience)
	}
	AddReportEntry("recovery time", time.Since(since).Round(time.Second).String())
}

func (b *bed) lossSpecs() {
	var c *harness.Cluster
	BeforeAll(func(ctx SpecContext) { c = b.nest(ctx, harness.Name("pods"), "--nodes", "3") }, limit)

	It("passes the smoke suite", limit, func(ctx SpecContext) { passesSmoke(ctx, c) })

	// If the remaining nodes keep quorum, an entry calls serves() while its node is down, to check
	// that writes still succeed.
	DescribeTable("loses no acknowledged write when", func(ctx SpecContext, lose func(ctx context.Context, serves func())) {
		writes := harness.StartCounter(ctx, c)
		serves := func() { writes.AwaitMore(ctx, 20, patience) }
		serves()
		lose(ctx, serves)
		serves()
		writes.Verify(ctx, "meanwhile")
	},
		Entry("a node's pod is deleted", limit, func(ctx context.Context, serves func()) {
			before, began := b.podOf(ctx, c, three[0]), time.Now()
			kubectl(ctx, b.Cluster, "delete", "pod", "-n", before.Namespace, before.Name)
			serves()
			b.awaitBack(ctx, c, began, three[0])
			Expect(b.podOf(ctx, c, three[0]).Status.PodIP).NotTo(Equal(before.Status.PodIP))
		}),
		Entry("all pods are deleted at once, by force", limit, func(ctx context.Context, _ func()) {
			began := time.Now()
			kubectl(ctx, b.Cluster, "delete", "pods", "--all", "--force", "-n", namespaceOf(c))
			b.awaitBack(ctx, c, began, three...)
		}),
		Entry("a node is killed as a fault", limit, func(ctx context.Context, _ func()) {
			began := time.Now()
			c.Must(ctx, "fault", "kill", three[1], "--for", "10s")
			b.awaitBack(ctx, c, began, three[1])
		}),
		Entry("a host node is drained", limit, func(ctx context.Context, serves func()) {
			machine, other := b.podOf(ctx, c, three[0]).Spec.NodeName, b.podOf(ctx, c, three[1])
			kubectl(ctx, b.Cluster, "drain", machine, "--ignore-daemonsets", "--delete-emptydir-data")
			serves()
			eviction := &policyv1.Eviction{ObjectMeta: metav1.ObjectMeta{Namespace: other.Namespace, Name: other.Name}}
			Expect(b.Client.CoreV1().Pods(other.Namespace).EvictV1(ctx, eviction)).To(MatchError(ContainSubstring("disruption budget")))
			began := time.Now()
			kubectl(ctx, b.Cluster, "uncordon", machine) // the node's PVC is stored on this host node
			b.awaitBack(ctx, c, began, three[0])
		}),
		Entry("a host node is killed", limit, func(ctx context.Context, serves func()) {
			machine := b.podOf(ctx, c, three[1]).Spec.NodeName
			Expect(b.engine.Kill(ctx, machine)).To(Succeed())
			serves()
			began := time.Now()
			Expect(b.engine.Start(ctx, machine)).To(Succeed())
			b.awaitBack(ctx, c, began, three[1])
		}),
	)

	It("still serves workloads across host nodes after these failures", limit, func(ctx SpecContext) { b.servesWorkloads(ctx, c, three[0], three[1]) })
}

func (b *bed) emptiedSpecs() {
	var c *harness.Cluster
	BeforeAll(func(ctx SpecContext) { c = b.nest(ctx, harness.Name("pods"), "--nodes", "3", "--ephemeral") }, limit)
	staysDown := func(ctx context.Context, node string) {
		Eventually(ctx, func() ([]byte, error) {
			return b.Client.CoreV1().Pods(namespaceOf(c)).GetLogs(node+"-0", &corev1.PodLogOptions{}).DoRaw(ctx)
		}).WithTimeout(patience).Should(ContainSubstring("has lost its disk"))
	}

	It("rejects stop and fault kill", limit, func(ctx SpecContext) {
		b.refuses(ctx, "has no PVC", "stop")
		b.refuses(ctx, "has no PVC", "fault", "kill", three[0], "--for", "1s")
	})

	It("replaces a control plane that lost its disk with node remove and node add", limit, func(ctx SpecContext) {
		writes := harness.StartCounter(ctx, c)
		kubectl(ctx, b.Cluster, "delete", "pod", "-n", namespaceOf(c), three[0]+"-0")
		staysDown(ctx, three[0])
		began := time.Now()
		c.Must(ctx, "node", "remove", three[0])
		c.Must(ctx, "node", "add", "--role", "control-plane")
		b.awaitBack(ctx, c, began, three[0])
		writes.Verify(ctx, "meanwhile")
	})

	It("does not form a new quorum when all nodes lose their disks", limit, func(ctx SpecContext) {
		kubectl(ctx, b.Cluster, "delete", "pods", "--all", "-n", namespaceOf(c))
		for _, node := range three {
			staysDown(ctx, node)
		}
	})
}
