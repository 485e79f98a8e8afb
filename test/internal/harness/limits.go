package harness

import (
	"fmt"
	"os"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
)

// LimitsEnforced reports whether exceeding a time limit fails a spec. Only the benchmarks enforce
// limits, because they need an idle host.
func LimitsEnforced() bool { return os.Getenv("KLUSTER_TEST_LIMITS") == "1" }

// WithinLimit reports a measured time beside its limit, and fails the spec if the time exceeds an
// enforced limit. The spec must have the label Timed.
func WithinLimit(what string, took, limit time.Duration) {
	ginkgo.GinkgoHelper()
	gomega.Expect(ginkgo.CurrentSpecReport().Labels()).To(gomega.ContainElements(Timed), "a spec with a time limit needs harness.Timed")
	ginkgo.AddReportEntry(what, fmt.Sprintf("%s (limit: %s)", took.Round(10*time.Millisecond), limit))
	if LimitsEnforced() {
		gomega.Expect(took).To(gomega.BeNumerically("<=", limit), what)
	}
}
