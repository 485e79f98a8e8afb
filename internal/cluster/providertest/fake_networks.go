package providertest

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/provider"
)

// Networks implements provider.Provider.
func (p *Provider) Networks(ctx context.Context, sel provider.Selector) ([]provider.Network, error) {
	if err := p.begin(ctx, "Networks", ""); err != nil {
		return nil, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(p.networks), func(n provider.Network) bool {
		return !sel.Matches(n.Labels)
	}), nil
}

// CreateNetwork implements provider.Provider.
func (p *Provider) CreateNetwork(ctx context.Context, spec provider.NetworkSpec) (provider.Network, error) {
	if err := p.begin(ctx, "CreateNetwork", spec.Name); err != nil {
		return provider.Network{}, err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if err := p.clash(spec); err != nil {
		return provider.Network{}, fmt.Errorf("creating network %q: %w", spec.Name, err)
	}
	n := provider.Network{
		ID: p.nextID("network"), Name: spec.Name,
		Labels: maps.Clone(spec.Labels), Subnets: slices.Clone(spec.Subnets),
	}
	for i, subnet := range spec.Subnets {
		gateway := subnet.Masked().Addr().Next()
		if i < len(spec.Dynamic) && spec.Dynamic[i].Addr() != subnet.Addr() {
			gateway = spec.Dynamic[i].Masked().Addr()
		}
		n.Gateways = append(n.Gateways, gateway)
	}
	p.networks = append(p.networks, n)
	return n, nil
}

// Connect implements provider.Connector.
func (p *Provider) Connect(ctx context.Context, id, network string, _ []string) error {
	return p.on(ctx, "Connect", id, func(node *fakeNode) error {
		i := slices.IndexFunc(p.networks, func(n provider.Network) bool { return n.Name == network })
		if i < 0 {
			return fmt.Errorf("network %q: %w", network, provider.ErrNotFound)
		}
		node.leave(network) // drop a stale attachment with the same name
		node.join(p.networks[i])
		return nil
	})
}

// Disconnect implements provider.Connector.
func (p *Provider) Disconnect(ctx context.Context, id, network string) error {
	return p.on(ctx, "Disconnect", id, func(node *fakeNode) error { node.leave(network); return nil })
}

// The join and leave methods copy the node's network slice and map before changing them, because
// callers may still hold references to the originals.
func (n *fakeNode) join(network provider.Network) {
	n.Networks, n.NetworkIDs = append(slices.Clone(n.Networks), network.Name), maps.Clone(n.NetworkIDs)
	slices.Sort(n.Networks)
	if n.NetworkIDs == nil {
		n.NetworkIDs = map[string]string{}
	}
	n.NetworkIDs[network.Name] = network.ID
}

func (n *fakeNode) leave(network string) {
	n.Networks = slices.DeleteFunc(slices.Clone(n.Networks), func(name string) bool { return name == network })
	n.NetworkIDs = maps.Clone(n.NetworkIDs)
	delete(n.NetworkIDs, network)
}

// Credentials returns p.Auth[registry]. It implements provider.Abilities.Credentials.
func (p *Provider) Credentials(ctx context.Context, registry string) (provider.Credentials, error) {
	return p.Auth[registry], p.begin(ctx, "Credentials", registry)
}

// clash returns an error if spec conflicts with an existing network. The caller must hold p.mu.
func (p *Provider) clash(spec provider.NetworkSpec) error {
	for _, n := range p.networks {
		if n.Name == spec.Name {
			return provider.ErrNameTaken
		}
		for _, taken := range n.Subnets {
			if i := slices.IndexFunc(spec.Subnets, taken.Overlaps); i >= 0 {
				return fmt.Errorf("%w: %s overlaps subnet %s of network %q", provider.ErrSubnetTaken, spec.Subnets[i], taken, n.Name)
			}
		}
	}
	return nil
}
