package cli

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/hostport"
	"github.com/kluster-project/kluster/provider"
)

// Ports are always the same two.
func (f *fakeClusters) Ports(context.Context, string) ([]hostport.Info, error) {
	return []hostport.Info{
		{Address: "127.0.0.1", HostPort: 8080, Port: 80},
		{Address: "127.0.0.1", HostPort: 9090, Port: 90, Removable: true},
	}, nil
}

// AddPorts adds none that stays; port 7777 is taken.
func (f *fakeClusters) AddPorts(_ context.Context, _ string, ports []clusterconfig.PortMapping) ([]hostport.Info, error) {
	var added []hostport.Info
	for _, p := range ports {
		if p.HostPort == 7777 {
			return nil, fmt.Errorf("port 7777: %w", provider.ErrPortTaken)
		}
		added = append(added, hostport.Info{Address: orDefault(p.ListenAddress, "127.0.0.1"), HostPort: p.HostPort, Port: p.ContainerPort, Removable: true})
	}
	return added, nil
}

func (f *fakeClusters) RemovePorts(ctx context.Context, name string, ports []netip.AddrPort) ([]string, error) {
	have, err := f.Ports(ctx, name)
	var gone []string
	for _, p := range ports {
		i := slices.IndexFunc(have, func(h hostport.Info) bool { return h.HostPort == int(p.Port()) && h.Removable })
		if i < 0 {
			return nil, failure.New(fmt.Sprintf("%v cannot go", p.Port()), failure.Exit(failure.CodeUsage))
		}
		gone = append(gone, have[i].Name())
	}
	return gone, err
}
