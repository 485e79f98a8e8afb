// Package prepare_test tests the prepare section of the configuration and its flags.
package prepare_test

import (
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestPrepare(t *testing.T) { harness.RunSuite(t, "kluster: prepared clusters") }

func init() { harness.GatherOnFailure() }

// app keeps running if it has an argument, and exits otherwise.
const app = `package main

import (
	"os"
	"time"
)

func main() { time.Sleep(time.Duration(len(os.Args)-1) * time.Hour) }
`

var _ = Describe("kluster create", func() {
	var k *harness.Kluster
	var name string
	limit := SpecTimeout(10 * time.Minute)
	BeforeEach(func() {
		k, name = harness.New(), harness.Name("prepare")
		DeferCleanup(k.Delete, name)
	})
	get := func(ctx SpecContext, object, field string) string {
		GinkgoHelper()
		return k.Must(ctx, "kubectl", "--cluster", name, "--", "get", object, "-o", "jsonpath={"+field+"}", "-n", "shop").Stdout
	}

	It("returns when the images, manifests and kustomizations are ready", harness.Change, limit, func(ctx SpecContext) {
		archive, err := harness.ProgramImage(ctx, GinkgoT().TempDir(), "kluster.test/prepared:v1", app)
		Expect(err).NotTo(HaveOccurred())
		k.Create(ctx, name, "--config", "testdata/cluster.yaml", "--load", archive)

		Expect(get(ctx, "job/migrate", ".status.succeeded")).To(Equal("1"))
		Expect(get(ctx, "deployment/web", ".status.availableReplicas")).To(Equal("1"))
		Expect(get(ctx, "widget/first", ".metadata.name")).To(Equal("first"))
		Expect(get(ctx, "configmaps", ".items[*].data.MODE")).To(Equal("dev"))
	})

	It("fails if a Job fails, although its TTL deletes it", limit, func(ctx SpecContext) {
		archive, err := harness.ProgramImage(ctx, GinkgoT().TempDir(), "kluster.test/failing:v1", "package main\n\nfunc main() { panic(1) }\n")
		Expect(err).NotTo(HaveOccurred())
		r := k.Run(ctx, "create", name, "--load", archive, "--manifest", "testdata/failing-job.yaml")
		Expect(r.Code).To(Equal(1), r.String())
		Expect(r.Stderr).To(MatchRegexp(`Job migrate \(from .*\) failed: BackoffLimitExceeded`))
	})

	It("names a failing Deployment with its events, and keeps the cluster", limit, func(ctx SpecContext) {
		r := k.Run(ctx, "create", name, "--manifest", "testdata/broken.yaml")
		GinkgoWriter.Println(r.Stderr)
		Expect(r.Code).To(Equal(1), r.String())
		Expect(r.Stderr).To(MatchRegexp(`Deployment broken \(from .*broken.yaml\) failed: ProgressDeadlineExceeded`))
		Expect(r.Stderr).To(ContainSubstring("event: Warning ErrImageNeverPull Pod/broken-"))
		k.Must(ctx, "kubectl", "--cluster", name, "--", "get", "deployment", "broken")
	})
})
