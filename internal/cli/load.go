package cli

import (
	"context"
	"os"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/load"
)

const loadLong = `Load container images into the nodes of a cluster, so that pods can use them without a registry.

Images can come from the container engine, from an archive, or from an OCI image layout directory.
An archive is the output of "docker save" or a tar file of an OCI image layout, optionally gzipped.
Nodes are loaded in parallel, and each receives only its missing layers.

Avoid the tag "latest": Kubernetes pulls such images from a registry unless the pod sets
imagePullPolicy to IfNotPresent or Never.`

const loadExample = `  # Load an image from the container engine
  kluster load app:dev

  # Load two images into the cluster "ci" and verify their digests
  kluster load app:dev db:dev --cluster ci --verify

  # Load an archive into one node, or from standard input
  kluster load --archive app.tar --node kluster-worker-1
  kluster load --archive - < app.tar

  # Load an OCI image layout and name its image
  kluster load --oci-layout build/app --name app:dev`

func newLoadCmd(a *app) *cobra.Command {
	opts := &load.Options{}
	cmd := &cobra.Command{
		Use:     "load IMAGE... | --archive FILE | --oci-layout DIR",
		Short:   "Load container images into nodes",
		Long:    loadLong,
		Example: loadExample,
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Images = args
			if err := checkLoad(cmd, opts); err != nil {
				return err
			}
			return runLoad(cmd.Context(), a, opts)
		},
	}
	a.AddCluster(cmd, &opts.Cluster)
	f := cmd.Flags()
	f.StringVar(&opts.Archive, "archive", "", "image archive `FILE`, or - for standard input")
	f.StringVar(&opts.Layout, "oci-layout", "", "OCI image layout `DIR`")
	f.StringVar(&opts.Name, "name", "", "`NAME` for an unnamed image in the archive or layout")
	f.StringSliceVar(&opts.Nodes, "node", nil, "node to load into (repeatable; default: all)")
	f.BoolVar(&opts.Verify, "verify", false, "verify the image digests on the nodes afterwards")
	command.Complete(cmd, "node", a.AllNodeNames)
	return cmd
}

// checkLoad checks that exactly one image source is specified.
func checkLoad(cmd *cobra.Command, opts *load.Options) error {
	given := 0
	for _, is := range []bool{len(opts.Images) > 0, opts.Archive != "", opts.Layout != ""} {
		if is {
			given++
		}
	}
	switch {
	case given == 0:
		return command.UsageError(cmd, "nothing to load: specify image names, --archive FILE or --oci-layout DIR")
	case given > 1:
		return command.UsageError(cmd, "specify only one of image names, --archive and --oci-layout")
	case opts.Name != "" && len(opts.Images) > 0:
		return command.UsageError(cmd, "--name requires --archive or --oci-layout; to select a cluster, use --cluster")
	}
	return nil
}

func runLoad(ctx context.Context, a *app, opts *load.Options) error {
	env, err := a.ExistingNodes(ctx, &opts.Cluster, opts.Nodes)
	if err != nil {
		return err
	}
	if opts.Archive != "" {
		f, kept, err := a.KeepStream(ctx, opts.Archive, "the archive")
		if err != nil {
			return err
		}
		defer f.Close()
		if kept {
			opts.Archive = f.Name()
			defer os.Remove(f.Name())
		}
	}
	return load.Run(ctx, env, *opts)
}
