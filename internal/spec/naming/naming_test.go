package naming

import (
	"testing"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestNames(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{Kluster.Node("a", nodespec.RoleWorker, 12), "a-worker-12"},
		{Kluster.Node("a", nodespec.RoleControlPlane, 1), "a-control-plane-1"},
		{Kluster.LoadBalancer("a"), "a-lb"},
		{Kluster.Context("a"), "kluster-a"},
		{Kind.Node("a", nodespec.RoleControlPlane, 1), "a-control-plane"},
		{Kind.Node("a", nodespec.RoleControlPlane, 2), "a-control-plane2"},
		{Kind.Node("a", nodespec.RoleWorker, 1), "a-worker"},
		{Kind.Node("a", nodespec.RoleWorker, 12), "a-worker12"},
		{Kind.LoadBalancer("a"), "a-external-load-balancer"},
		{Kind.Context("a"), "kind-a"},
		{Kind.Labels("a", nodespec.RoleLoadBalancer)["io.x-k8s.kind.role"], "external-load-balancer"},
		{Kind.Labels("a", nodespec.RoleWorker)["io.x-k8s.kind.role"], "worker"},
		{Kind.Labels("a", nodespec.RoleWorker)["io.x-k8s.kind.cluster"], "a"},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
	if Kind.PublishesOnNode(3) || !Kind.PublishesOnNode(1) || Kluster.PublishesOnNode(1) {
		t.Error("the API is published by the wrong machine")
	}
}
