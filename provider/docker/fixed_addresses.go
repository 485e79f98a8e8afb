package docker

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/provider"
)

// addrsLabel records a container's fixed IP addresses. Podman does not report them, and Docker forgets them
// when the container is reconnected. If the engine does not assign them, the node configures them itself.
const addrsLabel = "io.kluster.docker.addresses"

// fitNetwork adjusts req if the node's network does not exist yet or does not allow fixed IPs.
// Docker before 29.1 rejects fixed IPs on a network without an explicit subnet, such as kind's.
func (p *Provider) fitNetwork(ctx context.Context, spec provider.NodeSpec, req *request) error {
	interim := p.traits.interimNetwork
	if spec.Network == "" || len(spec.Addrs) == 0 && interim == "" {
		return nil
	}
	existing, err := p.api.NetworkInspect(ctx, spec.Network, network.InspectOptions{})
	switch err := explain(err); {
	case errors.Is(err, provider.ErrNotFound), err == nil && existing.Name != spec.Network: // engines also match a prefix of an ID
		if interim != "" {
			req.deferNetwork(interim, spec.Aliases)
		}
	case err != nil:
		return fmt.Errorf("looking up network %q: %w", spec.Network, err)
	case !p.traits.alwaysFixesAddrs && !allowsFixedAddrs(existing):
		req.network.EndpointsConfig[spec.Network] = endpointOf(nil, spec.Aliases)
	}
	if len(spec.Addrs) > 0 {
		req.addLabel(addrsLabel, strings.Join(xslices.Map(spec.Addrs, netip.Addr.String), " "))
	}
	return nil
}

// allowsFixedAddrs reports whether a network was created with an explicit subnet, which fixed IPs
// require. It assumes that Docker chose any subnet that has a gateway but no IP range. A wrong
// guess is harmless: the nodes then configure their addresses themselves.
func allowsFixedAddrs(n network.Inspect) bool {
	return slices.ContainsFunc(n.IPAM.Config, func(pool network.IPAMConfig) bool {
		subnet, err := netip.ParsePrefix(pool.Subnet)
		return err == nil && subnet.Addr().Is4() && (pool.IPRange != "" || pool.Gateway == "")
	})
}

// fixedAddrs returns a container's fixed addresses, IPv4 first.
func fixedAddrs(c container.InspectResponse) []netip.Addr {
	var texts []string
	if c.Config != nil {
		texts = strings.Fields(c.Config.Labels[addrsLabel])
	}
	for _, end := range c.NetworkSettings.Networks {
		if end != nil && end.IPAMConfig != nil {
			texts = append(texts, end.IPAMConfig.IPv4Address, end.IPAMConfig.IPv6Address)
		}
	}
	var addrs []netip.Addr
	for _, text := range texts {
		if addr, err := netip.ParseAddr(text); err == nil {
			addrs = append(addrs, addr)
		}
	}
	slices.SortFunc(addrs, netip.Addr.Compare)
	return slices.Compact(addrs)
}
