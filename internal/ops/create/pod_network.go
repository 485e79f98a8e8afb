package create

import (
	"context"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/addon"
	"github.com/kluster-project/kluster/internal/spec/addonspec"
)

// fetchPodNetwork downloads or builds the artifacts of the pod network. Its result is nil if the pod
// network is not an add-on, or is already in the snapshot.
func (c *creation) fetchPodNetwork(background *steps.Group, job *addon.Job) *steps.Task[*addon.Job] {
	task := steps.Start(background, func(ctx context.Context) (*addon.Job, error) {
		return job, c.fetchArtifacts(ctx, job, "artifacts of the pod network", "Preparing the pod network")
	})
	c.undo.closeJobLater(task)
	return task
}

// installNetwork installs the pod network add-on. It loads the images first, because nodes may not
// be able to pull them.
func installNetwork(ctx context.Context, api *cluster.Cluster, network *addon.Job, values addonspec.Values, step status.Step) error {
	err := xslices.Parallel(ctx, api.Nodes(), func(ctx context.Context, n cluster.Node) error { return n.WaitBooted(ctx) })
	if err != nil {
		return err
	}
	return install(ctx, api, network, values, step)
}
