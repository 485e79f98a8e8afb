package kindcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// loadOptions holds the flags shared by the "load" subcommands.
type loadOptions struct {
	name  string
	nodes []string
}

func newLoad(a *app, use, short string, run func(context.Context, load.Options, []string) error) *cobra.Command {
	opts := &loadOptions{}
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			to, err := loadTargets(cmd.Context(), a, opts)
			if err != nil {
				return err
			}
			return run(cmd.Context(), to, args)
		},
	}
	addName(a, cmd, &opts.name)
	cmd.Flags().StringSliceVar(&opts.nodes, "nodes", nil, "nodes to load into (default: all)")
	return cmd
}

// loadTargets returns the load options after checking that the cluster and the requested nodes exist.
func loadTargets(ctx context.Context, a *app, opts *loadOptions) (load.Options, error) {
	to := load.Options{Cluster: resolveName(a, opts.name), Nodes: opts.nodes}
	nodes, err := nodesOf(ctx, a, to.Cluster)
	if err == nil && len(nodes) == 0 && naming.IsPooled(to.Cluster) { // "kluster pool run" sets KIND_CLUSTER_NAME
		nodes, err = a.machines(ctx, provider.Selector{nodespec.LabelCluster: to.Cluster})
	}
	if err != nil {
		return to, err
	}
	if len(nodes) == 0 {
		return to, notFound(ctx, a, fmt.Errorf("no nodes found for cluster %q", to.Cluster), to.Cluster, "load IMAGE")
	}
	for _, wanted := range opts.nodes {
		if !slices.Contains(cluster.NodeNames(nodes), wanted) {
			return to, fmt.Errorf("unknown node: %q", wanted)
		}
	}
	return to, nil
}

func newLoadImagesCmd(a *app) *cobra.Command {
	return newLoad(a, "docker-image IMAGE...", "Load Docker images from the host into nodes", func(ctx context.Context, to load.Options, names []string) error {
		for _, name := range names {
			if _, err := a.engine.Image(ctx, name); errors.Is(err, provider.ErrNotFound) {
				return fmt.Errorf("image: %q not present locally", name)
			}
		}
		to.Images = names
		return loadImages(ctx, a, to)
	})
}

func newLoadArchivesCmd(a *app) *cobra.Command {
	return newLoad(a, "image-archive FILE...", "Load images from archives into nodes", func(ctx context.Context, to load.Options, files []string) error {
		for _, file := range files {
			if err := loadArchive(ctx, a, to, file); err != nil {
				return err
			}
		}
		return nil
	})
}

func loadArchive(ctx context.Context, a *app, to load.Options, file string) error {
	in, err := a.KeepStream(ctx, file, "the archive")
	if err != nil {
		return err
	}
	defer in.Close()
	to.Archive = in.File.Name()
	return loadImages(ctx, a, to)
}

func loadImages(ctx context.Context, a *app, to load.Options) error {
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	return load.Run(ctx, env, to)
}
