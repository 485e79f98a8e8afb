package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/ops/addon"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// fetchPodNetwork downloads or builds the artifacts of the pod network. Its result is nil if the pod
// network is not an add-on, or is already in the snapshot.
func (c *creation) fetchPodNetwork(background *steps.Group) *steps.Task[*addon.Job] {
	env, name, podSubnets := c.batch.Env, c.batch.Cfg.Networking.CNI, c.batch.Cfg.Networking.PodSubnets
	task := steps.Start(background, func(ctx context.Context) (*addon.Job, error) {
		if nodespec.AddonNetwork(name) == "" || c.opt.From != nil {
			return nil, nil
		}
		return steps.Get(ctx, env.Reporter, "artifacts of the pod network", "Preparing the pod network", func(ctx context.Context, step status.Step) (*addon.Job, error) {
			job, err := addon.NewJob(env, []string{name})
			if err != nil {
				return nil, err
			}
			if err := job.CheckFamilies(podSubnets); err != nil {
				return job, err
			}
			return job, job.Prepare(ctx, job.Refs, step)
		})
	})
	c.undo.closeJobLater(task)
	return task
}

// installNetwork installs the pod network add-on. It loads the images first, because nodes may not
// be able to pull them.
func installNetwork(ctx context.Context, b *provision.API, network *addon.Job, values addonspec.Values, step status.Step) error {
	for _, role := range []nodespec.Role{nodespec.RoleControlPlane, nodespec.RoleWorker} {
		if err := waitBooted(ctx, b.Batch, role); err != nil {
			return err
		}
	}
	return install(ctx, b, network, values, step)
}
