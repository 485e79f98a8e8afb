package nodes_test

import (
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("names the checkpoints that are lost with a node, and keeps the others", func(ctx SpecContext) {
	k, name := harness.New(), harness.Name("nodes")
	DeferCleanup(k.Delete, name)
	k.Create(ctx, name)
	run := func(line string) harness.Result {
		GinkgoHelper()
		return k.Must(ctx, append(strings.Fields(line), "--cluster", name)...)
	}
	run("node add --role control-plane")
	run("checkpoint save seeded")

	removed := run("node remove control-plane-1 --exit-code")
	Expect(removed.Stderr).To(And(ContainSubstring("are lost with it: seeded, created"), ContainSubstring("workloads are ready again")))

	run("checkpoint save later")
	run("node add --role control-plane")
	Expect(run("checkpoint list -o name").Lines()).To(ConsistOf("later"))
	run("checkpoint delete later")
	Expect(run("checkpoint list -o name").Lines()).To(BeEmpty())
}, NodeTimeout(harness.CreateTimeout))
