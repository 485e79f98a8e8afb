package cluster_test

import (
	"context"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = It("The host's name resolves if the kernel refuses to rewrite headers", Serial, func(ctx SpecContext) {
	restartAgents := func(ctx context.Context, wantedRule string) {
		for _, n := range c.Nodes(ctx) {
			c.MustExec(ctx, n.Name, "systemctl", "restart", "kluster-api-proxy")
			Eventually(ctx, c.MustExec).WithArguments(n.Name, "nft", "list", "table", "inet", "kluster-host-name").
				WithTimeout(time.Minute).Should(ContainSubstring(wantedRule))
		}
		// NAT applies only to new flows, so CoreDNS must open new sockets.
		for _, verb := range []string{"restart", "status"} {
			c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "rollout", verb, "-n", "kube-system", "deployment/coredns")
		}
	}
	DeferCleanup(restartAgents, "notrack")
	harness.RefuseHeaderWrites(ctx, c)
	restartAgents(ctx, "dnat")
	harness.ExpectHostByName(ctx, c)
})
