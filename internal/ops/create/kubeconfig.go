package create

import (
	"context"
	"strings"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
)

// publish writes the kubeconfig and tells the user that the cluster is already usable, because
// installing add-ons can take several more minutes.
func (c *creation) publish(ctx context.Context, site *site, api endpoint) error {
	b := c.batch
	err := c.do(ctx, "kubeconfig", "", func(ctx context.Context, step status.Step) error {
		if err := markCreated(ctx, b); err != nil {
			return err
		}
		if err := api.ShareKubeconfig(ctx); err != nil {
			return err
		}
		if c.opt.NoKubeconfig {
			return nil
		}
		c.undo.kubeconfig = site.kubeconfig // a merge may write the entry even if it fails
		return mergeKubeconfig(ctx, site.kubeconfig, api.kubeconfig, b.ID, step)
	})
	if err != nil || !c.opt.KeepReady {
		return err
	}

	if len(b.Cfg.Addons) == 0 {
		return nil
	}
	c.undo.keep = keepWithoutAddons
	if site.preparation != nil {
		c.undo.keep = keepUnprepared
	}
	b.Reporter.Note("cluster %q is ready to use with context %s; now installing add-ons (%s); Ctrl-C will not delete the cluster",
		b.Cfg.Name, kubeContext(b), strings.Join(b.Cfg.Addons, ", "))
	return nil
}

// mergeKubeconfig adds a cluster's entry to a kubeconfig file, marked with its creation ID.
func mergeKubeconfig(ctx context.Context, file string, entry []byte, id string, step status.Step) error {
	entry, err := kubeconfig.Mark(entry, id)
	if err != nil {
		return err
	}
	warning, err := kubeconfig.Merge(ctx, file, entry)
	if warning != "" {
		step.Note("%s", warning)
	}
	return err
}

func kubeContext(b *provision.Batch) string { return b.ContextOf(b.Cfg.Naming, b.Cfg.Name) }
