package ecosystem_test

import (
	"context"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// modulePath is a method that Go 1.26 added to an interface of package testing, which Chainsaw
// implements. Without it, this version does not compile.
const modulePath = `package internal

func (*TestDeps) ModulePath() string { return "" }
`

func buildChainsaw(ctx context.Context) string {
	GinkgoHelper()
	source, binary := GinkgoT().TempDir(), harness.Cached("chainsaw")
	Expect(os.CopyFS(source, os.DirFS(chainsawModule.File(ctx, ".")))).To(Succeed())
	Expect(os.WriteFile(filepath.Join(source, "pkg/runner/internal/go126.go"), []byte(modulePath), 0o644)).To(Succeed())
	run(ctx, "go", "build", "-C", source, "-mod=readonly", "-o", binary, ".")
	return binary
}

var _ = Describe("Chainsaw", func() {
	// Without cleanup, the second run passes only on a clean cluster.
	It("runs its tests through kluster pool run, twice", limit, func(ctx SpecContext) {
		p := newProject(ctx)
		p.link("chainsaw", buildChainsaw(ctx))
		for range 2 {
			out := p.run(ctx, "kluster pool run -- chainsaw test --skip-delete --no-color "+absolute(testdata("chainsaw")))
			Expect(out).To(MatchRegexp(`Passed\s+tests 3`))
		}
	})
})
