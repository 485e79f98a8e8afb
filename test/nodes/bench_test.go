package nodes_test

import (
	"fmt"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// This spec only reports: "make bench BENCH=start" prints its figures.
var _ = It("starts three control planes as fast as it creates them", harness.Bench, func(ctx SpecContext) {
	const rounds = 3
	harness.New().Must(ctx, "build", "node-image")

	var creates, stops, starts []float64
	for range rounds {
		began := time.Now()
		m := create(ctx, "--nodes", "3")
		m.Deploy(ctx, "default", harness.Deployment("created", 1, harness.Idle(m.busybox)))
		creates = append(creates, time.Since(began).Seconds())

		stops = append(stops, m.Must(ctx, "stop", m.Name).Took.Seconds())

		began = time.Now()
		m.Must(ctx, "start", m.Name)
		m.Deploy(ctx, "default", harness.Deployment("started", 1, harness.Idle(m.busybox)))
		starts = append(starts, time.Since(began).Seconds())
		m.Delete(ctx)
	}

	slices.Sort(creates)
	slices.Sort(starts)
	AddReportEntry("seconds until a new Deployment is available",
		fmt.Sprintf("create %.1f, start %.1f: ratio of the medians %.2f", creates, starts, starts[rounds/2]/creates[rounds/2]))
	AddReportEntry("seconds to stop", fmt.Sprintf("%.1f", stops))
}, createLimit)
