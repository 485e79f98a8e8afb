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

	"github.com/kluster-project/kluster/provider"
)

// addrsLabel is the label that records a container's fixed addresses if its network does not
// support fixed addresses. The node then configures the addresses itself at boot.
const addrsLabel = "io.kluster.docker.addresses"

// fixAddrs moves the fixed addresses in req to addrsLabel if the network may reject them. Docker
// before 29.1 rejects fixed addresses on a network created without an explicit subnet, such as
// kind's.
func (p *Provider) fixAddrs(ctx context.Context, spec provider.NodeSpec, req *request) error {
	if len(spec.Addrs) == 0 || spec.Network == "" {
		return nil
	}
	existing, err := p.api.NetworkInspect(ctx, spec.Network, network.InspectOptions{})
	if err = explain(err); errors.Is(err, provider.ErrNotFound) {
		return nil // the network may be created before the node starts
	}
	if err != nil {
		return fmt.Errorf("looking up network %q: %w", spec.Network, err)
	}
	if allowsFixedAddrs(existing) {
		return nil
	}
	req.network.EndpointsConfig[spec.Network] = &network.EndpointSettings{}
	var texts []string
	for _, a := range spec.Addrs {
		texts = append(texts, a.String())
	}
	req.addLabel(addrsLabel, strings.Join(texts, " "))
	return nil
}

// allowsFixedAddrs reports whether a network is known to have a user-configured subnet. A subnet
// chosen by Docker always has a gateway and no IP range. A user-configured subnet can look the
// same. The result is then false, and nodes configure their addresses themselves.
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
	return addrs
}
