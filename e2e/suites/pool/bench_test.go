package pool_test

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	. "github.com/onsi/ginkgo/v2"

	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
)

func median(times []time.Duration) float64 {
	return slices.Sorted(slices.Values(times))[len(times)/2].Seconds()
}

// This spec only reports: "make bench BENCH=pool" prints its table.
var _ = It("benchmarks leases against a create", harness.Long, Label("bench"), func(ctx SpecContext) {
	const times = 5
	k := harness.New()
	var creates, leases, resets, reloads []time.Duration
	for range times {
		name := harness.Name("bench")
		DeferCleanup(k.Delete, name)
		creates = append(creates, k.Must(ctx, "create", name).Took)
		k.Must(ctx, "delete", name)
	}

	operator := newRebuilt(ctx, "")
	p := newCommandPool(k, operator.prepare())
	c, _ := p.lease(ctx)
	for i := range times {
		dirty(ctx, c)
		p.release(ctx)
		p.awaitClean(ctx)
		_, r := p.lease(ctx)
		leases = append(leases, r.Took)
		resets = append(resets, k.Must(ctx, "reset", "--cluster", c.Name).Took)

		p.release(ctx)
		p.awaitClean(ctx)
		operator.build(ctx, strconv.Itoa(i))
		_, r = p.lease(ctx)
		reloads = append(reloads, r.Took)
		GinkgoWriter.Print(r.Stderr)
	}

	table := fmt.Sprintf("create of one node: %.1f s\n| Operation | Time | Share of a create |\n|---|---|---|\n", median(creates))
	for _, row := range []struct {
		name  string
		times []time.Duration
	}{
		{"Lease of a cluster that has had time to reset", leases},
		{"Reset of an unchanged cluster", resets},
		{"First lease after a change to the operator's image", reloads},
	} {
		table += fmt.Sprintf("| %s | %.2f s | 1/%.1f |\n", row.name, median(row.times), median(creates)/median(row.times))
	}
	AddReportEntry("medians of five", table)
}, NodeTimeout(time.Hour))
