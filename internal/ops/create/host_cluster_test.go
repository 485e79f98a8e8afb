package create

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

// usualHost is a host cluster that uses the default pod and Service subnets.
type usualHost struct{ provider.HostCluster }

func (usualHost) Ranges(context.Context) ([]netip.Prefix, error) {
	return []netip.Prefix{netip.MustParsePrefix("10.96.0.0/12"), netip.MustParsePrefix("10.244.0.0/16")}, nil
}

func TestFitHostCluster(t *testing.T) {
	p := clustertest.Engine(t)
	p.HostCluster = usualHost{}
	cfg := clustertest.Config(t, "c", 1)
	_, err := fitHostCluster(t.Context(), clustertest.Env(t, p), cfg)
	if got := fmt.Sprint(cfg.Networking.PodSubnets, cfg.Networking.ServiceSubnets); err != nil || got != "[10.248.0.0/16] [10.249.0.0/16]" {
		t.Errorf("default subnets became %s, %v", got, err)
	}
	for want, ask := range map[string]func(*clusterconfig.Cluster){
		"mounts":        func(c *clusterconfig.Cluster) { c.Nodes[0].Mounts = []clusterconfig.Mount{{}} },
		"ports":         func(c *clusterconfig.Cluster) { c.Nodes[0].Ports = []clusterconfig.PortMapping{{}} },
		"registry":      func(c *clusterconfig.Cluster) { c.Registries.Local = &clusterconfig.LocalRegistry{} },
		"load balancer": func(c *clusterconfig.Cluster) { c.Networking.APIBalancer = "nginx" },
		"IPv6":          func(c *clusterconfig.Cluster) { c.Networking.IPFamily = "dual" },
		"overlaps":      func(c *clusterconfig.Cluster) { c.Asked.Networking.PodSubnet = "10.244.0.0/16" },
	} {
		opt := Options{Config: clustertest.Config(t, "c", 1), NoKubeconfig: true}
		ask(opt.Config)
		before := len(p.Calls())
		_, err := Run(t.Context(), clustertest.Env(t, p), opt)
		if calls := p.Calls()[before:]; failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), want) || len(calls) > 0 {
			t.Errorf("%s: got %v after %v", want, err, calls)
		}
	}
}
