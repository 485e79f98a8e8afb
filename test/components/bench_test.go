package components_test

import (
	"fmt"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func median(times []time.Duration) float64 {
	return slices.Sorted(slices.Values(times))[len(times)/2].Seconds()
}

// This spec only reports: "make bench BENCH=components" prints its table.
var _ = It("benchmarks component set against create", harness.Bench, func(ctx SpecContext) {
	const times = 5
	var creates []time.Duration
	for range times {
		k, name := harness.New(), harness.Name("component")
		DeferCleanup(k.Delete, name)
		creates = append(creates, k.Must(ctx, "create", "--name", name, "--nodes", "1").Took)
		k.Delete(ctx, name)
	}
	l := create(ctx, "--nodes", "1")
	table := fmt.Sprintf("create: %.1f s\n| Component | Time | Share | Target |\n|---|---|---|---|\n", median(creates))
	for _, row := range []struct {
		name, arg string
		target    float64
	}{
		{"runc", "runc=" + l.save("runc", l.MustExec(ctx, l.node, "cat", "/usr/local/sbin/runc")), 0.2},
		{"kubelet", l.marked(ctx, "kubelet"), 0.5},
		{"containerd", l.marked(ctx, "containerd"), 0.5},
		{"kube-apiserver", l.marked(ctx, "kube-apiserver"), 1},
	} {
		var sets []time.Duration
		for range times {
			sets = append(sets, l.component(ctx, "set", row.arg).Took)
			l.component(ctx, "reset")
		}
		table += fmt.Sprintf("| %s | %.1f s | %.2f | %v |\n", row.name, median(sets), median(sets)/median(creates), row.target)
	}
	AddReportEntry("medians of five", table)
}, createLimit)
