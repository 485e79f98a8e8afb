package sequences_test

import (
	"context"
	"flag"
	"fmt"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/sequence"
)

var (
	count       = flag.Int("steps", 40, "number of random steps; -ginkgo.seed selects them")
	named       = flag.String("commands", "", "comma-separated commands to run instead of random ones")
	rowCount    = flag.Int("rows", 4, "number of rows from the workload table; -ginkgo.seed selects them")
	nodes       = flag.Int("nodes", 2, "number of nodes at the start")
	nodeRuntime = flag.String("runtime", "containerd", "container runtime at the start")
	upgradeFrom = flag.String("upgrade-from", "v1.36.8", "Kubernetes version at the start; if empty, there is no upgrade")
)

// shortRows is the number of workloads in the short sequence.
const shortRows = 3

func TestSequences(t *testing.T) {
	harness.GatherOnFailure()
	harness.RunSuite(t, "kluster: sequences of commands")
}

var _ = Describe("An application answers its first request", func() {
	It("after each command of a short sequence", func(ctx SpecContext) {
		opt := sequence.Options{Seed: 1, Nodes: 1, Runtime: "containerd", Kubernetes: defaultVersion(ctx)}
		steps, err := sequence.Named(opt, []string{
			"load", "swap", "registry", "reset-hard", "add-worker", "remove-data", "restart-node", "remove-node",
			"stop-start", "reset-volumes", "snapshot", "fork",
		})
		Expect(err).NotTo(HaveOccurred())
		run(ctx, steps, drawRows(opt.Seed, shortRows), "LABELS='!long'")
	})

	It("after each command of a random sequence", harness.Long, func(ctx SpecContext) {
		opt := sequence.Options{Seed: uint64(GinkgoRandomSeed()), Nodes: *nodes, Runtime: *nodeRuntime}
		opt.Kubernetes = defaultVersion(ctx)
		if *upgradeFrom != "" {
			opt.UpgradeTo = opt.Kubernetes
			opt.Kubernetes = *upgradeFrom
		}
		steps := sequence.Random(opt, *count)
		if *named != "" {
			var err error
			steps, err = sequence.Named(opt, strings.Split(*named, ","))
			Expect(err).NotTo(HaveOccurred())
		}
		again := fmt.Sprintf("-ginkgo.seed=%d -nodes=%d -runtime=%s -upgrade-from=%s -steps=%d -commands=%s -rows=%d",
			opt.Seed, *nodes, *nodeRuntime, *upgradeFrom, *count, *named, *rowCount)
		run(ctx, steps, drawRows(opt.Seed, *rowCount), "LABELS=long ARGS='"+again+"'")
	})
})

func defaultVersion(ctx context.Context) string {
	GinkgoHelper()
	var planned struct{ KubernetesVersion string }
	harness.New().Must(ctx, "create", harness.Name("seq"), "--dry-run", "-o", "json").Decode(&planned)
	return planned.KubernetesVersion
}
