package docs_test

import (
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// newTrial returns a shell and a new cluster name. The quick start's image is in Docker as NAME:v1.
func newTrial(ctx SpecContext) (shell, string) {
	name := harness.Name("trial")
	image := name + ":v1"
	sh := shell{kluster: harness.New(), dir: GinkgoT().TempDir()}
	archive, err := harness.ProgramImage(ctx, sh.dir, image, onlyBlock(page("quick-start.md"), "go"))
	Expect(err).NotTo(HaveOccurred())
	sh.must(ctx, "docker load --input "+archive)
	DeferCleanup(func(ctx SpecContext) { sh.must(ctx, "docker image rm "+image) })
	DeferCleanup(sh.kluster.Delete, name)
	return sh, name
}

// guideSteps returns the commands of the runtime guide, for a cluster of newTrial.
func guideSteps(name string) []step {
	return steps(strings.NewReplacer("trial", name, "hello:v1", name+":v1").Replace(page("compare-runtimes.md")))
}

// follow runs the steps, and checks that each prints the lines that the page shows. "..." matches any text.
func (s shell) follow(ctx SpecContext, all ...step) {
	GinkgoHelper()
	for _, step := range all {
		By(step.command)
		output := s.must(ctx, step.command+" 2>&1")
		for line := range strings.Lines(step.output) {
			Expect(output).To(MatchRegexp(strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")))
		}
	}
}

var _ = Describe("docs/compare-runtimes.md", func() {
	It("finds out why the reader's application breaks on CRI-O", harness.Long, func(ctx SpecContext) {
		sh, name := newTrial(ctx)
		sh.follow(ctx, guideSteps(name)...)
	}, SpecTimeout(limit))
})
