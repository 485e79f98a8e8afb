package faults_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// kinds lists cluster configurations that differ from the suite's shared cluster.
var kinds = []struct {
	name string
	args []string
	file string // a config file to use instead of args
}{
	{"with CRI-O", []string{"--control-planes", "1", "--workers", "2", "--runtime", "cri-o"}, ""},
	{"with IPv6 only", nil, `apiVersion: kluster.dev/v1alpha1
kind: Cluster
nodes:
- {role: control-plane}
- {role: worker, count: 2}
networking: {ipFamily: ipv6}
`},
}

// hurt creates a cluster that replaces the suite's shared cluster until the spec ends.
func hurt(ctx SpecContext, args []string, file string) {
	GinkgoHelper()
	if file != "" {
		args = harness.Config(file)
	}
	usual := c
	k := &harness.Kluster{Bin: usual.Bin, Kubeconfig: usual.Kubeconfig}
	name := harness.Name("faults-kind")
	DeferCleanup(func(ctx SpecContext) {
		c = usual
		k.Delete(ctx, name)
	})
	c = k.Create(ctx, name, args...)
}

// Only network faults depend on the cluster's configuration.
var _ = Describe("Network faults", Serial, func() {
	for _, kind := range harness.Sample("kinds", 1, kinds) {
		It("work in a cluster "+kind.name, func(ctx SpecContext) {
			hurt(ctx, kind.args, kind.file)
			canTalk(ctx, worker(1), worker(2), true)
			ns := c.Namespace(ctx)
			pods := c.DeployEverywhere(ctx, ns, harness.DaemonSet("web", harness.Web(c.Image(ctx, "agnhost"))))
			asks := func(ctx context.Context) bool {
				return c.Exec(ctx, worker(1), "curl", "-sS", "--noproxy", "*", "-m", "2",
					"http://"+at(pods[worker(2)].Status.PodIP, harness.WebPort)+"/hostname").Code == 0
			}
			Eventually(ctx, asks).WithTimeout(late).Should(BeTrue())

			By("injecting a partition")
			begin(ctx, "partition", "worker-1", "--for", "10m")
			canTalk(ctx, worker(1), worker(2), false)
			Expect(asks(ctx)).To(BeFalse(), "pods")
			clearAll(ctx)
			canTalk(ctx, worker(1), worker(2), true)
			Eventually(ctx, asks).WithTimeout(late).Should(BeTrue())

			By("injecting latency")
			before, _ := ping(ctx, worker(1), worker(2), 10)
			begin(ctx, "latency", "worker-1", "--from", "worker-2", "--delay", "80ms", "--for", "10m")
			slow, _ := ping(ctx, worker(1), worker(2), 20)
			report("round trip before", before)
			report("round trip with 80 ms", slow)
			Expect(slow).To(BeNumerically("~", 80*time.Millisecond+before, 40*time.Millisecond))
			clearAll(ctx)

			By("injecting packet loss")
			losesPackets(ctx)
			nothingInside(ctx)
			nothingLeft(ctx)
		}, NodeTimeout(harness.CreateTimeout+10*time.Minute))
	}
})

// Three faults use all six tags, which span two bytes of the IPv6 header.
var _ = DescribeTable("Partitions of pods cut both IP families", Serial, func(ctx SpecContext, cni string) {
	hurt(ctx, []string{"--control-planes", "1", "--workers", "2", "--cni", cni, "--set", "networking.ipFamily=dual"}, "")
	ns := c.Namespace(ctx)
	web := harness.Web(c.Image(ctx, "agnhost"))
	server := c.RunPod(ctx, ns, harness.Pod("server", controlPlane(), web))
	answers := func(ctx context.Context, client string) (count int) {
		for _, addr := range server.Status.PodIPs {
			if c.PodExec(ctx, ns, client, "curl", "-s", "-m", "3", "http://"+at(addr.IP, harness.WebPort)).Code == 0 {
				count++
			}
		}
		return count
	}
	for _, client := range []string{controlPlane(), worker(1), worker(2)} {
		c.RunPod(ctx, ns, harness.Pod(client, client, web))
		Eventually(ctx, answers).WithArguments(client).WithTimeout(late).Should(Equal(2))
		begin(ctx, "partition", "--pods", ns+"/"+client, "--from-pods", ns+"/server", "--for", "10m")
		Expect(answers(ctx, client)).To(BeZero(), client)
	}
	clearAll(ctx)
	Expect(answers(ctx, worker(1))).To(Equal(2))
}, Entry("with the default pod network", "default"), Entry("with Flannel", "flannel"))
