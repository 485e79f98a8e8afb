package configs_test

import (
	. "github.com/onsi/ginkgo/v2"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// pair configures one control plane node and one worker.
const pair = "nodes: [{role: control-plane}, {role: worker}]\n"

// asks holds the text of a configuration file and the expected results.
type asks struct {
	text string
	row
}

// Node names without the cluster name prefix.
var (
	single    = []string{"control-plane-1"}
	pairNodes = []string{"control-plane-1", "worker-1"}
)

var _ = DescribeTable("A control plane and a worker",
	func(ctx SpecContext, a asks) {
		a.skipUnfit(ctx, harness.New())
		a.check(ctx, createText(ctx, pair+a.text))
	},
	Entry("with dual-stack networking", harness.Change, limit, asks{"networking: {ipFamily: dual}\n", row{
		nodes: pairNodes, needs: []need{ipv6}, checks: []check{addressed(v4, v6), carries(v4, v6)},
	}}),
	Entry("with IPv6 only", limit, asks{"networking: {ipFamily: ipv6}\n", row{
		nodes: pairNodes, needs: []need{ipv6}, checks: []check{addressed(v6), carries(v6)},
	}}),
	Entry("with kube-proxy on nftables", limit, asks{"networking: {kubeProxyMode: nftables}\n", row{
		nodes: pairNodes, checks: []check{proxyMode("nftables"), carries(v4)},
	}}),
	Entry("without kube-proxy", limit, asks{"networking: {kubeProxyMode: none}\n", row{
		nodes: pairNodes, unproxied: true, checks: []check{noProxy, said},
	}}),
	Entry("without a pod network", limit, asks{"networking: {cni: none}\n", row{
		nodes: pairNodes, unready: true, checks: []check{proxyMode("iptables"), said},
	}}),
)

var _ = Describe("A node with limits", func() {
	It("reports allocatable resources that match its limits", limit, func(ctx SpecContext) {
		c := createText(ctx, "nodes: [{role: control-plane}, {role: worker, cpus: \"1\", memory: 2Gi}]\n")
		row{nodes: pairNodes, checks: []check{limited("worker-1", "1", "2Gi")}}.check(ctx, c)
	})
})
