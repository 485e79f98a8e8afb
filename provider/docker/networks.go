package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/network"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/provider"
)

// Bridge driver options.
const (
	optionMTU        = "com.docker.network.driver.mtu"
	optionMasquerade = "com.docker.network.bridge.enable_ip_masquerade"
)

// Networks implements provider.Provider.
func (p *Provider) Networks(ctx context.Context, sel provider.Selector) ([]provider.Network, error) {
	list, err := p.api.NetworkList(ctx, network.ListOptions{Filters: labelFilter(sel)})
	if err != nil {
		return nil, fmt.Errorf("listing networks: %w", explain(err))
	}
	networks := make([]provider.Network, 0, len(list))
	for _, n := range list {
		networks = append(networks, networkOf(n))
	}
	return networks, nil
}

func networkOf(n network.Inspect) provider.Network {
	out := provider.Network{ID: n.ID, Name: n.Name, Labels: n.Labels}
	for _, pool := range n.IPAM.Config {
		if subnet, err := netip.ParsePrefix(pool.Subnet); err == nil {
			out.Subnets = append(out.Subnets, subnet)
		}
		// Some Docker versions report the gateway in CIDR notation.
		text, _, _ := strings.Cut(pool.Gateway, "/")
		if gateway, err := netip.ParseAddr(text); err == nil {
			out.Gateways = append(out.Gateways, gateway)
		}
	}
	return out
}

// CreateNetwork implements provider.Provider. Each subnet's gateway is the first address of its
// dynamic range, so it never collides with a node's fixed address.
func (p *Provider) CreateNetwork(ctx context.Context, spec provider.NetworkSpec) (provider.Network, error) {
	none := provider.Network{}
	if slices.Contains([]string{network.NetworkDefault, network.NetworkHost, network.NetworkNone, network.NetworkBridge}, spec.Name) {
		return none, failure.New(fmt.Sprintf("network name %q is reserved by Docker", spec.Name), failure.Hint("choose a different --name"))
	}
	options, err := p.networkOptions(ctx, spec)
	if err != nil {
		return none, fmt.Errorf("creating network %q: %w", spec.Name, err)
	}
	request, cancel := awaitingAnswer(ctx)
	defer cancel()
	created, err := p.api.NetworkCreate(request, spec.Name, options)
	if err != nil {
		return none, fmt.Errorf("creating network %q: %w", spec.Name, explain(err))
	}
	if err := p.removeIfDuplicate(ctx, spec.Name, created.ID); err != nil {
		return none, fmt.Errorf("creating network %q: %w", spec.Name, err)
	}
	n, err := p.api.NetworkInspect(ctx, created.ID, network.InspectOptions{})
	if err != nil {
		return none, fmt.Errorf("looking up network %q: %w", spec.Name, explain(err))
	}
	return networkOf(n), nil
}

// Connect implements provider.Connector.
func (p *Provider) Connect(ctx context.Context, id, name string, names []string) error {
	node, err := p.node(ctx, id)
	if err != nil {
		return err
	}
	// Check that the network exists, because Docker skips that check for a stopped node.
	existing, err := p.api.NetworkInspect(ctx, name, network.InspectOptions{})
	if err != nil {
		return fmt.Errorf("connecting node %q to network %q: %w", node.Name, name, explain(err))
	}
	if isOn(node, existing) {
		return nil
	}
	if err := p.Disconnect(ctx, id, name); err != nil { // drop a stale attachment with the same name
		return err
	}
	err = explain(p.api.NetworkConnect(ctx, name, id, &network.EndpointSettings{Aliases: names}))
	if err == nil || errors.Is(err, provider.ErrNameTaken) { // another process connected it first
		return nil
	}
	return fmt.Errorf("connecting node %q to network %q: %w", node.Name, name, err)
}

// isOn reports whether a node is attached to this network, as opposed to a deleted network with the
// same name.
func isOn(node provider.Node, existing network.Inspect) bool {
	id := node.NetworkIDs[existing.Name]
	return slices.Contains(node.Networks, existing.Name) && (id == "" || id == existing.ID)
}

