package node

import (
	"context"
	"maps"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/clusterimages"
)

func (a *addition) surveyImages(ctx context.Context) (err error) {
	a.images, err = clusterimages.Survey(ctx, a.batch.Env, a.locked.Client, a.locked.Machines)
	return err
}

func (a *addition) needsImages() bool { return a.images.AnyShared() }

// copyImages gives the new nodes the cluster's images, and only then starts their kubelets, so that no
// pod misses its image.
func (a *addition) copyImages(ctx context.Context, step status.Step) error {
	nodes := slices.Collect(maps.Values(a.batch.Nodes))
	err := xslices.Parallel(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		return n.WaitBooted(ctx)
	})
	if err != nil {
		return err
	}
	if err := a.images.SupplyAll(ctx, nodes, step); err != nil {
		return err
	}
	return xslices.Parallel(ctx, nodes, a.rendered.StartKubelet)
}
