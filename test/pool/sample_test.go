package pool_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster"
	"github.com/kluster-project/kluster/klustertest"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// compareVariable adds a second run of the sample suite, which creates a cluster for every test.
const compareVariable = "KLUSTER_POOL_COMPARE"

const operatorSource = `package main

import "net/http"

func main() { panic(http.ListenAndServe(":80", nil)) }
`

// operatorPool returns the options for clusters that have the chart in testdata/operator.
func operatorPool(ctx context.Context, k *harness.Kluster) klustertest.Options {
	GinkgoHelper()
	const image = "kluster.test/operator:v1"
	harness.Helm(ctx)
	archive := must(harness.ProgramImage(ctx, GinkgoT().TempDir(), image, operatorSource))
	return privatePool(k, fmt.Sprintf("prepare: {images: [%q], charts: [{chart: %q, namespace: operator, values: {image: %q, replicas: 2}}]}",
		archive, must(filepath.Abs("testdata/operator")), image))
}

var _ = Describe("A sample operator suite", harness.Long, func() {
	var k *harness.Kluster
	var options klustertest.Options
	setUp := func(ctx SpecContext) {
		k = harness.New()
		options = operatorPool(ctx, k)
	}

	Context("with klustertest", Ordered, func() {
		var name string
		BeforeAll(setUp)
		BeforeAll(func() { deleteAfterwards(k, &name) })
		timeSamples("with klustertest", func(context.Context) *harness.Cluster {
			l := klustertest.Cluster(GinkgoT(), options)
			name = l.Name()
			return connect(k, name, l.Config)
		})
	})

	if os.Getenv(compareVariable) == "" {
		return
	}
	Context("with a create per test", Ordered, func() {
		BeforeAll(setUp)
		timeSamples("with a create per test", func(ctx context.Context) *harness.Cluster {
			engine := must(kluster.Connect(ctx, options.Engine))
			c := must(engine.Create(ctx, kluster.CreateOptions{Name: harness.Name("sample"), ConfigFile: options.ConfigFile}))
			DeferCleanup(c.Delete)
			return connect(k, c.Name(), must(c.RESTConfig(ctx)))
		})
	})
})

// timeSamples adds the sample tests to an Ordered container and reports their total time. Each test
// runs twice, and its second run fails if it sees objects from the first.
func timeSamples(how string, cluster func(context.Context) *harness.Cluster) {
	var began time.Time
	var waited time.Duration
	var count int
	BeforeAll(func() { began = time.Now() })
	AfterAll(func() {
		AddReportEntry("sample suite "+how, fmt.Sprintf("%d tests in %v, of which %v waiting for clusters",
			count, time.Since(began).Round(time.Second), waited.Round(time.Second)))
	})
	for round := range 2 {
		for _, s := range samples {
			It(fmt.Sprintf("%s (%d)", s.name, round+1), func(ctx SpecContext) {
				asked := time.Now()
				c := cluster(ctx)
				waited += time.Since(asked)
				count++
				Expect(c.Client.AppsV1().Deployments("operator").Get(ctx, "operator", metav1.GetOptions{})).To(HaveField("Status.ReadyReplicas", BeEquivalentTo(2)))
				s.run(ctx, c)
			}, SpecTimeout(10*time.Minute))
		}
	}
}
