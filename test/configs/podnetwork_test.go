package configs_test

import (
	"context"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// ofNetwork is the timeout for a spec that may have to compile its pod network add-on first.
var ofNetwork = NodeTimeout(harness.CreateTimeout + 20*time.Minute)

var _ = DescribeTable("A CNI add-on",
	func(ctx SpecContext, a asks) {
		a.skipUnfit(ctx, harness.New())
		a.check(ctx, createText(ctx, pair+a.text))
	},
	Entry("Flannel", harness.Change, ofNetwork, asks{"networking: {cni: flannel}\n", row{
		nodes: pairNodes, checks: []check{hasNetwork("flannel"), carries(v4), reachesHost, grows, carries(v4), keepsNetwork("flannel")},
	}}),
	Entry("Flannel, dual-stack", ofNetwork, asks{"networking: {cni: flannel, ipFamily: dual}\n", row{
		nodes: pairNodes, needs: []need{ipv6}, checks: []check{carries(v4, v6)},
	}}),
	Entry("Flannel, IPv6 only", ofNetwork, asks{"networking: {cni: flannel, ipFamily: ipv6}\n", row{
		nodes: pairNodes, needs: []need{ipv6}, checks: []check{carries(v6)},
	}}),
	Entry("Flannel, installed in a cluster created with cni: none", ofNetwork, asks{"networking: {cni: none}\n", row{
		nodes: pairNodes, unready: true, checks: []check{gets("flannel"), carries(v4), grows, carries(v4)},
	}}),
)

var reachesHost = check{"pods reach the host by name", func(ctx SpecContext, c *made) { harness.ExpectHostByName(ctx, c.Cluster) }}

// hasNetwork checks that a cluster reports the named pod network and runs no other.
func hasNetwork(name string) check {
	return check{"the pod network is " + name, func(ctx SpecContext, c *made) {
		var all []struct{ Name, CNI string }
		c.Must(ctx, "get", "clusters", "-o", "json").Decode(&all)
		Expect(all).To(ContainElement(struct{ Name, CNI string }{c.Name, name}))
		for _, n := range c.Nodes(ctx) {
			Expect(strings.Fields(c.MustExec(ctx, n.Name, "ls", "/etc/cni/net.d"))).To(Equal([]string{"10-" + name + ".conflist"}))
		}
	}}
}

// keepsNetwork checks that the pod network add-on cannot be uninstalled.
func keepsNetwork(name string) check {
	return check{name + " stays", func(ctx SpecContext, c *made) {
		r := c.Run(ctx, "addon", "uninstall", name, "--cluster", c.Name)
		Expect(r.Code).To(Equal(4), r.String())
		Expect(c.NotReady(ctx)).To(BeEmpty())
	}}
}

// gets installs a pod network and checks that the nodes become Ready.
func gets(name string) check {
	return check{"installing " + name, func(ctx SpecContext, c *made) {
		c.Must(ctx, "addon", "install", name, "--cluster", c.Name)
		Eventually(ctx, func(ctx context.Context) ([]string, error) { return c.NotReady(ctx) }).WithTimeout(settle).Should(BeEmpty())
	}}
}

// grows adds a worker and checks that it becomes Ready.
var grows = check{"adding a worker", func(ctx SpecContext, c *made) {
	Expect(c.Must(ctx, "node", "add", "--cluster", c.Name).Lines()).To(Equal([]string{c.node("worker-2")}))
	Expect(c.NotReady(ctx)).To(BeEmpty())
}}
