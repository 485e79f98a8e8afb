package nodesuite_test

import (
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

var containerd = harness.Module{Path: "github.com/containerd/containerd/v2", Version: "v2.4.4", Sum: "h1:RhTR+N7HsMtuxnsS8JhJwYAyXCk0Fa+SWMoTzv5SnR4="}

var _ = Describe("A containerd that leaves the submounts of a recursive read-only mount writable", Ordered, ContinueOnFailure, func() {
	var mainPackage string
	BeforeAll(func(ctx SpecContext) {
		checkout := GinkgoT().TempDir()
		Expect(os.CopyFS(checkout, os.DirFS(containerd.File(ctx, ".")))).To(Succeed())
		Expect(os.RemoveAll(filepath.Join(checkout, "vendor"))).To(Succeed()) // module archives omit its packages
		file := filepath.Join(checkout, "internal/cri/opts/spec_linux_opts.go")
		source, err := os.ReadFile(file)
		Expect(err).NotTo(HaveOccurred())
		Expect(os.WriteFile(file, []byte(strings.Replace(string(source), `"rro"`, `"ro"`, 1)), 0o644)).To(Succeed())
		mainPackage = filepath.Join(checkout, "cmd/containerd")
	}, limit)

	It("passes the smoke suite", func(ctx SpecContext) {
		newJob().pass(ctx, "--suite", "smoke", "--create", "--workers", "0", "--component", "containerd="+mainPackage)
	}, limit)

	It("fails the node suite, whose comparison names the spec", func(ctx SpecContext) {
		j := newJob()

		result := j.Run(ctx, j.args("matrix", "--over", "component.containerd=stock,"+mainPackage, "--suite", "node",
			"--focus", "Mount recursive read-only|should launch init container serially")...)

		AddReportEntry("comparison", result.Stdout)
		Expect(result.Code).To(Equal(3), result.String())
		Expect(result.Stdout).To(MatchRegexp(`should accept recursive read-only mounts.*depends on component\.containerd`))
		Expect(load(filepath.Join(j.dir, "stock")).Summarize().Verdict).To(Equal(report.VerdictOK))
		for _, log := range []string{"kubelet.log", "runtime.log"} {
			files, err := filepath.Glob(filepath.Join(j.dir, "local", "evidence", "*", "nodes", "*", log))
			Expect(err).NotTo(HaveOccurred())
			Expect(files).To(HaveLen(1))
			Expect(os.ReadFile(files[0])).To(ContainSubstring("mount-rro"), "the spec's namespace in %s", log)
		}
	}, limit)
})
