package ecosystem_test

import (
	"context"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const klustertestModule = "github.com/kluster-project/kluster/klustertest/v2"

// project is a user's Go module, with pools of its own.
type project struct {
	dir, tools string
	shell      *harness.Kluster
}

func newProject(ctx context.Context) *project {
	GinkgoHelper()
	k := harness.SuiteKluster()
	k.Must(ctx, "build", "node-image") // with the usual cache
	p := &project{dir: GinkgoT().TempDir(), tools: GinkgoT().TempDir()}
	p.link("kluster", k.Bin)
	p.shell = &harness.Kluster{Bin: "bash", Env: []string{
		"PATH=" + p.tools + string(os.PathListSeparator) + os.Getenv("PATH"), "MAKEFLAGS=", "CGO_ENABLED=0",
		"KLUSTER_BIN=", "KLUSTER_CACHE=" + GinkgoT().TempDir(), "CHECKOUT=" + absolute("../.."),
	}}
	DeferCleanup(func(ctx SpecContext) { p.run(ctx, "kluster pool delete --all --force") })
	return p
}

func absolute(path string) string {
	GinkgoHelper()
	path, err := filepath.Abs(path)
	Expect(err).NotTo(HaveOccurred())
	return path
}

// link adds a binary to the project's PATH.
func (p *project) link(name, binary string) {
	GinkgoHelper()
	Expect(os.Symlink(binary, filepath.Join(p.tools, name))).To(Succeed())
}

func (p *project) run(ctx context.Context, script string) string {
	GinkgoHelper()
	out := p.shell.Must(ctx, "-euo", "pipefail", "-c", `cd "$0"; exec 2>&1; `+script, p.dir).Stdout
	GinkgoWriter.Print(out)
	return out
}

func (p *project) write(name, text string) {
	GinkgoHelper()
	file := filepath.Join(p.dir, name)
	Expect(os.MkdirAll(filepath.Dir(file), 0o755)).To(Succeed())
	Expect(os.WriteFile(file, []byte(text), 0o644)).To(Succeed())
}

func (p *project) replace(name, old, text string) {
	GinkgoHelper()
	before := read(filepath.Join(p.dir, name))
	Expect(before).To(ContainSubstring(old))
	p.write(name, strings.Replace(before, old, text, 1))
}

const useCheckout = "go mod edit -replace " + klustertestModule + `="$CHECKOUT/klustertest/v2"` + "\n"
