package nodes_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const ipv6 = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
nodes:
- {role: control-plane, taints: []}
networking: {ipFamily: ipv6}
`

// kinds lists single-node clusters with non-default configurations.
var kinds = []struct {
	name string
	args []string
	file string // a config file to use instead of args
	// runtime is the container runtime of all nodes.
	runtime string
}{
	{"with cri-dockerd", []string{"--nodes", "1", "--runtime", "cri-dockerd"}, "", "docker"},
	{"with CRI-O", []string{"--nodes", "1", "--runtime", "cri-o"}, "", "cri-o"},
	{"with IPv6 only", nil, ipv6, "containerd"},
	{"that is hardened", []string{"--nodes", "1", "--hardened"}, "", "containerd"},
}

// Each spec adds and removes a worker and a control plane.
var _ = Describe("Adding nodes to a cluster", func() {
	for _, kind := range harness.Sample("kinds", 1, kinds) {
		It(kind.name, func(ctx SpecContext) {
			args := kind.args
			if kind.file != "" {
				args = harness.Config(kind.file)
			}
			e, m := harness.SpecEngine(ctx), create(ctx, args...)
			first, worker, second := m.Name+"-control-plane-1", m.Name+"-worker-1", m.Name+"-control-plane-2"
			before := m.things(ctx, e, first)
			Expect(m.node(ctx, "add")).To(Equal([]string{worker}))
			Expect(m.node(ctx, "add", "--role", "control-plane")).To(Equal([]string{second}))
			Expect(m.runtimes(ctx)).To(Equal(map[string]string{first: kind.runtime, worker: kind.runtime, second: kind.runtime}))
			m.voters(ctx, 2)
			m.told(ctx, e)
			m.usable(ctx, worker, second)
			m.node(ctx, "remove", "control-plane-2", "--force")
			m.node(ctx, "remove", "worker-1", "--force")
			m.voters(ctx, 1)
			Expect(m.things(ctx, e, first)).To(Equal(before))
		}, createLimit)
	}
})
