package docker

import (
	"context"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/network"
)

// networkLabel names the network that a container must join when it first starts. A cluster's first
// container is created before that network exists, in order to reserve the cluster's name.
const networkLabel = "io.kluster.docker.network"

// aliasesLabel records the aliases of a container until it joins its network.
const aliasesLabel = "io.kluster.docker.aliases"

// deferNetwork puts the container on a temporary network and saves the intended one in a label.
func (r *request) deferNetwork(interim string, aliases []string) {
	if len(aliases) > 0 {
		r.addLabel(aliasesLabel, strings.Join(aliases, " "))
	}
	r.addLabel(networkLabel, string(r.host.NetworkMode))
	r.host.NetworkMode, r.network = container.NetworkMode(interim), &network.NetworkingConfig{}
}

// joinNetwork moves a new container to the network named by its networkLabel. It is safe to retry.
func (p *Provider) joinNetwork(ctx context.Context, c container.InspectResponse) error {
	if c.Config == nil || c.Config.Labels[networkLabel] == "" || c.State.Status != container.StateCreated {
		return nil
	}
	own, attached := c.Config.Labels[networkLabel], c.NetworkSettings.Networks
	for name := range attached {
		if name != own {
			// Ignore NotFound: Podman lists the default network even if the container has no network.
			if err := p.api.NetworkDisconnect(ctx, name, c.ID, true); err != nil && !errdefs.IsNotFound(err) {
				return explain(err)
			}
		}
	}
	if attached[own] != nil {
		return nil
	}
	endpoint := endpointOf(fixedAddrs(c), strings.Fields(c.Config.Labels[aliasesLabel]))
	return explain(p.api.NetworkConnect(ctx, own, c.ID, endpoint))
}
