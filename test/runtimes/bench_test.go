package runtimes_test

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// These specs only report: "make bench BENCH=swap" prints their rows. BEFORE names another binary.
var _ = Describe("The swap benchmark", Ordered, harness.Bench, func() {
	var totals []time.Duration
	binaries := []struct{ title, file string }{{"this binary", ""}}
	if before := os.Getenv("BEFORE"); before != "" {
		binaries = append(binaries, struct{ title, file string }{"BEFORE", before})
	}
	for _, binary := range binaries {
		It("swaps three control planes with "+binary.title, func(ctx SpecContext) {
			k := harness.New()
			k.Bin = cmp.Or(binary.file, k.Bin)
			c := createWithAllRuntimes(ctx, k)
			writer := harness.StartCounter(ctx, c)
			var total time.Duration
			table := "| Swap to | Time | Write gap |\n|---|---|---|\n"
			for _, to := range []string{"cri-o", "cri-dockerd", "containerd"} {
				writer.Mark()
				r := c.Must(ctx, way{to: to}.swap(c.Name, "--all")...)
				GinkgoWriter.Print(r.Stderr)
				total += r.Took
				table += fmt.Sprintf("| %s | %.1f s | %.2f s |\n", to, r.Took.Seconds(), writer.Verify(ctx, to).Gap.Seconds())
			}
			AddReportEntry(binary.title, table)
			totals = append(totals, total)
			if len(totals) == 2 {
				AddReportEntry("ratio to BEFORE", fmt.Sprintf("%.2f", totals[0].Seconds()/totals[1].Seconds()))
			}
		}, createLimit)
	}

	It("swaps three control planes from containerd 1.7", func(ctx SpecContext) {
		k := harness.New()
		for _, runtime := range []string{cri.Containerd, cri.CRIO} { // so that no swap builds an image
			k.Must(ctx, "build", "node-image", "--runtime", runtime)
		}
		m := create(ctx, "", "--nodes", "3", "--runtime", "containerd@1.7")
		m.Deploy(ctx, m.ns, m.script("idle", "trap exit TERM; sleep 3600 & wait"))
		swap := func(to string) float64 { return m.Must(ctx, way{to: to}.swap(m.Name, "--all")...).Took.Seconds() }

		newer, back, other := swap("containerd@2.4"), swap("containerd@1.7"), swap(cri.CRIO)

		AddReportEntry("from containerd 1.7", fmt.Sprintf("%.1f s to 2.4, %.1f s back, %.1f s to CRI-O: ratio %.2f",
			newer, back, other, newer/other))
	}, createLimit)

	It("starts three control planes", func(ctx SpecContext) {
		var clusters []*harness.Cluster
		for _, binary := range binaries {
			k := harness.New()
			k.Bin = cmp.Or(binary.file, k.Bin)
			c := createWithAllRuntimes(ctx, k)
			harness.App{Databases: []string{"db"}, Replicas: 3}.Deploy(ctx, c, "1")
			c.Must(ctx, "stop", c.Name)
			clusters = append(clusters, c)
		}

		const rounds = 3
		took := make([][]time.Duration, len(clusters))
		for range rounds {
			for i, c := range clusters {
				took[i] = append(took[i], c.Must(ctx, "start", c.Name).Took)
				c.Must(ctx, "stop", c.Name)
			}
		}
		var medians []float64
		for i, times := range took {
			medians = append(medians, slices.Sorted(slices.Values(times))[rounds/2].Seconds())
			AddReportEntry("start with "+binaries[i].title, fmt.Sprintf("median %.1f s of %v", medians[i], times))
		}
		if len(medians) == 2 {
			AddReportEntry("ratio of start to BEFORE", fmt.Sprintf("%.2f", medians[0]/medians[1]))
		}
	}, createLimit)

	It("swaps three control planes with 2 GB of images", func(ctx SpecContext) {
		const large = "kluster.test/large:1"
		c := createWithAllRuntimes(ctx, harness.New())
		c.Must(ctx, "load", "--cluster", c.Name, "--archive", randomImage(large, 20))
		r := c.Must(ctx, way{to: "cri-o"}.swap(c.Name, "--all")...)
		GinkgoWriter.Print(r.Stderr)
		c.MustExec(ctx, c.Name+"-control-plane-3", "crictl", "inspecti", large)
		AddReportEntry("2 GB of images", fmt.Sprintf("%.1f s, peak memory %d MB", r.Took.Seconds(), r.PeakMemory/1e6))
	}, createLimit)
})

// createWithAllRuntimes creates a cluster whose swaps need no download or build.
func createWithAllRuntimes(ctx context.Context, k *harness.Kluster) *harness.Cluster {
	GinkgoHelper()
	image := k.Must(ctx, "build", "node-image", "--runtime", strings.Join(cri.Names(), ",")).Lines()
	Expect(image).To(HaveLen(1))
	name := harness.Name("runtime")
	DeferCleanup(k.Delete, name)
	return k.Create(ctx, name, "--nodes", "3", "--image", image[0])
}
