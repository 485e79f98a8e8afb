// Package conformance_test runs all of Kubernetes' conformance specs.
package conformance_test

import (
	"context"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestConformance(t *testing.T) { harness.RunSuite(t, "kluster: conformance") }

var limit = NodeTimeout(2 * time.Hour)

// passAll runs conformance specs on a temporary cluster, expects each to pass, and returns their number.
func passAll(ctx context.Context, flags ...string) int {
	GinkgoHelper()
	k, name := harness.New(), harness.Name("conformance")
	DeferCleanup(k.Delete, name)
	evidence, err := harness.EvidenceDir("conformance") // kept if the spec fails
	Expect(err).NotTo(HaveOccurred())
	dir := filepath.Join(evidence, "report")

	r := k.Must(ctx, append([]string{"e2e", "run", "--suite", "conformance", "--create", "--name", name, "--report-dir", dir}, flags...)...)

	AddReportEntry("result", r.Stdout)
	result, _, err := report.Load(dir)
	Expect(err).NotTo(HaveOccurred())
	Expect(result.Summarize().Passed).To(Equal(len(result.Specs)))
	Expect(os.RemoveAll(evidence)).To(Succeed())
	return len(result.Specs)
}

var _ = It("A default cluster passes every conformance spec", func(ctx SpecContext) {
	Expect(passAll(ctx)).To(BeNumerically(">", 400))
}, limit)

// aboutResources matches the specs about resources, limits, in-place resize and OOM kills.
var aboutResources = regexp.MustCompile(`(?i)resize|\boom|qos|limits|limitrange|cpu|memory|resourcequota`)

// These are the parts that fit into an emulated VM.
var _ = Describe("A default cluster passes a part of the conformance specs:", harness.ByName, func() {
	list := func(ctx context.Context) (resources, others []string) {
		GinkgoHelper()
		for _, name := range harness.New().Must(ctx, "e2e", "run", "--suite", "conformance", "--create", "--dry-run").Lines() {
			if aboutResources.MatchString(name) {
				resources = append(resources, name)
			} else {
				others = append(others, name)
			}
		}
		return resources, others
	}
	passNamed := func(ctx context.Context, names []string) {
		GinkgoHelper()
		Expect(names).NotTo(BeEmpty())
		flags := []string{"--clusters", "1", "--procs", "4"}
		for _, name := range names {
			flags = append(flags, "--focus", name)
		}
		Expect(passAll(ctx, flags...)).To(Equal(len(names)))
	}

	It("those about resources", func(ctx SpecContext) {
		resources, _ := list(ctx)
		passNamed(ctx, resources)
	}, limit)

	It("a sample of the others", func(ctx SpecContext) {
		_, others := list(ctx)
		slices.Sort(others)
		passNamed(ctx, harness.Sample("conformance", 30, others))
	}, limit)
})
