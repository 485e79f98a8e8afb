package pool_test

import (
	"fmt"
	"os"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("A named pool", Ordered, func() {
	var k *harness.Kluster
	var name string
	var clusters []string

	BeforeAll(func(ctx SpecContext) {
		k, name = harness.New(), harness.Name("team")
		DeferCleanup(k.Must, "pool", "delete", "--pool", name, "--force")
		clusters = k.Must(ctx, "pool", "fill", "--pool", name, "--idle", "2h", "-o", "name").Lines()
		Expect(clusters).To(HaveLen(2))
	}, NodeTimeout(10*time.Minute))

	It("serves a job with an empty cache without a create", func(ctx SpecContext) {
		job := harness.New()
		job.Env = append(job.Env, "KLUSTER_CACHE="+GinkgoT().TempDir())
		leased := job.Must(ctx, "pool", "run", "--pool", name, "--", "sh", "-c", "echo $KLUSTER_CLUSTER").Lines()
		Expect(clusters).To(ContainElements(leased[0]))
	}, SpecTimeout(5*time.Minute))

	It("never hands out a cluster twice or dirty, although jobs are killed", func(ctx SpecContext) {
		(&harness.Team{Kluster: k, Args: []string{"--pool", name}}).Work(ctx, harness.Repetitions(10, 40), 5)
	}, SpecTimeout(45*time.Minute))

	It("leaves nothing behind", func(ctx SpecContext) {
		Expect(k.Must(ctx, "pool", "delete", "--pool", name, "--force").Lines()).To(ConsistOf(clusters))
		Expect(docker.Must(ctx, "ps", "--all", "--quiet", "--filter", "name="+name).Stdout).To(BeEmpty())
		Expect(docker.Must(ctx, "volume", "ls", "--quiet", "--filter", "name="+name).Stdout).To(BeEmpty())
		for _, cluster := range clusters {
			Expect(harness.SpecEngine(ctx).Leftovers(ctx, cluster)).To(BeEmpty())
		}
	}, SpecTimeout(5*time.Minute))
})

var _ = It("A pool replaces an outdated cluster that holds its port and is being reset", func(ctx SpecContext) {
	k, manifest := harness.New(), filepath.Join(GinkgoT().TempDir(), "app.yaml")
	k.Env = append(k.Env, "KLUSTER_CACHE="+GinkgoT().TempDir()) // for a background process of its own
	write := func(name string) {
		Expect(os.WriteFile(manifest, []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: "+name+"}}"), 0o600)).To(Succeed())
	}
	write("before")
	config := fmt.Sprintf("networking: {apiServerPort: %d}\nprepare: {manifests: [%q]}", harness.FreePort(), manifest)
	p := newCommandPool(k, config)
	held := filepath.Join(GinkgoT().TempDir(), "held")
	p.k = k.HeldAt("stop", held)
	old, _ := p.lease(ctx)
	dirty(ctx, old)
	p.release(ctx)
	Eventually(ctx, func() string { return held }).Should(BeAnExistingFile())

	write("after")
	_, r := p.lease(ctx)
	Expect(r.Stderr).To(ContainSubstring("deleted the outdated cluster %q, because %s has changed", old.Name, manifest))
	Expect(harness.SpecEngine(ctx).Leftovers(ctx, old.Name)).To(BeEmpty())
}, SpecTimeout(10*time.Minute))
