package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/cluster/addon"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/status"
)

// addsNetwork reports whether an add-on is to become the pod network. A snapshot has its own.
func (c *creation) addsNetwork() bool {
	return nodespec.AddonNetwork(c.Cfg.Networking.CNI) != "" && !c.restores()
}

// prepareNetwork is the step of a create that gets what the pod network needs.
func (c *creation) prepareNetwork(ctx context.Context, step status.Step) (err error) {
	if c.network, err = addon.New(c.Manager).NewJob([]string{c.Cfg.Networking.CNI}); err != nil {
		return err
	}
	return c.network.Prepare(ctx, c.network.Refs, step)
}

// installNetwork installs the pod network. Its images come first, since nodes may have
// no registry to pull them from.
func (c *creation) installNetwork(ctx context.Context, step status.Step) error {
	for _, role := range []nodespec.Role{nodespec.RoleControlPlane, nodespec.RoleWorker} {
		if err := c.eachNode(ctx, role, c.WaitBooted); err != nil {
			return err
		}
	}
	return c.install(ctx, c.network, step)
}
