package create

import (
	"crypto/rand"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/addrplan"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// onShared reserves the name and the addresses of a cluster on the shared network "kind".
func onShared(t *testing.T, p provider.Provider, name string, nodes int) (*provision.Placed, error) {
	t.Helper()
	cfg := clustertest.Config(t, name, nodes)
	cfg.Naming, cfg.SharedNetwork = naming.Kind, "kind"
	for i := range cfg.Nodes {
		cfg.Nodes[i].Name = naming.Kind.Node(name, nodespec.RoleControlPlane, i+1)
	}
	c := creating(clustertest.Env(t, p), cfg)
	c.batch.ID = rand.Text()
	c.batch.Labels = map[string]string{nodespec.LabelCluster: name, nodespec.LabelCreation: c.batch.ID}
	imaged := provision.NewImaged(c.batch)
	for _, n := range cfg.Nodes {
		imaged.Image[n.Name] = clustertest.Image
	}
	b, err := c.reserveName(t.Context(), imaged, &site{})
	if err != nil {
		return nil, err
	}
	return b, c.createNetwork(t.Context(), b, &site{})
}

// TestClustersShareANetwork concurrently creates as many clusters as the shared network has room
// for.
func TestClustersShareANetwork(t *testing.T) {
	p := clustertest.Engine(t)
	subnet := netip.MustParsePrefix("172.19.0.0/20")
	if _, err := p.CreateNetwork(t.Context(), provider.NetworkSpec{Name: "kind", Subnets: []netip.Prefix{subnet}}); err != nil {
		t.Fatal(err)
	}
	var group errgroup.Group
	all := make([]*provision.Placed, 4)
	for i := range all {
		group.Go(func() (err error) {
			all[i], err = onShared(t, p, fmt.Sprint("c", i), 1)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	var taken []netip.Prefix
	for _, c := range all {
		part := c.Facts.Subnets[0]
		if addrplan.OverlapsAny(part, taken) || !subnet.Overlaps(part) || !part.Contains(c.Addrs[c.Cfg.Nodes[0].Name][0]) {
			t.Errorf("%s has %v, and others %v", c.Cfg.Name, c.Facts.Subnets, taken)
		}
		taken = append(taken, part)
	}
	_, err := onShared(t, p, "more", 1)
	if err == nil || !strings.Contains(err.Error(), "network kind (172.19.0.0/20) has no free subnet") {
		t.Errorf("one more: %v", err)
	}
}

// TestSharedNetworkIsCreatedAndKept checks that the first cluster creates the shared network, and
// that removing the cluster keeps the network.
func TestSharedNetworkIsCreatedAndKept(t *testing.T) {
	p := clustertest.Engine(t)
	c, err := onShared(t, p, "c", 3)
	if err != nil {
		t.Fatal(err)
	}
	if err := removeCreated(t.Context(), c.Batch); err != nil {
		t.Fatal(err)
	}
	nets, err := p.Networks(t.Context(), nil)
	if err != nil || len(nets) != 1 || nets[0].Name != "kind" || len(nets[0].Subnets) != 2 || nets[0].Subnets[0].Bits() != 16 {
		t.Errorf("networks %+v, %v", nets, err)
	}
}

// TestSharedNetworkAvoidsThatOfAnotherEngine covers Podman on a host where Docker has a network
// "kind" too.
func TestSharedNetworkAvoidsThatOfAnotherEngine(t *testing.T) {
	docker, err := sharedNetwork(t.Context(), clustertest.Env(t, clustertest.Engine(t)), &clusterconfig.Cluster{SharedNetwork: "kind"}, &site{})
	if err != nil {
		t.Fatal(err)
	}
	p := clustertest.Engine(t)
	if _, err := p.CreateNetwork(t.Context(), provider.NetworkSpec{Name: "docker's", Subnets: docker.Subnets}); err != nil {
		t.Fatal(err)
	}
	podman, err := sharedNetwork(t.Context(), clustertest.Env(t, p), &clusterconfig.Cluster{SharedNetwork: "kind"}, &site{})
	if err != nil || len(podman.Subnets) != 2 {
		t.Errorf("got %v, %v; want an IPv4 and an IPv6 subnet", podman.Subnets, err)
	}
}

// TestWhoPublishesTheAPI checks which container publishes the API when kind's naming is used. A
// single control plane node publishes it on kind's port. With several, the load balancer does.
func TestWhoPublishesTheAPI(t *testing.T) {
	for nodes, want := range map[int]string{1: "c-control-plane", 3: "c-external-load-balancer"} {
		p := clustertest.Engine(t)
		c, err := onShared(t, p, "c", nodes)
		if err != nil {
			t.Fatal(err)
		}
		spec, err := (&blueprint{batch: &provision.Rendered{Placed: c}, site: &site{}}).nodeSpec(t.Context(), c.Cfg.Nodes[0])
		if err != nil {
			t.Fatal(err)
		}
		if _, err := p.CreateNode(t.Context(), spec); err != nil {
			t.Fatal(err)
		}
		machines, err := clustertest.Env(t, p).Select(t.Context(), provider.Selector{nodespec.LabelCluster: "c"})
		if err != nil {
			t.Fatal(err)
		}
		if server, err := cluster.InternalServer(machines); err != nil || server != "https://"+want+":6443" {
			t.Errorf("%d control planes: %s, %v", nodes, server, err)
		}
		found, err := p.Nodes(t.Context(), provider.Selector{naming.KindClusterLabel: "c"})
		if balancer := nodes > 1; err != nil || len(found) != len(machines) && balancer || len(found) != 1 && !balancer {
			t.Errorf("%d control planes: kind's labels are on %d of %d machines, %v", nodes, len(found), len(machines), err)
		}
	}
}

func TestOwnNetworkOfAnotherClusterIsNotShared(t *testing.T) {
	p := clustertest.Engine(t)
	spec := provider.NetworkSpec{Name: "kind", Labels: map[string]string{nodespec.LabelCluster: "kind"}, Subnets: []netip.Prefix{netip.MustParsePrefix("172.19.0.0/16")}}
	if _, err := p.CreateNetwork(t.Context(), spec); err != nil {
		t.Fatal(err)
	}
	if _, err := onShared(t, p, "c", 1); err == nil || !strings.Contains(err.Error(), `belongs to cluster "kind"`) {
		t.Errorf("got %v", err)
	}
}
