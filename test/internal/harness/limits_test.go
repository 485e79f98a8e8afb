package harness

import (
	"testing"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
)

func TestLimits(t *testing.T) {
	gomega.RegisterFailHandler(ginkgo.Fail)
	ginkgo.RunSpecs(t, "time limits")
}

func failuresOf(took time.Duration, enforced string) []string {
	ginkgo.GinkgoT().Setenv("KLUSTER_TEST_LIMITS", enforced)
	return gomega.InterceptGomegaFailures(func() { WithinLimit("recovery", took, time.Second) })
}

var _ = ginkgo.Describe("WithinLimit", func() {
	ginkgo.It("fails a slow spec only if limits are enforced", Timed, func() {
		gomega.Expect(failuresOf(time.Minute, "")).To(gomega.BeEmpty())
		gomega.Expect(failuresOf(time.Minute, "1")).To(gomega.ConsistOf(gomega.ContainSubstring("recovery")))
		gomega.Expect(failuresOf(time.Second, "1")).To(gomega.BeEmpty())
	})

	ginkgo.It("fails a spec that the benchmarks would not select", func() {
		gomega.Expect(failuresOf(0, "")).To(gomega.ConsistOf(gomega.ContainSubstring("harness.Timed")))
	})
})
