package docs_test

import (
	"bytes"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// shell runs commands in a directory, with the kluster under test and a private kubeconfig.
type shell struct {
	kluster *harness.Kluster
	dir     string
}

// prelude defines shell functions that replace installing kluster and the suggested kubectl alias.
const prelude = `kluster() { "$KLUSTER_BIN" "$@"; }; kubectl() { kluster kubectl -- "$@"; }; `

// must runs a command and returns its standard output.
func (s shell) must(ctx context.Context, command string) string {
	GinkgoHelper()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "bash", "-euo", "pipefail", "-c", prelude+command)
	cmd.Dir = s.dir
	cmd.Env = append(os.Environ(), "KLUSTER_BIN="+s.kluster.Bin, "KUBECONFIG="+s.kluster.Kubeconfig, "no_proxy=localhost,127.0.0.1")
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	cmd.WaitDelay = time.Minute
	err := cmd.Run()
	GinkgoWriter.Printf("$ %s\n%s%s", command, &stderr, &stdout)
	Expect(err).NotTo(HaveOccurred(), "%s\n%s%s", command, &stderr, &stdout)
	return stdout.String()
}

var _ = Describe("docs/quick-start.md", func() {
	It("serves the reader's image through a Service, and cleans up", harness.Change, func(ctx SpecContext) {
		// The container engine is shared, so the cluster, the image and the port must be unique.
		name := harness.Name("quickstart")
		image := name + ":v1"
		port := strconv.Itoa(harness.FreePort())
		text := strings.NewReplacer("demo", name, "hello:v1", image, "8080", port).Replace(page("quick-start.md"))

		sh := shell{kluster: harness.New(), dir: GinkgoT().TempDir()}
		DeferCleanup(func(ctx SpecContext) {
			sh.must(ctx, "docker image ls --quiet "+image+" | xargs -r -I{} docker image rm "+image)
		}, NodeTimeout(time.Minute))
		DeferCleanup(func(ctx SpecContext) { sh.kluster.Delete(ctx, name) }, NodeTimeout(2*time.Minute))
		for file, language := range map[string]string{"main.go": "go", "Dockerfile": "dockerfile"} {
			Expect(os.WriteFile(filepath.Join(sh.dir, file), []byte(onlyBlock(text, language)), 0o644)).To(Succeed())
		}

		var responses []string
		for _, step := range steps(text) {
			By(step.command)
			stdout := sh.must(ctx, step.command)
			if strings.HasPrefix(step.command, "curl ") {
				Expect(stdout).To(Equal(step.output))
				responses = append(responses, stdout)
			}
		}
		Expect(responses).To(ConsistOf("Hello from kluster!\n"))
		Expect(harness.SpecEngine(ctx).Leftovers(ctx, name)).To(BeEmpty())
		Expect(sh.must(ctx, "docker image ls --quiet "+image)).To(BeEmpty())
	}, SpecTimeout(harness.CreateTimeout))
})
