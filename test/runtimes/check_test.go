package runtimes_test

import (
	"os"
	"path/filepath"

	"al.essio.dev/pkg/shellescape"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("A swap with --check", ofVerdicts, Ordered, func() {
	var m *made
	var artifacts, reachesWeb string
	toCrun, toRunc := way{"containerd", "crun"}, way{"containerd", "runc"}

	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, "", "--nodes", "1", "--runtime", "containerd")
		web := harness.Command(m.busybox, "sh", "-c", "trap exit TERM; echo serving; sleep 3600 & wait")
		m.Deploy(ctx, m.ns, harness.Deployment("web", 1, web))

		artifacts = GinkgoT().TempDir()
		m.Env = append(m.Env, "KLUSTER_ARTIFACTS="+artifacts)
		reachesWeb = shellescape.QuoteCommand([]string{m.kubectlPath, "-n", m.ns, "exec", "deployment/web", "--", "echo", "web answers"})
	}, createLimit)

	It("changes nothing if the check fails before", func(ctx SpecContext) {
		m.refuses(ctx, 4, "before the change", toCrun.swap(m.Name, "--all", "--check", reachesWeb+" && false")...)
		Expect(os.ReadDir(artifacts)).To(BeEmpty())
	}, swapLimit)

	It("exits with status 3 and saves the evidence if the check fails after", harness.Change, func(ctx SpecContext) {
		needsRunc := shellescape.Quote(m.Bin) + ` runtime list -o json | grep '"ociRuntime": "runc"'`
		r := m.Run(ctx, toCrun.swap(m.Name, "--all", "-o", "json", "--check", reachesWeb+" && "+needsRunc)...)

		GinkgoWriter.Print(r.Stderr)
		Expect(r.Code).To(Equal(3), r.String())
		var nodes []runtimeswap.Swapped
		r.Decode(&nodes)
		verdict := nodes[0].Verdict
		Expect(verdict.Broken).To(BeEmpty())
		Expect(verdict.Check).To(And(HaveField("Passed", false), HaveField("ExitCode", 1)))

		evidence := verdict.Check.Evidence
		Expect(filepath.Dir(evidence)).To(Equal(artifacts))
		Expect(r.Stderr).To(ContainSubstring(evidence))
		Expect(os.ReadFile(filepath.Join(evidence, "output.txt"))).To(ContainSubstring("web answers"))
		Expect(filepath.Glob(filepath.Join(evidence, "nodes", "*", "pods", m.ns+"_web-*", "*", "*.log"))).NotTo(BeEmpty())
	}, swapLimit)

	It("succeeds if the check passes both times", func(ctx SpecContext) {
		r := m.Must(ctx, toRunc.swap(m.Name, "--all", "--exit-code", "--check", reachesWeb)...)

		GinkgoWriter.Print(r.Stderr)
		Expect(r.Stderr).To(MatchRegexp(`(?s)\| web answers.*\| web answers.*swapped the runtime.*the check passed`))
		Expect(r.Lines()).To(HaveExactElements(m.Name + "-control-plane-1"))
	}, swapLimit)
})
