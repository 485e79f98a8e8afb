package docker

import (
	"context"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
)

// networkLabel names the network of a container that was created on traits.interimNetwork. A cluster's
// first container reserves the cluster's name, so it is created before the network.
const networkLabel = "io.kluster.docker.network"

// deferNetwork moves the request to an interim network.
func (r *request) deferNetwork(interim string) {
	r.addLabel(networkLabel, string(r.host.NetworkMode))
	r.host.NetworkMode, r.network = container.NetworkMode(interim), &network.NetworkingConfig{}
}

// joinNetwork moves a container from the interim network to its own. It completes an interrupted move.
func (p *Provider) joinNetwork(ctx context.Context, c container.InspectResponse) error {
	if c.Config == nil || c.Config.Labels[networkLabel] == "" || c.State.Status != container.StateCreated {
		return nil
	}
	own, attached := c.Config.Labels[networkLabel], c.NetworkSettings.Networks
	for name := range attached {
		if name != own {
			// Podman still lists the default network for a container without networks.
			if err := p.api.NetworkDisconnect(ctx, name, c.ID, true); err != nil && !errdefs.IsNotFound(err) {
				return explain(err)
			}
		}
	}
	if attached[own] != nil {
		return nil
	}
	return explain(p.api.NetworkConnect(ctx, own, c.ID, endpointOf(fixedAddrs(c))))
}
