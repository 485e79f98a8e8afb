package kind_test

import (
	"context"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// output polls the output of kubectl.
func (k *kind) output(ctx context.Context, args ...string) AsyncAssertion {
	return Eventually(ctx, func(ctx context.Context) (string, error) { return k.kubectl(ctx, args...) }).WithTimeout(harness.BalancerTimeout)
}

var _ = Describe("MetalLB", func() {
	It("gives way to cloud-provider-kind", limit, func(ctx SpecContext) {
		k := newKind(ctx)
		k.Must(ctx, "create", "cluster")
		Expect(k.kubectl(ctx, "create", "service", "loadbalancer", "web", "--tcp=80")).To(ContainSubstring("created"))
		k.output(ctx, "get", "service", "web", "-o", "jsonpath={.metadata.annotations}").Should(ContainSubstring("metallb.io"))

		By("claiming the Service as a cloud provider's service controller does")
		const claim = `{"metadata": {"finalizers": ["service.kubernetes.io/load-balancer-cleanup"]}}`
		Expect(k.kubectl(ctx, "patch", "service", "web", "--patch", claim)).To(ContainSubstring("patched"))
		k.output(ctx, "get", "service", "web", "-o", "jsonpath={.metadata.annotations}").ShouldNot(ContainSubstring("metallb.io"))
		Expect(k.kubectl(ctx, "get", "deployments,daemonsets,pods", "--namespace=metallb-system", "-o", "name")).To(BeEmpty())
	})

	It("can be turned off", limit, func(ctx SpecContext) {
		k := newKind(ctx)
		k.Env = append(k.Env, "KLUSTER_KIND_LOAD_BALANCER=none")
		k.Must(ctx, "create", "cluster")
		conf, err := k.e.Exec(ctx, k.cluster+"-control-plane", "cat", nodespec.NodeFile)
		Expect(err).NotTo(HaveOccurred())
		Expect(conf.Stdout).To(And(ContainSubstring(`"podSubnets"`), Not(ContainSubstring(`"balancerAddrs"`))))
	})
})
