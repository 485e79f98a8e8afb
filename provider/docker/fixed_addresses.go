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

// addrsLabel records a container's fixed IP addresses when Docker cannot assign them on the
// container's network. The node then configures the addresses itself at boot.
const addrsLabel = "io.kluster.docker.addresses"

// fixAddrs moves the fixed IP addresses from req to addrsLabel if Docker might reject them. Before
// 29.1, Docker rejects them if the network was created without an explicit subnet, as kind's is.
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

// allowsFixedAddrs reports whether a network's subnet was definitely configured by the user. A
// subnet with a gateway and no IP range is ambiguous, because Docker's automatic subnets look like
// that. The result is then false, which is safe: nodes configure their addresses themselves.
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
