package docs_test

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// newShell returns a shell and the name for a cluster, which is deleted when the spec ends.
func newShell() (shell, string) {
	name := harness.Name("trial")
	sh := shell{kluster: harness.New(), dir: GinkgoT().TempDir()}
	DeferCleanup(sh.kluster.Delete, name)
	return sh, name
}

// newTrial is like newShell. The quick start's image is in Docker as NAME:v1.
func newTrial(ctx SpecContext) (shell, string) {
	sh, name := newShell()
	image := name + ":v1"
	archive, err := harness.ProgramImage(ctx, sh.dir, image, onlyBlock(page("quick-start.md"), "go"))
	Expect(err).NotTo(HaveOccurred())
	sh.must(ctx, "docker load --input "+archive)
	DeferCleanup(func(ctx SpecContext) { sh.must(ctx, "docker image rm "+image) })
	return sh, name
}

// guideSection returns a section of the migration guide, for a cluster of newShell.
func guideSection(heading, name string) string {
	GinkgoHelper()
	return strings.NewReplacer("trial", name, "hello:v1", name+":v1").Replace(section("migration.md", heading))
}

// guideSteps returns the commands of the migration to CRI-O.
func guideSteps(name string) []step { return steps(guideSection("From containerd to CRI-O", name)) }

// follow runs the steps, and checks that each prints the lines that the page shows. "..." matches any text.
// A step that shows an error must exit with status 3.
func (s shell) follow(ctx SpecContext, all ...step) {
	GinkgoHelper()
	for _, step := range all {
		By(step.command)
		command := step.command + " 2>&1"
		if strings.Contains("\n"+step.output, "\nerror: ") {
			command = "status=0; " + command + " || status=$?; test $status = 3"
		}
		output := s.must(ctx, command)
		for line := range strings.Lines(step.output) {
			Expect(output).To(MatchRegexp(strings.ReplaceAll(regexp.QuoteMeta(line), `\.\.\.`, ".*")))
		}
	}
}

var _ = Describe("docs/migration.md", func() {
	DescribeTable("finds what breaks", func(ctx SpecContext, heading, file string) {
		sh, name := newShell()
		text := guideSection(heading, name)
		Expect(os.WriteFile(filepath.Join(sh.dir, file), []byte(onlyBlock(text, "yaml")), 0o644)).To(Succeed())
		sh.follow(ctx, steps(text)...)
	},
		Entry("on containerd 2", "From containerd 1.7 to 2", "server.yaml", SpecTimeout(limit)),
		Entry("without Docker Engine", "From Docker Engine to containerd", "builder.yaml", SpecTimeout(limit)),
	)

	It("finds out why the reader's application breaks on CRI-O", func(ctx SpecContext) {
		sh, name := newTrial(ctx)
		sh.follow(ctx, guideSteps(name)...)
	}, SpecTimeout(limit))
})

var _ = It("docs/ci.md rehearses a migration", func(ctx SpecContext) {
	sh, name := newShell()
	text := strings.ReplaceAll(section("ci.md", "Rehearse a runtime migration"), "rehearsal", name)
	Expect(os.WriteFile(filepath.Join(sh.dir, "check.sh"), []byte(onlyBlock(text, "sh")), 0o644)).To(Succeed())
	sh.follow(ctx, steps(text)...)
	Expect(sh.must(ctx, "cat verdict.json")).To(ContainSubstring(`"passed": true`))
}, SpecTimeout(limit))
