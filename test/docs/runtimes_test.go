package docs_test

import (
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("docs/compare-runtimes.md", func() {
	It("finds out why the reader's application breaks on CRI-O", harness.Long, func(ctx SpecContext) {
		name := harness.Name("trial")
		image := name + ":v1"
		sh := shell{kluster: harness.New(), dir: GinkgoT().TempDir()}
		archive, err := harness.ProgramImage(ctx, sh.dir, image, onlyBlock(page("quick-start.md"), "go"))
		Expect(err).NotTo(HaveOccurred())
		sh.must(ctx, "docker load --input "+archive)
		DeferCleanup(func(ctx SpecContext) { sh.must(ctx, "docker image rm "+image) })
		DeferCleanup(sh.kluster.Delete, name)

		for _, step := range steps(strings.NewReplacer("trial", name, "hello:v1", image).Replace(page("compare-runtimes.md"))) {
			By(step.command)
			output := sh.must(ctx, step.command+" 2>&1")
			for line := range strings.Lines(step.output) {
				Expect(output).To(MatchRegexp(strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")))
			}
		}
	}, SpecTimeout(limit))
})
