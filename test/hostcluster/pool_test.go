package hostcluster_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// runner returns a client with an empty cache and no container engine.
func (b *bed) runner() *harness.Kluster {
	dir := GinkgoT().TempDir()
	return &harness.Kluster{Bin: b.Bin, Kubeconfig: b.Kubeconfig, Env: append(slices.Clone(b.pods.Env), "KLUSTER_CACHE="+dir, "DOCKER_HOST=unix://"+dir+"/none")}
}

var _ = Describe("a host cluster of two workers", Ordered, func() {
	b := &bed{}
	var name string
	var clusters []string
	BeforeAll(func(ctx SpecContext) {
		harness.SuiteKluster().LocalRegistry(ctx)
		*b = *newBed(ctx, "--control-planes", "1", "--workers", "2", "--registry", "--ephemeral")
		name = harness.Name("team")
	}, limit)
	awaitClean := func(ctx context.Context) {
		GinkgoHelper()
		Eventually(ctx, func() (all []struct{ Clean bool }) {
			b.pods.Must(ctx, "pool", "list", "--pool", name, "-o", "json").Decode(&all)
			return all
		}).WithTimeout(patience).WithPolling(time.Second).Should(HaveEach(HaveField("Clean", true)))
	}

	It("keeps a pool's first cluster after the node image was pushed", limit, func(ctx SpecContext) {
		first := b.pods.Must(ctx, "pool", "run", "--pool", name, "--wait", patience.String(), "--", "sh", "-c", "echo $KLUSTER_CLUSTER").Lines()
		r := b.pods.Must(ctx, "pool", "fill", "--pool", name, "--wait", patience.String(), "-o", "name")
		clusters = r.Lines()
		Expect(clusters).To(And(HaveLen(2), ContainElements(first)))
		Expect(r.Stderr).NotTo(MatchRegexp("outdated|replacing"))
	})

	It("leases a cluster to a client without a cache or Docker", limit, func(ctx SpecContext) {
		var times []time.Duration
		for range 5 {
			awaitClean(ctx)
			runner := b.runner()
			r := runner.Must(ctx, "pool", "lease", "--pool", name, "-o", "name")
			Expect(clusters).To(ContainElements(r.Lines()))
			Expect(r.Stderr).NotTo(ContainSubstring("Starting"))
			times = append(times, r.Took)
			runner.Must(ctx, "pool", "release")
		}
		AddReportEntry("leases", fmt.Sprint(times))
	})

	It("saves the evidence of a failed command, and resets its cluster", limit, func(ctx SpecContext) {
		dir := GinkgoT().TempDir()
		r := b.runner().Run(ctx, "pool", "run", "--pool", name, "--artifacts", dir, "--",
			"sh", "-c", `"$0" kubectl -- delete deployment coredns -n kube-system; exit 7`, b.Bin)
		Expect(r.Code).To(Equal(7), r.String())
		diffs, err := filepath.Glob(dir + "/*/diff.txt")
		Expect(diffs, err).To(HaveLen(1))
		Expect(os.ReadFile(diffs[0])).To(MatchRegexp("deleted +Deployment +kube-system/coredns"))
		Expect(filepath.Join(filepath.Dir(diffs[0]), "logs", "index.html")).To(BeARegularFile())
		awaitClean(ctx)
		for _, cluster := range clusters {
			Expect(b.pods.Must(ctx, "diff", "--cluster", cluster).Stdout).To(BeEmpty())
		}
	})

	It("never hands out a cluster twice or dirty, although jobs are killed", limit, func(ctx SpecContext) {
		(&harness.Team{Kluster: b.runner(), Args: []string{"--pool", name}}).Work(ctx, 40, 5)
	})

	It("deletes the pool", limit, func(ctx SpecContext) {
		Expect(b.pods.Must(ctx, "pool", "delete", "--pool", name, "--force").Lines()).To(ConsistOf(clusters))
		Eventually(ctx, b.leftovers).WithTimeout(patience).WithPolling(2 * time.Second).Should(BeEmpty())
	})

	It("creates a cluster from a snapshot with images and volumes, and resets it", limit, func(ctx SpecContext) {
		dir, began := GinkgoT().TempDir(), time.Now()
		saved := b.nest(ctx, harness.Name("saved"))
		AddReportEntry("create", time.Since(began).String())
		archive, err := harness.ProgramImage(ctx, dir, "pods/idle:1", `package main; import "time"; func main() { time.Sleep(time.Hour) }`)
		Expect(err).NotTo(HaveOccurred())
		saved.Must(ctx, "load", "--cluster", saved.Name, "--archive", archive)
		Expect(saved.Client.CoreV1().PersistentVolumeClaims("default").Create(ctx, harness.Claim("data"), metav1.CreateOptions{})).NotTo(BeNil())
		saved.RunPod(ctx, "default", harness.ClaimPod("app", "", "data", harness.Command("pods/idle:1")))
		saved.MustExec(ctx, "control-plane-1", "sh", "-ec", "cd /var/local-path-provisioner/*_data; echo kept >file")
		saved.Must(ctx, "snapshot", "save", "base", "--cluster", saved.Name, "--to", dir+"/base.kluster")
		saved.Delete(ctx)

		fork := b.nest(ctx, harness.Name("fork"), "--from", dir+"/base.kluster")
		Expect(fork.MustExec(ctx, "control-plane-1", "sh", "-c", "cat /var/local-path-provisioner/*_data/file")).To(Equal("kept\n"))
		for _, flags := range [][]string{nil, {"--hard"}} {
			fork.DeletePod(ctx, "default", "app")
			fork.Must(ctx, append([]string{"reset", "--cluster", fork.Name}, flags...)...)
			Expect(kubectl(ctx, fork, "get", "pod", "app", "-o", "jsonpath={.status.phase}")).To(ConsistOf("Running"))
		}
	})
})
