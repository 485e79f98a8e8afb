package pool_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"time"

	. "github.com/onsi/ginkgo/v2"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func median(times []time.Duration) float64 {
	return slices.Sorted(slices.Values(times))[len(times)/2].Seconds()
}

// leaseAgain returns how long a lease takes after the background reset.
func (p *commandPool) leaseAgain(ctx context.Context) time.Duration {
	GinkgoHelper()
	p.k.Must(ctx, "kubectl", "--cluster", p.name, "--", "create", "namespace", "dirty")
	p.release(ctx)
	p.awaitClean(ctx)
	_, r := p.lease(ctx)
	return r.Took
}

// This spec only reports: "make bench BENCH=pool" prints its table. BEFORE names another binary, whose
// leases alternate with those of the one under test.
var _ = It("benchmarks leases against a create", harness.Bench, func(ctx SpecContext) {
	const times = 5
	k := harness.New()
	var creates, leases, earlier, resets, reloads []time.Duration
	for range times {
		name := harness.Name("bench")
		DeferCleanup(k.Delete, name)
		creates = append(creates, k.Must(ctx, "create", name).Took)
		k.Must(ctx, "delete", name)
	}

	operator := newRebuilt(ctx, "")
	p := newCommandPool(k, operator.prepare())
	c, _ := p.lease(ctx)
	var before *commandPool
	if bin := os.Getenv("BEFORE"); bin != "" {
		// With one cache, this binary's background process would reset both clusters.
		env := []string{"KLUSTER_CACHE=" + GinkgoT().TempDir()}
		before = newCommandPool(&harness.Kluster{Bin: bin, Kubeconfig: k.Kubeconfig, Env: env}, operator.prepare())
		before.lease(ctx)
	}
	for i := range times {
		for range 3 {
			if before != nil {
				earlier = append(earlier, before.leaseAgain(ctx))
			}
			leases = append(leases, p.leaseAgain(ctx))
		}
		resets = append(resets, k.Must(ctx, "reset", "--cluster", c.Name).Took)

		p.release(ctx)
		p.awaitClean(ctx)
		operator.build(ctx, strconv.Itoa(i))
		_, r := p.lease(ctx)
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
	if before != nil {
		table += fmt.Sprintf("a lease takes %.2f of BEFORE's %.2f s\n", median(leases)/median(earlier), median(earlier))
	}
	AddReportEntry("medians of five, and of 15 clean leases", table)
}, NodeTimeout(time.Hour))
