package cluster_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

var _ = Describe("kubeadm inside a control plane", func() {
	It("finds every certificate", func(ctx SpecContext) {
		out := c.MustExec(ctx, controlPlane(1), "kubeadm", "certs", "check-expiration")
		Expect(out).NotTo(ContainSubstring("MISSING"))
	})

	It("creates join tokens", func(ctx SpecContext) {
		out := c.MustExec(ctx, controlPlane(3), "kubeadm", "token", "create", "--print-join-command", "--ttl=10m")
		Expect(out).To(MatchRegexp(`kubeadm join \S+:16443 --token \S+ --discovery-token-ca-cert-hash sha256:[0-9a-f]{64}`))
	})

	// This spec runs a unit test inside a node, because the test needs a real kubeadm and may write
	// files anywhere.
	It("accepts the configurations that kluster renders", func(ctx SpecContext) {
		const copied = "/root/render.test" // nothing in /tmp can be run
		program, err := os.Open(compiledTest(ctx, "github.com/kluster-project/kluster/internal/spec/kubeadm"))
		Expect(err).NotTo(HaveOccurred())
		defer program.Close()
		node := controlPlane(1)
		copying := c.RunIn(ctx, program, "exec", "-i", "--cluster", c.Name, node, "--", "sh", "-c", "cat >"+copied+" && chmod +x "+copied)
		Expect(copying.Code).To(Equal(0), copying.String())
		DeferCleanup(func(ctx context.Context) { c.MustExec(ctx, node, "rm", copied) })
		out := c.MustExec(ctx, node, "env", "KLUSTER_TEST_KUBEADM=kubeadm", copied, "-test.run=^TestRealKubeadm$", "-test.v")
		Expect(out).To(ContainSubstring("--- PASS: TestRealKubeadm "))
	})
})

// compiledTest builds a package's test binary, which can run in any node, and returns its path.
func compiledTest(ctx context.Context, pkg string) string {
	GinkgoHelper()
	program := filepath.Join(GinkgoT().TempDir(), "test")
	build := exec.CommandContext(ctx, "go", "test", "-c", "-trimpath", "-o", program, pkg)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	out, err := build.CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), string(out))
	return program
}
