package docs_test

import (
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("docs/networking.md", func() {
	It("connects two clusters, and deletes one without disturbing the other", func(ctx SpecContext) {
		east, west, network := harness.Name("east"), harness.Name("west"), harness.Name("mesh")
		names := strings.NewReplacer("east", east, "west", west, "mesh", network)
		text := names.Replace(section("networking.md", "Connect several clusters"))

		sh := shell{kluster: harness.New(), dir: GinkgoT().TempDir()}
		DeferCleanup(func(ctx SpecContext) {
			sh.kluster.Delete(ctx, east)
			sh.kluster.Delete(ctx, west)
			sh.must(ctx, "docker network rm "+network)
		})
		for _, step := range steps(text) {
			Expect(sh.must(ctx, step.command)).To(HaveSuffix(step.output))
		}

		clusters, urls := map[string]*harness.Cluster{}, map[string]string{}
		for _, name := range []string{east, west} {
			c, err := harness.Connect(sh.kluster, name)
			Expect(err).NotTo(HaveOccurred())
			c.RunPod(ctx, "default", harness.Pod(name, "", harness.Web(c.Image(ctx, "agnhost"))))
			service := c.Expose(ctx, "default", harness.Service("web", name, corev1.ServiceTypeLoadBalancer))
			clusters[name], urls[name] = c, "http://"+harness.BalancerIP(service)+"/hostname"
			harness.Answers(ctx, urls[name], Equal(name))
		}
		reaches := func(from, to string) {
			GinkgoHelper()
			Expect(clusters[from].PodExec(ctx, "default", from, "curl", "-sS", urls[to])).To(HaveField("Stdout", to))
			Expect(clusters[from].PodExec(ctx, "default", from, "curl", "-sSk", fmt.Sprintf("https://%s-lb:16443/readyz", to))).To(HaveField("Stdout", "ok"))
		}
		reaches(east, west)
		reaches(west, east)

		sh.kluster.Delete(ctx, east) // the cluster that created the network
		Expect(harness.SpecEngine(ctx).Leftovers(ctx, east)).To(BeEmpty())
		reaches(west, west)
		Expect(harness.Get(ctx, urls[west])).To(Equal(west))
	}, SpecTimeout(limit))
})
