package e2erun_test

import (
	"context"
	"os"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// refusedWithin is the time limit for rejecting an invalid run.
const refusedWithin = 20 * time.Second

// expectRefused checks that a run exits quickly without starting anything.
func expectRefused(ctx SpecContext, r *run, code int, why string) {
	GinkgoHelper()
	result := r.wait()
	Expect(result.Code).To(Equal(code), result.String())
	Expect(result.Stderr).To(ContainSubstring(why))
	Expect(result.Stderr).To(ContainSubstring("hint: "))
	harness.WithinLimit("time until the run is refused", result.Took, refusedWithin)
	Expect(r.dir).NotTo(BeADirectory(), "a refused run should not write a report")
	r.expectNothingLeft()
}

// cordon cordons or uncordons a node.
func cordon(ctx context.Context, node string, yes bool) {
	GinkgoHelper()
	verb := map[bool]string{true: "cordon", false: "uncordon"}[yes]
	c.Must(ctx, "kubectl", "--cluster", c.Name, "--", verb, node)
}

var _ = Describe("An invalid run", harness.Timed, func() {
	It("is refused if only one node is schedulable", func(ctx SpecContext) {
		node := c.Name + "-worker-2"
		DeferCleanup(func(ctx SpecContext) { cordon(ctx, node, false) })
		cordon(ctx, node, true)
		expectRefused(ctx, start(ctx), unfit, "needs 2 schedulable nodes, but the cluster has 1")
	})

	It("is refused if its report cannot be written", func(ctx SpecContext) {
		file := filepath.Join(GinkgoT().TempDir(), "file")
		Expect(os.WriteFile(file, nil, 0o644)).To(Succeed())
		expectRefused(ctx, start(ctx, "--report-dir", filepath.Join(file, "report")), badInput, "report directory: ")
	})

	It("is refused if the cluster does not exist", func(ctx SpecContext) {
		expectRefused(ctx, start(ctx, "--cluster", "it-nowhere"), badInput, "it-nowhere")
	})

	It("is refused if the focus matches no spec", func(ctx SpecContext) {
		expectRefused(ctx, start(ctx, "--focus", "no such spec", "--skip", "EmptyDir"), badInput, "no spec")
	})
})
