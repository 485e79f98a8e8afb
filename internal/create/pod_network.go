package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/addon"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/innode"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// addsNetwork reports whether the pod network must be installed as an add-on. A snapshot already
// contains it.
func (c *creation) addsNetwork() bool {
	return nodespec.AddonNetwork(c.Cfg.Networking.CNI) != "" && !c.restores()
}

// prepareNetwork downloads or builds the artifacts of the pod network add-on.
func (c *creation) prepareNetwork(ctx context.Context, step status.Step) (err error) {
	if c.network, err = addon.NewJob(c.Env, []string{c.Cfg.Networking.CNI}); err != nil {
		return err
	}
	if err := c.network.CheckFamilies(c.Cfg.Networking.PodSubnets); err != nil {
		return err
	}
	return c.network.Prepare(ctx, c.network.Refs, step)
}

// installNetwork installs the pod network add-on. It loads the images first, because nodes may not
// be able to pull them.
func (c *creation) installNetwork(ctx context.Context, step status.Step) error {
	for _, role := range []nodespec.Role{nodespec.RoleControlPlane, nodespec.RoleWorker} {
		if err := c.eachNode(ctx, role, func(ctx context.Context, n provider.Node) error { return innode.WaitBooted(ctx, c.Provider, n) }); err != nil {
			return err
		}
	}
	return c.install(ctx, c.network, step)
}
