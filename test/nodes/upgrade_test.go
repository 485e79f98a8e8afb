package nodes_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// upgradeLimit is the timeout for upgrading all nodes, including building the node image.
const upgradeLimit = NodeTimeout(time.Hour)

var _ = Describe("Three control planes that are upgraded", Ordered, func() {
	const old, next = "v1.36.8", "v1.37.3"
	m := &made{}
	var w *harness.Counter
	var ns string
	BeforeAll(func(ctx SpecContext) {
		*m = *create(ctx, "--nodes", "3", "--kubernetes-version", old)
		ns = m.Namespace(ctx)
		web := harness.Deployment("web", 3, harness.Idle(m.busybox))
		web.Spec.Template.Spec.TopologySpreadConstraints = nil // let the pods run on fewer nodes
		m.Deploy(ctx, ns, web)
		w = harness.StartCounter(ctx, m.Cluster)
	}, createLimit)

	upgrade := func(ctx context.Context, k *harness.Kluster) harness.Result {
		return k.Run(ctx, "upgrade", "--cluster", m.Name, "--to", next, "--timeout", "15m")
	}

	It("roll back when the upgrade is interrupted on the first node", func(ctx SpecContext) {
		w.Mark()
		r := upgrade(ctx, m.InterruptedAt("readiness"))
		Expect(r.Code).To(Equal(130), r.String())
		Expect(r.Stderr).To(ContainSubstring("the node was rolled back to " + old))
		Expect(m.versions(ctx)).To(HaveEach(old))
		Expect(m.NotReady(ctx)).To(BeEmpty())
		w.Verify(ctx, "during an upgrade rollback")
	}, upgradeLimit)

	It("resume a killed upgrade, keep serving and lose no write", harness.Timed, func(ctx SpecContext) {
		w.Mark()
		Expect(upgrade(ctx, m.KilledAt("kubelet")).Code).To(Equal(-1))
		r := upgrade(ctx, m.Kluster)
		Expect(r.Code).To(BeZero(), r.String())
		AddReportEntry("upgrade of three nodes", r.Took.Round(time.Second).String())
		Expect(m.versions(ctx)).To(And(HaveLen(3), HaveEach(next)))
		m.voters(ctx, 3)
		m.AwaitDeployment(ctx, ns, "web")
		harness.WithinLimit("longest time without a write", w.Verify(ctx, "while nodes were upgraded").Gap, gap)
		Expect(m.MustExec(ctx, m.Name+"-control-plane-1", "kubeadm", "upgrade", "plan", next, "--ignore-preflight-errors=all")).
			NotTo(ContainSubstring(old))
		Expect(m.MustExec(ctx, m.Name+"-control-plane-1", "crictl", "inspecti", "registry.k8s.io/kube-proxy:"+next)).
			To(ContainSubstring(`"pinned": true`))
	}, upgradeLimit)

	It("run the new version on restarted and added nodes", func(ctx SpecContext) {
		m.node(ctx, "restart", "control-plane-2")
		m.node(ctx, "add")
		Expect(m.versions(ctx)).To(And(HaveLen(4), HaveEach(next)))
		m.usable(ctx, m.Name+"-control-plane-2", m.Name+"-worker-1")
	}, upgradeLimit)
})

// versions returns the kubelet version of each node, keyed by node name.
func (m *made) versions(ctx context.Context) map[string]string {
	GinkgoHelper()
	all := map[string]string{}
	for _, n := range m.Nodes(ctx) {
		all[n.Name] = n.Status.NodeInfo.KubeletVersion
	}
	return all
}
