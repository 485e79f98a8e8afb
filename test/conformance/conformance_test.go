// Package conformance_test runs all of Kubernetes' conformance specs.
package conformance_test

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestConformance(t *testing.T) { harness.RunSuite(t, "kluster: conformance") }

var _ = It("A default cluster passes every conformance spec", func(ctx SpecContext) {
	k, name := harness.New(), harness.Name("conformance")
	DeferCleanup(k.Delete, name)
	evidence, err := harness.EvidenceDir("conformance") // kept if the spec fails
	Expect(err).NotTo(HaveOccurred())
	dir := filepath.Join(evidence, "report")

	r := k.Must(ctx, "e2e", "run", "--suite", "conformance", "--create", "--name", name, "--report-dir", dir)

	AddReportEntry("result", r.Stdout)
	result, _, err := report.Load(dir)
	Expect(err).NotTo(HaveOccurred())
	Expect(len(result.Specs)).To(BeNumerically(">", 400))
	Expect(result.Summarize().Passed).To(Equal(len(result.Specs)))
	Expect(os.RemoveAll(evidence)).To(Succeed())
}, NodeTimeout(2*time.Hour))
