package degraded_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = DescribeTable("A node gets the build that was loaded while it was", func(ctx SpecContext, o outage) {
	c := harness.Lease(ctx, 3)
	c.Must(ctx, "load", "--cluster", c.Name, archiveOf(ctx, "old"))
	o.takeDown(ctx, c)
	loaded := c.Must(ctx, "load", "--cluster", c.Name, archiveOf(ctx, "new"))
	Expect(loaded.Stderr).To(ContainSubstring("warning: %s-%s is %s", c.Name, down, o.name))

	Expect(repair(ctx, c).Stderr).To(And(ContainSubstring("Copying missed images"), Not(ContainSubstring("lacks images"))))
	ns := c.Namespace(ctx)
	for _, n := range c.Nodes(ctx) {
		Expect(c.FinishPod(ctx, ns, harness.Pod(n.Name, n.Name, harness.Command(imageRef)))).To(Equal("new"), n.Name)
	}
	Expect(repair(ctx, c).Stderr).NotTo(ContainSubstring("missed"), "a second start")
},
	Entry("stopped", stopped, NodeTimeout(harness.CreateTimeout)),
	Entry("paused", paused, NodeTimeout(harness.CreateTimeout)),
)

var _ = It("start says that a node lacks an image that no other node has any longer", func(ctx SpecContext) {
	c := harness.Lease(ctx, 3)
	paused.takeDown(ctx, c)
	c.Must(ctx, "load", "--cluster", c.Name, archiveOf(ctx, "gone"))
	for _, node := range []string{up, "control-plane-3"} {
		c.MustExec(ctx, node, "crictl", "rmi", imageRef)
	}
	Expect(repair(ctx, c).Stderr).To(MatchRegexp(down + " lacks images that no node has any longer.*" + imageRef))
}, NodeTimeout(harness.CreateTimeout))

var _ = It("A node gets a missed image once its only holder starts", func(ctx SpecContext) {
	c := harness.Lease(ctx, 3)
	c.Must(ctx, "node", "stop", down, "--cluster", c.Name)
	c.Must(ctx, "load", "--cluster", c.Name, archiveOf(ctx, "held"))
	c.MustExec(ctx, up, "crictl", "rmi", imageRef)
	c.Must(ctx, "node", "stop", "control-plane-3", "--force", "--cluster", c.Name)

	Expect(c.Must(ctx, "node", "start", down, "--cluster", c.Name).Stderr).To(ContainSubstring("lacks " + imageRef))
	c.Must(ctx, "node", "start", "control-plane-3", "--cluster", c.Name)

	pod := harness.Pod("held", c.Name+"-"+down, harness.Command(imageRef))
	Expect(c.FinishPod(ctx, c.Namespace(ctx), pod)).To(Equal("held"))
}, NodeTimeout(harness.CreateTimeout))
