package e2erun_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const (
	// lostTimeout is how long a run may continue after a permanent failure. Detecting that a node
	// is down takes one minute, the run gives up after five more, and its specs get three to clean
	// up.
	lostTimeout = 10 * time.Minute
	// backTimeout is the timeout for a component to recover and for the run to finish.
	backTimeout = 5 * time.Minute
)

// ready waits until the cluster has recovered.
func ready(ctx context.Context, e *harness.Engine) {
	GinkgoHelper()
	c.AwaitNodes(ctx, e, 3*time.Minute)
}

// expectCounted checks that the report and the exit status agree on how many specs ran.
func expectCounted(r *run, result harness.Result) {
	GinkgoHelper()
	s := r.report().Summarize()
	Expect(s.Executed + s.Skipped + s.Missing).To(Equal(s.Planned))
	Expect(result.Stdout).To(ContainSubstring(s.Headline()))
	want := map[report.Verdict]int{report.VerdictOK: 0, report.VerdictIncomplete: incomplete, report.VerdictFailed: failed}
	Expect(result.Code).To(Equal(want[s.Verdict]), result.String())
}

var _ = Describe("A run on a cluster that breaks", func() {
	It("ends and names the node when a node is killed", func(ctx SpecContext) {
		e, victim := engine(ctx), c.Name+"-worker-2"
		r := start(ctx)
		r.awaitSpecs(ctx)
		DeferCleanup(ready, e)
		Expect(e.Kill(ctx, victim)).To(Succeed())
		DeferCleanup(e.Start, victim)
		result := r.wait()
		Expect(result.Code).To(BeElementOf(incomplete, failed), result.String())
		expectCounted(r, result)
		what := ContainSubstring("node " + victim + " was not Ready for ")
		Expect(texts(r.report())).To(ContainElement(what))
		Expect(result.Stdout).To(what)
		if r.report().Summarize().Missing > 0 {
			Expect(r.report().Interrupted).To(ContainSubstring("node " + victim + " of cluster " + c.Name + " has not been Ready since "))
		}
		r.expectNothingLeft()
	}, NodeTimeout(startTimeout+lostTimeout))

	It("survives and reports an API server restart", func(ctx SpecContext) {
		e := engine(ctx)
		r := start(ctx)
		r.awaitSpecs(ctx)
		DeferCleanup(ready, e)
		c.MustExec(ctx, c.Name+"-control-plane-1", "pkill", "-KILL", "kube-apiserver")
		result := r.wait()
		expectCounted(r, result)
		// A restart of less than two seconds shows only in the connections.
		Expect(texts(r.report())).To(ContainElement(MatchRegexp("the API server (was not ready for|were dropped at) ")))
		r.expectNothingLeft()
	}, NodeTimeout(backTimeout))

	It("ends when the API server does not come back", func(ctx SpecContext) {
		e, controlPlane := engine(ctx), c.Name+"-control-plane-1"
		r := start(ctx, "--focus", many)
		r.awaitSpecs(ctx)
		DeferCleanup(ready, e)
		Expect(e.Kill(ctx, controlPlane)).To(Succeed())
		DeferCleanup(e.Start, controlPlane)
		result := r.wait()
		Expect(result.Code).To(BeElementOf(incomplete, failed), result.String())
		expectCounted(r, result)
		Expect(r.report().Summarize().Missing).To(BeNumerically(">", 0))
		Expect(result.Stderr).To(ContainSubstring("the API server of cluster " + c.Name + " has not responded since "))
		Expect(r.report().Interrupted).To(ContainSubstring("has not responded since "))
		Expect(texts(r.report())).To(ContainElement(ContainSubstring("the API server was not ready for ")))
		r.expectNothingLeft()
	}, NodeTimeout(startTimeout+lostTimeout))
})
