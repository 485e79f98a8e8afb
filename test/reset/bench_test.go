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

// installOperator adds a pod that publishes a new CA at each start, behind a Service.
func (s *subject) installOperator(ctx context.Context) {
	GinkgoHelper()
	s.run(ctx, "load", must(harness.ProgramImage(ctx, GinkgoT().TempDir(), writerImage, writerSource)))
	s.apply(ctx, namespace("base"))
	s.kubectl(ctx, "-n base create configmap site")
	s.allowWriter(ctx)
	s.apply(ctx, fmt.Sprintf(writer, "hook", ""))
	s.kubectl(ctx, "-n base expose deployment hook --port 80")
	s.kubectl(ctx, "-n base rollout status deployment/hook --timeout 3m")
}

func (s *subject) installVolume(ctx context.Context) {
	GinkgoHelper()
	s.apply(ctx, fmt.Sprintf(database, "standard"))
	s.kubectl(ctx, "-n base rollout status statefulset/db --timeout 5m")
	s.kubectl(ctx, "-n base exec db-0 -- dd if=/dev/urandom of=/data/saved bs=1M count=1000")
}

func (s *subject) installApps(ctx context.Context) {
	GinkgoHelper()
	s.apply(ctx, fourApps)
	s.kubectl(ctx, "wait --for condition=Available --timeout 5m --all deployment")
}

// benchRows run in order. install adds to the checkpoint.
var benchRows = []struct {
	name          string
	install, test func(*subject, context.Context)
	flags         []string
}{
	{name: "No pods; no change", test: func(s *subject, ctx context.Context) { s.run(ctx, "reset") }},
	{name: "No pods; 3 namespaces, 200 objects and a CRD with 50 resources", test: (*subject).makeObjects},
	{name: "No pods; also 10 pods with a PVC and a Service", test: (*subject).runPods},
	{name: "An operator; those objects", install: (*subject).installOperator, test: (*subject).makeObjects},
	{name: "Also a volume of 1 GB; those objects", install: (*subject).installVolume, test: (*subject).makeObjects},
	{name: "The same, with `--hard`", test: (*subject).makeObjects, flags: []string{"--hard"}},
	{name: "Also four Deployments; their pods deleted", install: (*subject).installApps, test: (*subject).deletePods},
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
		subjects = append(subjects, newSubject(ctx, k.Create(ctx, name)))
	}
	table := fmt.Sprintf("create: %.1f s\n| Checkpoint; test | Reset | Fraction of a create | Ratio to BEFORE |\n|---|---|---|---|\n", median(creates))
	for _, row := range benchRows {
		for _, s := range subjects {
			if row.install != nil {
				row.install(s, ctx)
				s.run(ctx, "checkpoint")
			}
		}
		resets := make([][]time.Duration, len(subjects))
		for range times {
			for i, s := range subjects {
				row.test(s, ctx)
				resets[i] = append(resets[i], s.Must(ctx, append([]string{"reset", "--cluster", s.Name}, row.flags...)...).Took)
				Expect(s.run(ctx, "diff").Stdout).To(BeEmpty())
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
