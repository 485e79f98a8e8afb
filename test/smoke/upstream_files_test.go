package smoke_test

import (
	"context"
	"os"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// runSpec runs one conformance spec and returns its report and its directory.
func runSpec(ctx context.Context, k *harness.Kluster, focus string, args ...string) (*report.Report, string) {
	GinkgoHelper()
	dir := filepath.Join(GinkgoT().TempDir(), "report")
	command := []string{"e2e", "run", "--suite", "conformance", "--focus", focus, "--report-dir", dir}
	ran := k.Run(ctx, append(command, args...)...)
	AddReportEntry("kluster e2e run", ran.String(), ReportEntryVisibilityFailureOrVerbose)
	result, _, err := report.Load(dir)
	Expect(err).NotTo(HaveOccurred())
	Expect(result.Specs).To(HaveLen(1))
	return result, dir
}

func expectSpecPasses(ctx context.Context, k *harness.Kluster, focus string, args ...string) *report.Report {
	GinkgoHelper()
	result, _ := runSpec(ctx, k, focus, args...)
	Expect(result.Specs[0].State).To(Equal(report.Passed), result.Text())
	return result
}

// onKernelOverlay returns a kluster that shares the host's cache, but has a private Docker that uses
// the kernel's overlayfs. The driver's name depends on the image store.
func onKernelOverlay(ctx context.Context, bin string) *harness.Kluster {
	GinkgoHelper()
	room := harness.NewRoom(ctx)
	Expect(room.API.Info(ctx)).To(HaveField("Driver", BeElementOf("overlay2", "overlayfs")))
	env := []string{`PATH="$PATH"`, `HOME="$HOME"`, `GOFLAGS="$GOFLAGS"`, "KLUSTER_CACHE=" + harness.CacheDir()}
	return room.Kluster(bin, env...)
}

var _ = Describe("Upstream's suite", func() {
	for _, minor := range []string{"v1.33", "v1.30", "v1.25"} {
		It("of "+minor+" passes the smoke specs, and reports a failure with its evidence", harness.ByName, func(ctx SpecContext) {
			k, name := harness.New(), harness.Name("old")
			DeferCleanup(k.Delete, name)
			k.Create(ctx, name, "--nodes", "3", "--kubernetes-version", minor, "--wait", "15m")
			expectSmokePasses(ctx, k, "--cluster", name)

			result, dir := runSpec(ctx, k, "Kubectl expose", "--cluster", name, "--", "--kubectl-path=/bin/false")
			Expect(result.Specs[0].State).To(Equal(report.Failed))
			failure := result.Specs[0].Failure()
			Expect(failure.Message).To(ContainSubstring("/bin/false"))
			Expect(failure.Evidence).NotTo(BeEmpty())
			Expect(os.ReadFile(filepath.Join(dir, failure.Evidence, "summary.txt"))).To(MatchRegexp(`kubectl-\d+`),
				"the evidence should name the spec's namespace")
		}, NodeTimeout(90*time.Minute))
	}

	It("mounts an image volume with CRI-O on the kernel's overlayfs", func(ctx SpecContext) {
		k, name := harness.New(), harness.Name("volume")
		DeferCleanup(k.Delete, name)
		const focus = "ImageVolume should succeed with pod and pull policy of Always"
		create := []string{"--create", "--name", name, "--runtime", "cri-o"}
		By("filling the cache, because the private Docker has no network")
		expectSpecPasses(ctx, k, focus, create...)
		expectSpecPasses(ctx, onKernelOverlay(ctx, k.Bin), focus, create...)
	}, mayBuild)

	It("gets the original test images back after a swap has copied them", func(ctx SpecContext) {
		k, name := harness.New(), harness.Name("copies")
		DeferCleanup(k.Delete, name)
		k.Create(ctx, name, "--control-planes", "1", "--workers", "2")
		const focus = "Kubectl version should check"
		before := expectSpecPasses(ctx, k, focus, "--cluster", name)
		k.Must(ctx, "runtime", "swap", name, "--node", "worker-1", "--to", "cri-o")
		after := expectSpecPasses(ctx, k, focus, "--cluster", name)
		Expect(after.Parts).To(ConsistOf(before.Parts))
	}, mayBuild)
})
