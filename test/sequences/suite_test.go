package sequences_test

import (
	"context"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/sequence"
)

const oldVersion = "v1.36.8"

func TestSequences(t *testing.T) {
	harness.GatherOnFailure()
	harness.RunSuite(t, "kluster: sequences of commands")
}

var _ = Describe("An application answers its first request", func() {
	It("after each command of a tour", harness.Change, func(ctx SpecContext) {
		opt := sequence.Options{Seed: 1, Nodes: 1, Runtime: "containerd", Kubernetes: oldVersion, UpgradeTo: defaultVersion(ctx)}
		steps, err := sequence.Named(opt, []string{
			"upgrade", "checkpoint", "load", "registry", "port", "reset-hard", "add-worker", "remove-data", "restart-node",
			"remove-node", "stop-start", "pause-resume", "certs", "reset", "snapshot", "restore", "fork",
		})
		Expect(err).NotTo(HaveOccurred())
		run(ctx, steps, drawRows(opt.Seed, 3))
	})

	for _, runtime := range harness.Sample("runtimes", 1, sequence.Runtimes) {
		It("after each command of a random sequence that starts on "+runtime, func(ctx SpecContext) {
			opt := sequence.Options{Seed: harness.Seed(), Nodes: 2, Runtime: runtime, Kubernetes: oldVersion, UpgradeTo: defaultVersion(ctx)}
			run(ctx, sequence.Random(opt, harness.Repetitions(10, 40)), drawRows(opt.Seed, 4))
		})
	}
})

func defaultVersion(ctx context.Context) string {
	GinkgoHelper()
	var planned struct{ KubernetesVersion string }
	harness.New().Must(ctx, "create", harness.Name("seq"), "--dry-run", "-o", "json").Decode(&planned)
	return planned.KubernetesVersion
}
