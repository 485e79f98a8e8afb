// Package smoke_test runs the smoke suite, a sample of the Kubernetes conformance specs.
package smoke_test

import (
	"context"
	"os"
	"path/filepath"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestSmoke(t *testing.T) { harness.RunSuite(t, "kluster: the smoke suite") }

func init() { harness.GatherOnFailure() }

// mayBuild includes the time to compile the Kubernetes specs, which happens once per host.
var mayBuild = NodeTimeout(time.Hour)

const unusualCluster = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
nodes:
- role: control-plane
- role: worker
- {role: worker, taints: [{key: example.com/gpu, effect: NoSchedule}]}
patches:
  kubeadm: [{kind: ClusterConfiguration, networking: {dnsDomain: corp.test}}]
`

func expectSmokePasses(ctx context.Context, k *harness.Kluster, args ...string) {
	GinkgoHelper()
	evidence, err := os.MkdirTemp("", "kluster-smoke-") // kept if the spec fails
	Expect(err).NotTo(HaveOccurred())
	dir := filepath.Join(evidence, "report")
	k.Must(ctx, append([]string{"e2e", "run", "--suite", "smoke", "--report-dir", dir}, args...)...)

	result, _, err := report.Load(dir)
	Expect(err).NotTo(HaveOccurred())
	Expect(result.Specs).To(And(HaveLen(14), HaveEach(HaveField("State", report.Passed))))
	Expect(os.RemoveAll(evidence)).To(Succeed())
}

var _ = Describe("The smoke suite", func() {
	It("passes on three control planes", harness.Gate, func(ctx SpecContext) {
		// Compile before the lease, so that the pool can pause the cluster meanwhile.
		harness.New().Must(ctx, "e2e", "run", "--suite", "smoke", "--create", "--dry-run")
		c := harness.Lease(ctx, 3)
		expectSmokePasses(ctx, c.Kluster, "--cluster", c.Name)
		Expect(c.MustExec(ctx, "control-plane-1", "crictl", "images")).NotTo(ContainSubstring("sample-apiserver"))
	}, mayBuild)

	It("passes on a temporary cluster with a reserved node and another domain, which is deleted", func(ctx SpecContext) {
		k, name := harness.New(), harness.Name("smoke")
		DeferCleanup(k.Delete, name)
		config := filepath.Join(GinkgoT().TempDir(), "cluster.yaml")
		Expect(os.WriteFile(config, []byte(unusualCluster), 0o600)).To(Succeed())
		expectSmokePasses(ctx, k, "--create", "--name", name, "--config", config)
		Expect(harness.SpecEngine(ctx).Leftovers(ctx, name)).To(BeEmpty())
	}, mayBuild)
})
