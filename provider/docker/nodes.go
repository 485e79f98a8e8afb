package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/provider"
)

// parallel is the maximum number of concurrent Docker requests.
const parallel = 16

// Nodes implements provider.Provider. It omits nodes that are removed during the call.
func (p *Provider) Nodes(ctx context.Context, sel provider.Selector) ([]provider.Node, error) {
	list, err := p.api.ContainerList(ctx, container.ListOptions{All: true, Filters: labelFilter(sel)})
	if err != nil {
		return nil, fmt.Errorf("listing nodes: %w", explain(err))
	}
	nodes := make([]provider.Node, len(list))
	group, groupCtx := errgroup.WithContext(ctx)
	group.SetLimit(parallel)
	for i, c := range list {
		group.Go(func() (err error) {
			nodes[i], err = p.node(groupCtx, c.ID)
			if errors.Is(err, provider.ErrNotFound) {
				return nil
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	nodes = slices.DeleteFunc(nodes, func(n provider.Node) bool { return n.ID == "" })
	slices.SortFunc(nodes, func(a, b provider.Node) int { return strings.Compare(a.Name, b.Name) })
	return nodes, nil
}

func (p *Provider) node(ctx context.Context, id string) (provider.Node, error) {
	c, err := p.api.ContainerInspect(ctx, id)
	if err != nil {
		return provider.Node{}, fmt.Errorf("looking up node %q: %w", id, explain(err))
	}
	if on := c.NetworkSettings; on != nil && on.Networks[p.traits.bridgeAlias] != nil {
		on.Networks[network.NetworkBridge] = on.Networks[p.traits.bridgeAlias]
		delete(on.Networks, p.traits.bridgeAlias)
	}
	return nodeOf(c), nil
}

func nodeOf(c container.InspectResponse) provider.Node {
	node := provider.Node{ID: c.ID, Name: strings.TrimPrefix(c.Name, "/")}
	if c.Config != nil {
		node.Image, node.Labels = familiar(c.Config.Image), maps.Clone(c.Config.Labels)
		delete(node.Labels, addrsLabel)
		delete(node.Labels, networkLabel)
	}
	if c.State != nil {
		node.State, node.ExitCode = stateOf(c.State.Status), c.State.ExitCode
		node.Removing = c.State.Status == container.StateRemoving
	}
	if c.NetworkSettings != nil {
		node.Addrs = fixedAddrs(c)
		node.Networks, node.NetworkIDs = networksOf(c.NetworkSettings)
	}
	if c.HostConfig != nil {
		node.Ports = portsOf(c.HostConfig)
	}
	node.Created, _ = time.Parse(time.RFC3339Nano, c.Created)
	return node
}

// networksOf returns the sorted names of a container's networks, and their IDs by name.
func networksOf(settings *container.NetworkSettings) (names []string, ids map[string]string) {
	ids = map[string]string{}
	for name, end := range settings.Networks {
		if end != nil && end.NetworkID != "" {
			ids[name] = end.NetworkID
		}
	}
	return slices.Sorted(maps.Keys(settings.Networks)), ids
}

// stateOf maps a Docker container state to a provider.State. A restarting container counts as
// stopped.
func stateOf(status container.ContainerState) provider.State {
	switch status {
	case container.StateCreated:
		return provider.StateCreated
	case container.StateRunning:
		return provider.StateRunning
	case container.StatePaused:
		return provider.StatePaused
	}
	return provider.StateStopped
}

// portsOf returns a container's requested port bindings, sorted by node port.
func portsOf(host *container.HostConfig) []provider.Port {
	var ports []provider.Port
	for port, bindings := range host.PortBindings {
		for _, b := range bindings {
			hostPort, err := strconv.Atoi(b.HostPort)
			if err != nil {
				continue
			}
			addr, _ := netip.ParseAddr(b.HostIP)
			ports = append(ports, provider.Port{
				NodePort: port.Int(), HostPort: hostPort, HostAddr: addr, Protocol: port.Proto(),
			})
		}
	}
	slices.SortFunc(ports, func(a, b provider.Port) int { return cmp.Or(a.NodePort-b.NodePort, a.HostPort-b.HostPort) })
	return ports
}
