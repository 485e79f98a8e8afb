package pool_test

import (
	"context"
	"fmt"
	"os"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster"
	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
	"github.com/kluster-project/kluster/klustertest"
)

// compareVariable adds a second run of the sample suite, which creates a cluster for every test.
const compareVariable = "KLUSTER_POOL_COMPARE"

var _ = Describe("A sample operator suite", Label("long"), func() {
	Context("with klustertest", Ordered, func() {
		var k *harness.Kluster
		var options klustertest.Options
		var name string
		BeforeAll(func() {
			k = harness.New()
			options = privatePool(k)
			deleteAfterwards(k, &name)
		})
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
		timeSamples("with a create per test", func(ctx context.Context) *harness.Cluster {
			k := harness.New()
			options := privatePool(k)
			engine, err := kluster.Connect(ctx, options.Engine)
			Expect(err).NotTo(HaveOccurred())
			c, err := engine.Create(ctx, kluster.CreateOptions{Name: harness.Name("sample"), ConfigFile: options.ConfigFile})
			Expect(err).NotTo(HaveOccurred())
			DeferCleanup(c.Delete)
			config, err := c.RESTConfig(ctx)
			Expect(err).NotTo(HaveOccurred())
			return connect(k, c.Name(), config)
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
				s.run(ctx, c)
			}, SpecTimeout(10*time.Minute))
		}
	}
}
