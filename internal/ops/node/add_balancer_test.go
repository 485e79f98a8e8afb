package node

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Added control planes share the virtual address, and the load balancer keeps forwarding to it.
func TestVirtualAddressIsSharedByControlPlanesThatAreAdded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := growBehind(t, "keepalived", 1)
		before := g.file("c-lb", nodespec.LoadBalancerConfig)
		const bare = "bare:1"
		clustertest.Hold(t, g.Fake, bare, clustertest.Booted, nodespec.Manifest{Kubernetes: "v1.36.3", Runtimes: []string{"containerd"}})
		_, err := g.add(t.Context(), AddOptions{Role: nodespec.RoleControlPlane, Image: bare})
		if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "--api-balancer keepalived") {
			t.Errorf("of an image without keepalived: %v", err)
		}
		if _, err := g.add(t.Context(), AddOptions{Role: nodespec.RoleControlPlane, Count: 2}); err != nil {
			t.Fatal(err)
		}
		for _, n := range g.controlPlanes(t) {
			node, err := n.Config(t.Context())
			if err != nil || !strings.HasSuffix(before, " "+node.VirtualAddr.String()+":6443") {
				t.Errorf("%s shares %s, %v, and the load balancer has\n%s", n.Name, node.VirtualAddr, err, before)
			}
		}
		if after := g.file("c-lb", nodespec.LoadBalancerConfig); after != before {
			t.Errorf("the load balancer has other backends now:\n%s", after)
		}
	})
}
