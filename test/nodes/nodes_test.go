package nodes_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("A cluster of one node", func() {
	It("adds and removes a worker", func(ctx SpecContext) {
		m := &made{Cluster: harness.Lease(ctx, 1)}
		e, first := harness.SpecEngine(ctx), m.Name+"-control-plane-1"
		before := m.things(ctx, e, first)
		Expect(m.node(ctx, "add")).To(Equal([]string{m.Name + "-worker-1"}))
		m.usable(ctx, m.Name+"-worker-1")
		m.node(ctx, "remove", "worker-1", "--force") // --force because the node still has the test pod
		Expect(m.things(ctx, e, first)).To(Equal(before))

		r := m.Run(ctx, "node", "remove", "--cluster", m.Name, "control-plane-1", "--force")
		Expect(r.Code).To(Equal(2), r.String())
		Expect(r.Stderr).To(ContainSubstring("cannot remove the last control plane"))
		Expect(m.things(ctx, e, first)).To(Equal(before))
	}, limit)
})

var _ = Describe("A cluster that grows from one node", harness.Timed, Ordered, func() {
	m := &made{}
	var w *harness.Counter
	var tokens []string
	BeforeAll(func(ctx SpecContext) {
		*m = *create(ctx, "--nodes", "1", "--runtime", "containerd", "--image", severalRuntimes(ctx))
		tokens = m.tokens(ctx)
		w = harness.StartCounter(ctx, m.Cluster)
	}, createLimit)

	name := func(role string) string { return m.Name + "-" + role }
	// verify checks the writes since the last call to Counter.Mark.
	verify := func(ctx context.Context, about string) {
		GinkgoHelper()
		w.AwaitMore(ctx, 10, time.Minute)
		harness.WithinLimit("longest time without a write", w.Verify(ctx, about).Gap, gap)
		w.Mark()
	}

	It("adds two workers with another runtime, which run pods", func(ctx SpecContext) {
		w.Mark()
		Expect(m.node(ctx, "add", "--count", "2", "--runtime", "cri-o")).To(Equal([]string{name("worker-1"), name("worker-2")}))
		Expect(m.runtimes(ctx)).To(Equal(map[string]string{name("control-plane-1"): "containerd", name("worker-1"): "cri-o", name("worker-2"): "cri-o"}))
		m.usable(ctx, name("worker-1"), name("worker-2"))
		verify(ctx, "while workers were added")
	}, limit)

	It("adds two control planes, one with another runtime, while writes continue", func(ctx SpecContext) {
		e := harness.SpecEngine(ctx)
		Expect(m.node(ctx, "add", "--role", "control-plane", "--runtime", "cri-o")).To(Equal([]string{name("control-plane-2")}))
		Expect(m.node(ctx, "add", "--role", "control-plane")).To(Equal([]string{name("control-plane-3")}))
		Expect(m.runtimes(ctx)).To(And(HaveKeyWithValue(name("control-plane-2"), "cri-o"), HaveKeyWithValue(name("control-plane-3"), "containerd")))
		m.voters(ctx, 3)
		m.told(ctx, e)
		m.usable(ctx, name("control-plane-2"), name("control-plane-3"))
		verify(ctx, "while control planes were added")
	}, limit)

	It("keeps no join tokens or credentials of the added nodes", func(ctx SpecContext) {
		Expect(m.tokens(ctx)).To(Equal(tokens), "only the expiring tokens from create should remain")
		for _, n := range []string{"control-plane-2", "control-plane-3"} {
			Expect(m.Exec(ctx, n, "sh", "-c", "ls /etc/kluster/join*").Stdout).To(Equal("/etc/kluster/joined\n"))
		}
	}, limit)

	It("survives a restart of all its containers", func(ctx SpecContext) {
		e := harness.SpecEngine(ctx)
		containers, err := e.Containers(ctx, m.Name)
		Expect(err).NotTo(HaveOccurred())
		for _, c := range containers {
			Expect(e.Kill(ctx, c.Name)).To(Succeed())
		}
		for _, c := range containers {
			Expect(e.Start(ctx, c.Name)).To(Succeed())
		}
		m.AwaitNodes(ctx, e, 3*time.Minute)
		m.voters(ctx, 3)
		m.told(ctx, e)
		m.usable(ctx, name("worker-1"), name("control-plane-2"))
		w.AwaitMore(ctx, 10, time.Minute)
		w.Verify(ctx, "during a restart of all nodes")
	}, limit)

	It("refuses a removal that would break etcd quorum, and reports the member counts", func(ctx SpecContext) {
		e := harness.SpecEngine(ctx)
		Expect(e.Kill(ctx, name("control-plane-3"))).To(Succeed())
		r := m.Run(ctx, "node", "remove", "--cluster", m.Name, "control-plane-2")
		Expect(r.Code).To(Equal(4), r.String())
		Expect(r.Stderr).To(ContainSubstring("etcd would lose quorum: 1 of 2 remaining voting members healthy, 2 required"))
		Expect(e.Start(ctx, name("control-plane-3"))).To(Succeed())
		m.AwaitNodes(ctx, e, 3*time.Minute)
		m.voters(ctx, 3)
		w.AwaitMore(ctx, 10, time.Minute)
		w.Verify(ctx, "with one of three nodes down")
	}, limit)

	It("removes its first control plane while a client writes, and the other nodes stay Ready", func(ctx SpecContext) {
		e := harness.SpecEngine(ctx)
		w.Mark()
		m.node(ctx, "remove", "control-plane-1")
		Expect(m.NotReady(ctx)).To(BeEmpty())
		verify(ctx, "while a control plane was removed")
		m.voters(ctx, 2)
		m.told(ctx, e)
		Expect(e.Leftovers(ctx, m.Name)).NotTo(ContainElement(ContainSubstring("control-plane-1")))
		m.usable(ctx, name("worker-2"))
	}, limit)

	It("rolls back an interrupted node add", func(ctx SpecContext) {
		e, via := harness.SpecEngine(ctx), name("control-plane-2")
		before := m.things(ctx, e, via)
		for _, step := range []string{"control plane", "readiness", "record"} {
			r := m.InterruptedAt(step).Run(ctx, "node", "add", "--cluster", m.Name, "--role", "control-plane")
			Expect(r.Code).To(Equal(130), r.String())
			Expect(m.things(ctx, e, via)).To(Equal(before), "interrupted at %s", step)
		}
		m.told(ctx, e)
		w.AwaitMore(ctx, 10, time.Minute)
		w.Verify(ctx, "while adds were interrupted")
	}, limit)

	It("cleans up a killed node add during the next one", func(ctx SpecContext) {
		e, via := harness.SpecEngine(ctx), name("control-plane-2")
		before := m.things(ctx, e, via)
		k := m.KilledAt("readiness") // at this step the new etcd member is already a voter
		Expect(k.Run(ctx, "node", "add", "--cluster", m.Name, "--role", "control-plane").Code).To(Equal(-1))
		Expect(m.things(ctx, e, via)).NotTo(Equal(before))
		m.node(ctx, "add")
		m.node(ctx, "remove", "worker-3")
		Expect(m.things(ctx, e, via)).To(Equal(before))
	}, limit)

	It("removes a dead worker and its pods", func(ctx SpecContext) {
		e := harness.SpecEngine(ctx)
		ns := m.Namespace(ctx)
		m.RunPod(ctx, ns, harness.Pod("there", name("worker-2"), harness.Idle(m.busybox)))
		Expect(e.Kill(ctx, name("worker-2"))).To(Succeed())
		m.node(ctx, "remove", "worker-2")
		Expect(m.runtimes(ctx)).NotTo(HaveKey(name("worker-2")))
		Expect(m.Pods(ctx, ns, "there")).To(BeEmpty())
		Expect(e.Leftovers(ctx, m.Name)).NotTo(ContainElement(ContainSubstring("worker-2")))
	}, limit)
})
