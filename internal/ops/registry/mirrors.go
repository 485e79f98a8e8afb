package registry

import (
	"context"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// SetMirrors sets registry mirrors on all Kubernetes nodes, including stopped ones. source says
// where the mirrors come from, such as nodespec.MirrorsOfCaches. The list replaces all earlier
// mirrors from that source, and applies from the next pull.
func SetMirrors(ctx context.Context, nodes []cluster.Node, source string, list []nodespec.Mirror) error {
	file, err := nodespec.MirrorsFile(source, list)
	if err != nil {
		return err
	}
	return eachNode(ctx, nodes, func(ctx context.Context, n cluster.Node) error {
		if err := n.PutFiles(ctx, file); err != nil || n.State != provider.StateRunning {
			return err // a stopped node applies the file when it boots
		}
		err := n.Exec(ctx, provider.Command{Args: []string{nodespec.NodeBinary, "mirrors"}})
		if err != nil {
			return fmt.Errorf("configuring registry mirrors on %s: %w", n.Name, err)
		}
		return nil
	})
}

// eachNode runs the callback on all nodes in parallel, skipping load balancers and registries.
func eachNode(ctx context.Context, machines []cluster.Node, do func(context.Context, cluster.Node) error) error {
	group, ctx := errgroup.WithContext(ctx)
	for _, n := range machines {
		if !n.IsLoadBalancer() && !n.IsRegistry() {
			group.Go(func() error { return do(ctx, n) })
		}
	}
	return group.Wait()
}
