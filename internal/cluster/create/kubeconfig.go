package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/kubeconfig"
	"github.com/kluster-project/kluster/internal/status"
	"github.com/kluster-project/kluster/provider"
)

// writeKubeconfig merges the cluster's entry into the user's file, once the
// cluster is marked as made.
func (c *creation) writeKubeconfig(ctx context.Context, step status.Step) error {
	if err := c.markMade(ctx); err != nil {
		return err
	}
	if err := c.ShareKubeconfig(ctx, c.Cfg.Name, []provider.Node{c.Nodes[c.Balancer()]}); err != nil || c.opt.NoKubeconfig {
		return err
	}
	conf, err := kubeconfig.Mark(c.entry, c.ID)
	if err != nil {
		return err
	}
	// Before the call: one that fails may have written it all the same.
	c.merged = true
	warning, err := kubeconfig.Merge(ctx, c.kubeconfig, conf)
	if warning != "" {
		step.Note("%s", warning)
	}
	return err
}

// removeKubeconfig takes back writeKubeconfig.
func (c *creation) removeKubeconfig(ctx context.Context) error {
	if !c.merged {
		return nil
	}
	return c.RemoveEntry(ctx, []string{c.kubeconfig}, c.Cfg.Name, []string{c.ID})
}

func (c *creation) kubeContext() string { return c.ContextOf(c.Cfg.Naming, c.Cfg.Name) }
