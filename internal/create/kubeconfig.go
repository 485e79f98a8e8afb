package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/apiaccess"
	"github.com/kluster-project/kluster/internal/kube/kubeconfig"
	"github.com/kluster-project/kluster/provider"
)

// writeKubeconfig marks the cluster as created and then merges its entry into the user's
// kubeconfig.
func (c *creation) writeKubeconfig(ctx context.Context, step status.Step) error {
	if err := c.markCreated(ctx); err != nil {
		return err
	}
	if err := apiaccess.ShareKubeconfig(ctx, c.Env, c.Cfg.Name, []provider.Node{c.Nodes[c.Balancer()]}); err != nil || c.opt.NoKubeconfig {
		return err
	}
	conf, err := kubeconfig.Mark(c.entry, c.ID)
	if err != nil {
		return err
	}
	// Set the flag before calling Merge, which may write the entry even if it fails.
	c.merged = true
	warning, err := kubeconfig.Merge(ctx, c.kubeconfig, conf)
	if warning != "" {
		step.Note("%s", warning)
	}
	return err
}

// removeKubeconfig removes the entry that writeKubeconfig added.
func (c *creation) removeKubeconfig(ctx context.Context) error {
	if !c.merged {
		return nil
	}
	return apiaccess.RemoveEntry(ctx, c.Env, []string{c.kubeconfig}, c.Cfg.Name, []string{c.ID})
}

func (c *creation) kubeContext() string { return c.ContextOf(c.Cfg.Naming, c.Cfg.Name) }
