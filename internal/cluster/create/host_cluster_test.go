package create

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/provider"
)

// usualHost has the subnets that a cluster has by default.
type usualHost struct{ provider.HostCluster }

func (usualHost) Ranges(context.Context) ([]netip.Prefix, error) {
	return []netip.Prefix{netip.MustParsePrefix("10.96.0.0/12"), netip.MustParsePrefix("10.244.0.0/16")}, nil
}

func TestFitHostCluster(t *testing.T) {
	p := clustertest.Engine(t)
	p.HostCluster = usualHost{}
	c := creating(clustertest.Manager(t, p), clustertest.Config(t, "c", 1))
	err := c.fitHostCluster(t.Context())
	if got := fmt.Sprint(c.Cfg.Networking.PodSubnets, c.Cfg.Networking.ServiceSubnets); err != nil || got != "[10.248.0.0/16] [10.249.0.0/16]" {
		t.Errorf("default subnets became %s, %v", got, err)
	}
	for want, ask := range map[string]func(*config.Cluster){
		"mounts":        func(c *config.Cluster) { c.Nodes[0].Mounts = []config.Mount{{}} },
		"ports":         func(c *config.Cluster) { c.Nodes[0].Ports = []config.PortMapping{{}} },
		"registry":      func(c *config.Cluster) { c.Registries.Local = &config.LocalRegistry{} },
		"load balancer": func(c *config.Cluster) { c.Networking.APIBalancer = "nginx" },
		"IPv6":          func(c *config.Cluster) { c.Networking.IPFamily = "dual" },
		"overlaps":      func(c *config.Cluster) { c.Asked.Networking.PodSubnet = "10.244.0.0/16" },
	} {
		opt := Options{Config: clustertest.Config(t, "c", 1), NoKubeconfig: true}
		ask(opt.Config)
		before := len(p.Calls())
		_, err := manager(t, p).Create(t.Context(), opt)
		if calls := p.Calls()[before:]; failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), want) || len(calls) > 0 {
			t.Errorf("%s: got %v after %v", want, err, calls)
		}
	}
}
