package reset_test

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
)

func (s *subject) makeObjects(ctx context.Context) {
	GinkgoHelper()
	s.apply(ctx, repeat(3, namespace("n#"))+"\n---\n"+gadgetCRD)
	s.kubectl(ctx, "wait --for condition=Established crd/gadgets.example.com")
	Expect(s.try(ctx, applying(
		repeat(100, "{apiVersion: v1, kind: ConfigMap, metadata: {name: c#, namespace: n0}, data: {a: b}}"),
		repeat(100, "{apiVersion: v1, kind: Secret, metadata: {name: s#, namespace: n1}, stringData: {a: b}}"),
		repeat(50, "{apiVersion: example.com/v1, kind: Gadget, metadata: {name: g#, namespace: n2}}"),
	))).To(BeTrue())
}

func (s *subject) runPods(ctx context.Context) {
	GinkgoHelper()
	s.makeObjects(ctx)
	s.apply(ctx, fmt.Sprintf(sleepers, 10))
	s.kubectl(ctx, "rollout status deployment/sleeper --timeout 5m")
}

func median(times []time.Duration) time.Duration {
	return slices.Sorted(slices.Values(times))[len(times)/2]
}

// This spec only reports: "make bench BENCH=reset" prints its table.
var _ = It("benchmarks reset against delete and create --from", harness.Long, Label("bench"), func(ctx SpecContext) {
	const times = 5
	rows := []struct {
		name   string
		target float64
		test   func(*subject, context.Context)
		flags  []string
	}{
		{"changed nothing", 0.05, func(*subject, context.Context) {}, nil},
		{"made 3 namespaces, 200 objects and a CRD with 50 resources", 0.2, (*subject).makeObjects, nil},
		{"also ran 10 pods with a claim and a Service", 0.5, (*subject).runPods, nil},
		{"did the same, with `--hard`", 0.9, (*subject).runPods, []string{"--hard"}},
	}
	s := create(ctx)
	s.prepare(ctx)
	file := filepath.Join(GinkgoT().TempDir(), "base.kluster")
	s.run(ctx, "snapshot", "save", "base", "--volumes", "--to", file)
	resets := make([][]time.Duration, len(rows))
	var recreates []time.Duration
	for range times {
		for i, row := range rows {
			row.test(s, ctx)
			resets[i] = append(resets[i], s.reset(ctx, append([]string{"reset"}, row.flags...)...).took)
		}
	}
	for range times {
		recreates = append(recreates, s.Must(ctx, "delete", s.Name).Took+s.Must(ctx, "create", "--from", file).Took)
	}
	table := fmt.Sprintf("delete and create --from: %.1f s\n| After a test that | Reset | Share | Target |\n|---|---|---|---|\n", median(recreates).Seconds())
	for i, row := range rows {
		took := median(resets[i]).Seconds()
		table += fmt.Sprintf("| %s | %.2f s | %.3f | %v |\n", row.name, took, took/median(recreates).Seconds(), row.target)
	}
	AddReportEntry("medians of five", table)
}, NodeTimeout(time.Hour))
