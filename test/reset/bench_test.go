package reset_test

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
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

// fourApps are part of the benchmark's checkpoint.
var fourApps = repeat(4, `{apiVersion: apps/v1, kind: Deployment, metadata: {name: app#, namespace: default}, spec: {selector: {matchLabels: {app: app#}},
  template: {metadata: {labels: {app: app#}}, spec: {terminationGracePeriodSeconds: 1, containers: [{name: c, image: BUSYBOX, command: [sleep, "1000000"]}]}}}}`)

func (s *subject) deletePods(ctx context.Context) {
	GinkgoHelper()
	s.kubectl(ctx, "delete pods --all")
	s.kubectl(ctx, "wait --for condition=Available --timeout 5m --all deployment")
}

func median(times []time.Duration) float64 {
	return slices.Sorted(slices.Values(times))[len(times)/2].Seconds()
}

var benchRows = []struct {
	name  string
	test  func(*subject, context.Context)
	flags []string
}{
	{"changed nothing", func(s *subject, ctx context.Context) { s.run(ctx, "reset") }, nil},
	{"created 3 namespaces, 200 objects and a CRD with 50 resources", (*subject).makeObjects, nil},
	{"also ran 10 pods with a PVC and a Service", (*subject).runPods, nil},
	{"did the same, with `--hard`", (*subject).runPods, []string{"--hard"}},
	{"deleted the pods of four Deployments", (*subject).deletePods, nil},
}

// This spec only reports: "make bench BENCH=reset" prints its table. BEFORE names another binary,
// which takes turns on a cluster of its own.
var _ = It("benchmarks resets against a create", harness.Bench, func(ctx SpecContext) {
	const times = 5
	var creates []time.Duration
	for range times {
		k, name := harness.New(), harness.Name("reset")
		DeferCleanup(k.Delete, name)
		creates = append(creates, k.Must(ctx, "create", name).Took)
		k.Delete(ctx, name)
	}
	var subjects []*subject
	for _, binary := range []string{harness.New().Bin, os.Getenv("BEFORE")} {
		if binary == "" {
			continue
		}
		k, name := harness.New(), harness.Name("reset")
		k.Bin = binary
		DeferCleanup(k.Delete, name)
		s := newSubject(ctx, k.Create(ctx, name))
		s.apply(ctx, fourApps)
		s.prepare(ctx)
		subjects = append(subjects, s)
	}
	table := fmt.Sprintf("create: %.1f s\n| After a test that | Reset | Fraction of a create | Ratio to BEFORE |\n|---|---|---|---|\n", median(creates))
	for _, row := range benchRows {
		resets := make([][]time.Duration, len(subjects))
		for range times {
			for i, s := range subjects {
				row.test(s, ctx)
				resets[i] = append(resets[i], s.Must(ctx, append([]string{"reset", "--cluster", s.Name}, row.flags...)...).Took)
				Expect(s.differences(ctx)).To(BeEmpty())
			}
		}
		took, ratio := median(resets[0]), "-"
		if len(subjects) > 1 {
			ratio = fmt.Sprintf("%.2f", took/median(resets[1]))
		}
		table += fmt.Sprintf("| %s | %.2f s | %.2f | %s |\n", row.name, took, took/median(creates), ratio)
	}
	AddReportEntry("medians of five", table)
}, NodeTimeout(time.Hour))
