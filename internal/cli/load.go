package cli

import (
	"cmp"
	"context"
	"os"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/load"
)

const loadLong = `Load container images into the nodes of a cluster, so that pods can use them without a registry.

Images can come from the container engine, from an archive, or from an OCI image layout directory.
An archive is an image saved by Docker, or a tar file of an OCI image layout, optionally compressed.
Nodes are loaded in parallel, and each receives only its missing layers.

An argument is an archive or a layout if it starts with "./", "../" or "/", or names an existing
.tar, .tgz, .tar.gz, .tar.zst, .tar.bz2 or .tar.xz file. The last needs the xz command. kind's
"load docker-image" and "load image-archive" also work.

Avoid the tag "latest": Kubernetes pulls such images from a registry unless the pod sets
imagePullPolicy to IfNotPresent or Never.`

const loadExample = `  # Load an image from the container engine
  kluster load app:dev

  # Load two images into the cluster "ci" and verify their digests
  kluster load app:dev db:dev --cluster ci --verify

  # Pull an image once for all nodes, unless the container engine has it
  kluster load --pull postgres:17

  # Load an archive into one node, or from standard input
  kluster load ./app.tar --node kluster-worker-1
  kluster load --archive - < app.tar

  # Load an OCI image layout and name its image
  kluster load --oci-layout build/app --name app:dev

  # Use kind's syntax
  kluster load docker-image app:dev --name ci`

func newLoadCmd(a *app) *cobra.Command {
	var output command.Choice
	opts := &load.Options{}
	cmd := &cobra.Command{
		Use:     "load IMAGE|FILE... | --archive FILE | --oci-layout DIR",
		Short:   "Load container images into nodes",
		Long:    loadLong,
		Example: loadExample,
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			sources, err := loadSources(cmd, opts, args)
			if err != nil {
				return err
			}
			env, err := a.ExistingNodes(cmd.Context(), &opts.Cluster, opts.Nodes)
			if err != nil {
				return err
			}
			var loaded []string
			for _, src := range sources {
				src.Cluster, src.Nodes, src.Verify, src.Pull = opts.Cluster, opts.Nodes, opts.Verify, opts.Pull
				if err := runLoad(cmd.Context(), a, env, src); err != nil {
					return a.PrintNames(output.Value, loaded, err)
				}
				loaded = append(loaded, namesOf(src)...)
			}
			return a.PrintNames(output.Value, loaded, nil)
		},
	}
	a.AddCluster(cmd, &opts.Cluster)
	f := cmd.Flags()
	f.StringVar(&opts.Archive, "archive", "", "image archive `FILE`, or - for standard input")
	f.StringVar(&opts.Layout, "oci-layout", "", "OCI image layout `DIR`")
	f.StringVar(&opts.Name, "name", "", "cluster `NAME`; with --archive or --oci-layout, the name for an unnamed image")
	f.StringSliceVar(&opts.Nodes, "node", nil, "node to load into (repeatable; default: all)")
	f.Var(f.Lookup("node").Value, "nodes", "same as --node")
	command.Hide(cmd, "nodes")
	f.BoolVar(&opts.Pull, "pull", false, "pull the images that the container engine lacks")
	f.BoolVar(&opts.Verify, "verify", false, "verify the image digests on the nodes afterwards")
	command.Complete(cmd, "node", a.Complete.AllNodeNames)
	command.Complete(cmd, "nodes", a.Complete.AllNodeNames)
	command.AddOutput(cmd, &output, command.FormatNone, command.FormatName)
	return cmd
}

// loadSources returns the images, archives or OCI layouts to load. If they are given as positional
// arguments, --name means the cluster name, as in kind, and is copied to opts.Cluster.
func loadSources(cmd *cobra.Command, opts *load.Options, args []string) ([]load.Options, error) {
	hasFlag := opts.Archive != "" || opts.Layout != ""
	switch {
	case hasFlag && len(args) > 0, opts.Archive != "" && opts.Layout != "":
		return nil, command.UsageError(cmd, "specify only one of image names, --archive and --oci-layout")
	case hasFlag && opts.Pull:
		return nil, command.UsageError(cmd, "--pull requires image names")
	case hasFlag:
		return []load.Options{*opts}, nil
	case opts.Name != "" && opts.Cluster != "" && opts.Name != opts.Cluster:
		return nil, command.UsageError(cmd, "--name %s and --cluster %s select different clusters; to name an image, use --name with --archive or --oci-layout", opts.Name, opts.Cluster)
	case opts.Name != "":
		opts.Cluster = opts.Name
	}
	sources := sourcesOfArgs(args)
	if len(sources) == 0 {
		return nil, command.UsageError(cmd, "nothing to load: specify image names, --archive FILE or --oci-layout DIR")
	}
	return sources, nil
}

var (
	// explicitPath matches arguments that cannot be image names.
	explicitPath = regexp.MustCompile(`^(-$|/|\.\.?(/|$))`)
	archiveName  = regexp.MustCompile(`\.(tar|tgz|tar\.(gz|zst|bz2|xz))$`)
)

// sourcesOfArgs converts arguments to image sources. Each archive or OCI layout becomes a separate
// source. All image names are grouped into a single source.
func sourcesOfArgs(args []string) []load.Options {
	form := "" // kind's subcommand
	if len(args) > 0 && (args[0] == "docker-image" || args[0] == "image-archive") {
		form, args = args[0], args[1:]
	}
	var sources []load.Options
	var images []string
	for _, arg := range args {
		info, err := os.Stat(arg)
		isPath := explicitPath.MatchString(arg) || err == nil && archiveName.MatchString(arg)
		switch {
		case form == "docker-image", form == "" && !isPath:
			images = append(images, arg)
		case err == nil && info.IsDir():
			sources = append(sources, load.Options{Layout: arg})
		default:
			sources = append(sources, load.Options{Archive: arg})
		}
	}
	if len(images) > 0 {
		sources = append(sources, load.Options{Images: images})
	}
	return sources
}

func runLoad(ctx context.Context, a *app, env *cluster.Env, opts load.Options) error {
	if opts.Archive != "" {
		in, err := a.KeepStream(ctx, opts.Archive, "the archive")
		if err != nil {
			return err
		}
		defer in.Close()
		opts.Archive = in.File.Name()
	}
	return load.Run(ctx, env, opts)
}

// namesOf returns the images or the path that a source was given as.
func namesOf(src load.Options) []string {
	if len(src.Images) > 0 {
		return src.Images
	}
	return []string{cmp.Or(src.Archive, src.Layout)}
}
