package pool_test

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// maintainers returns the background processes of the pools in a cache directory.
func maintainers(cache string) []int {
	var pids []int
	for _, dir := range must(filepath.Glob("/proc/[0-9]*")) {
		args, _ := os.ReadFile(dir + "/cmdline") // the process may have exited
		env, _ := os.ReadFile(dir + "/environ")
		if bytes.HasSuffix(args, []byte("\x00pool\x00maintain\x00")) && bytes.Contains(env, []byte("KLUSTER_CACHE="+cache+"\x00")) {
			pids = append(pids, must(strconv.Atoi(filepath.Base(dir))))
		}
	}
	return pids
}

var _ = Describe("The background reset", Ordered, func() {
	var k *harness.Kluster
	var p *commandPool
	var cache string

	killMaintainers := func(ctx context.Context) {
		GinkgoHelper()
		for _, pid := range maintainers(cache) {
			Expect(syscall.Kill(pid, syscall.SIGKILL)).To(Succeed())
		}
		Eventually(ctx, maintainers).WithArguments(cache).Should(BeEmpty())
	}
	expectClean := func(ctx context.Context) {
		GinkgoHelper()
		c, r := p.lease(ctx)
		Expect(r.Stderr).NotTo(ContainSubstring("replacing cluster"))
		Expect(k.Must(ctx, "diff", "--cluster", c.Name).Stdout).To(BeEmpty())
		Expect(k.Must(ctx, "fault", "list", "--cluster", c.Name, "-o", "json").Stdout).To(MatchJSON("[]"))
		Expect(c.Client.AppsV1().Deployments("kube-system").Get(ctx, "coredns", metav1.GetOptions{})).To(HaveField("Status.ReadyReplicas", BeNumerically(">", 0)))
		p.release(ctx)
	}

	BeforeAll(func() {
		// Each cache directory has its own background process.
		k, cache = harness.New(), GinkgoT().TempDir()
		k.Env = append(k.Env, "KLUSTER_CACHE="+cache)
		p = newCommandPool(k)
	})

	It("cleans a released cluster, so that the next lease changes nothing", func(ctx SpecContext) {
		c, _ := p.lease(ctx)
		dirty(ctx, c)
		p.release(ctx)
		p.awaitClean(ctx)
		Expect(k.Must(ctx, "diff", "--cluster", c.Name).Stdout).To(BeEmpty())

		By("noticing a change to the idle cluster")
		dirty(ctx, c)
		expectClean(ctx)
	}, SpecTimeout(10*time.Minute))

	// A deleted Deployment makes the reset run every step.
	steps := []string{"stop", "restore", "stage etcd", "swap etcd", "control plane", "start", "compare", "services"}
	for _, step := range harness.Sample("steps of the reset", 2, steps) {
		It("never hands out a dirty cluster if it is killed at "+step, func(ctx SpecContext) {
			c, _ := p.lease(ctx)
			dirty(ctx, c)
			Expect(c.Client.AppsV1().Deployments("kube-system").Delete(ctx, "coredns", metav1.DeleteOptions{})).To(Succeed())
			if slices.Contains([]string{"stage etcd", "swap etcd", "control plane"}, step) { // these need the hard path
				Expect(c.Client.CoreV1().Services("kube-system").Delete(ctx, "kube-dns", metav1.DeleteOptions{})).To(Succeed())
			}
			k.Must(ctx, "fault", "cpu", "control-plane-1", "--cpus=1", "--for=10m", "--detach", "--cluster", c.Name)
			killMaintainers(ctx)

			held := filepath.Join(GinkgoT().TempDir(), "held")
			k.HeldAt(step, held).Must(ctx, "pool", "release", c.Name)
			Eventually(ctx, func() string { return held }).Should(BeAnExistingFile())
			killMaintainers(ctx)
			Expect(p.entry(ctx).Clean).To(BeFalse())
			expectClean(ctx)
		}, SpecTimeout(10*time.Minute))
	}

	It("does not block kluster delete, and then exits", func(ctx SpecContext) {
		c, _ := p.lease(ctx)
		dirty(ctx, c)
		killMaintainers(ctx)
		held := filepath.Join(GinkgoT().TempDir(), "held")
		k.HeldAt("stop", held).Must(ctx, "pool", "release", c.Name)
		Eventually(ctx, func() string { return held }).Should(BeAnExistingFile())
		k.Must(ctx, "delete", c.Name)
		Expect(os.Remove(held)).To(Succeed())

		Eventually(ctx, p.entry).Should(BeZero())
		p.name = ""
		Eventually(ctx, maintainers).WithArguments(cache).Should(BeEmpty())
		Expect(harness.SpecEngine(ctx).Leftovers(ctx, c.Name)).To(BeEmpty())
	}, SpecTimeout(10*time.Minute))
})