// Disconnect implements provider.Connector.
func (p *Provider) Disconnect(ctx context.Context, id, name string) error {
	node, err := p.node(ctx, id)
	if err != nil || !slices.Contains(node.Networks, name) {
		return err
	}
	if err := p.api.NetworkDisconnect(ctx, name, id, true); err != nil {
		return fmt.Errorf("disconnecting node %q from network %q: %w", node.Name, name, explain(err))
	}
	return nil
}

func (p *Provider) networkOptions(ctx context.Context, spec provider.NetworkSpec) (network.CreateOptions, error) {
	pools, ipv6, err := ipamPools(spec)
	if err != nil {
		return network.CreateOptions{}, err
	}
	options := network.CreateOptions{
		Driver:     "bridge",
		Labels:     spec.Labels,
		EnableIPv6: &ipv6,
		IPAM:       &network.IPAM{Driver: "default", Config: pools},
		Options:    map[string]string{optionMasquerade: "true"},
	}
	mtu := strconv.Itoa(spec.MTU)
	if spec.MTU == 0 {
		mtu, err = p.defaultMTU(ctx)
	}
	if mtu != "" {
		options.Options[optionMTU] = mtu
	}
	return options, err
}

// ipamPools returns the IPAM config for spec and reports whether it includes IPv6.
func ipamPools(spec provider.NetworkSpec) (pools []network.IPAMConfig, ipv6 bool, err error) {
	for i, subnet := range spec.Subnets {
		dynamic := subnet
		if i < len(spec.Dynamic) {
			dynamic = spec.Dynamic[i]
		}
		if !subnet.Contains(dynamic.Addr()) || dynamic.Bits() < subnet.Bits() {
			return nil, false, fmt.Errorf("dynamic range %s is outside subnet %s", dynamic, subnet)
		}
		gateway := dynamic.Masked().Addr()
		if gateway == subnet.Masked().Addr() {
			gateway = gateway.Next()
		}
		pools = append(pools, network.IPAMConfig{
			Subnet: subnet.String(), IPRange: dynamic.String(), Gateway: gateway.String(),
		})
		ipv6 = ipv6 || subnet.Addr().Is6()
	}
	return pools, ipv6, nil
}

// defaultMTU returns the MTU that the daemon is configured with, or "" if none is set. Docker
// applies this MTU only to the default bridge. Other networks get 1500 unless the MTU is set
// explicitly.
func (p *Provider) defaultMTU(ctx context.Context) (string, error) {
	n, err := p.api.NetworkInspect(ctx, network.NetworkBridge, network.InspectOptions{})
	switch err := explain(err); {
	case errors.Is(err, provider.ErrNotFound):
		return "", nil
	case err != nil:
		return "", fmt.Errorf("looking up the default network: %w", err)
	}
	return n.Options[optionMTU], nil
}

// removeIfDuplicate removes the new network if an older one has the same name. Before API 1.44,
// Docker's check for duplicate names is not atomic.
func (p *Provider) removeIfDuplicate(ctx context.Context, name, id string) error {
	if !p.apiBefore("1.44") {
		return nil
	}
	list, err := p.api.NetworkList(ctx, network.ListOptions{Filters: filters.NewArgs(filters.Arg("name", name))})
	if err != nil {
		return errors.Join(explain(err), p.dropNetwork(ctx, id))
	}
	if oldestOfName(list, name) == id {
		return nil
	}
	return errors.Join(provider.ErrNameTaken, p.dropNetwork(ctx, id))
}

// oldestOfName returns the ID of the oldest network with the given name, breaking ties by the
// smaller ID. It compares names itself because Docker's filter also matches substrings.
func oldestOfName(list []network.Inspect, name string) string {
	named := slices.DeleteFunc(slices.Clone(list), func(n network.Inspect) bool { return n.Name != name })
	if len(named) == 0 {
		return ""
	}
	return slices.MinFunc(named, func(a, b network.Inspect) int { return cmp.Or(a.Created.Compare(b.Created), cmp.Compare(a.ID, b.ID)) }).ID
}

// dropNetwork removes a newly created network, even if ctx is cancelled.
func (p *Provider) dropNetwork(ctx context.Context, id string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cleanupTimeout)
	defer cancel()
	return explain(p.api.NetworkRemove(ctx, id))
}
