package cli

import (
	"cmp"
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/registry"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/store/registryserver"
)

const registryLong = `Manage the local registry and pull-through caches. They run in their own containers, are shared by
all clusters, and are kept when clusters are deleted.

In a cluster created with --registry, nodes can pull the images that you push to localhost:5001
under the same name. In a cluster created with --cache REGISTRY, nodes pull from REGISTRY through a
cache, which serves cached images even when REGISTRY is unreachable.

Use "kluster registry connect" and "kluster registry disconnect" to change an existing cluster.`

const registryExample = `  # Create a cluster with the local registry and a Docker Hub cache
  kluster create --registry --cache docker.io

  # Run an image that you pushed to the local registry
  kluster kubectl -- run app --image localhost:5001/app:dev`

func newRegistryCmd(a *app) *cobra.Command {
	cmd := command.NewGroupCmd("registry", "Manage the local registry and pull-through caches",
		newRegistryCreateCmd(a), newRegistryListCmd(a), newRegistryConnectCmd(a), newRegistryDisconnectCmd(a),
		newRegistryDeleteCmd(a), newRegistryCredentialsCmd(a))
	cmd.Long, cmd.Example = registryLong, registryExample
	return cmd
}

func newRegistryCreateCmd(a *app) *cobra.Command {
	var output command.Choice
	var port int
	var caches []string
	cmd := &cobra.Command{
		Use:   "create [--cache REGISTRY[=URL]]...",
		Short: "Create the local registry or pull-through caches",
		Long: `Create the local registry or, with --cache, pull-through caches, and print their names. An
existing registry with the same settings is reused: it is started if it is stopped.

A cache pulls anonymously, unless the configuration of a cluster that uses it names the registry in
registries.credentials.`,
		Example: "  kluster registry create\n  kluster registry create --cache docker.io --cache registry.k8s.io\n  kluster registry create --cache registry.example:5000=http://10.0.0.7:5000",
		Args:    command.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			opt, err := registryOptions(cmd, port, caches)
			if err != nil {
				return err
			}
			return runRegistryCreate(cmd.Context(), a, opt, output.Value)
		},
	}
	cmd.Flags().IntVar(&port, "port", registryserver.DefaultPort, "loopback `PORT` of the local registry on the host and nodes")
	cmd.Flags().StringArrayVar(&caches, "cache", nil, cacheUsage)
	command.AddOutput(cmd, &output, command.FormatName, command.FormatTable)
	return cmd
}

const cacheUsage = "pull-through cache for `REGISTRY` or REGISTRY=URL (repeatable)"

func registryOptions(cmd *cobra.Command, port int, caches []string) (registry.Options, error) {
	var opt registry.Options
	switch given := cmd.Flags().Changed("port"); {
	case given && len(caches) > 0:
		return opt, command.UsageError(cmd, "cannot combine --port with --cache: caches have no host port")
	case port < 1 || port > 65535:
		return opt, command.UsageError(cmd, "invalid --port %d: must be from 1 to 65535", port)
	case len(caches) == 0:
		opt.Local = &port
		return opt, nil
	}
	var err error
	opt.Caches, err = clusterconfig.CheckCaches(caches)
	return opt, err
}

func runRegistryCreate(ctx context.Context, a *app, opt registry.Options, format string) error {
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	infos, err := registry.Create(ctx, env, opt)
	if err != nil {
		return err
	}
	if opt.Local != nil && len(infos) == 1 {
		a.Reporter().Note("push images to %s/NAME; connect clusters with kluster create --registry or kluster registry connect", infos[0].Address)
	}
	a.Close()
	return command.Show(a.Streams.Out, format, command.ListOf(infos), registryTable)
}

func newRegistryListCmd(a *app) *cobra.Command {
	return command.NewListCmd(a.App, &cobra.Command{
		Use:   "list",
		Short: "List registries and the clusters that use them",
	}, registry.List, registryTable)
}

func registryTable(infos []registryserver.Info) command.Table {
	t := command.Table{Head: []string{"NAME", "REGISTRY", "STATE", "SIZE", "LOGIN", "CLUSTERS"}, Optional: []string{"SIZE", "LOGIN"}}
	for _, i := range infos {
		clusters := command.OrDash(strings.Join(i.Clusters, ","))
		t.Rows = append(t.Rows, []string{i.Name, cmp.Or(i.Address, i.Upstream), i.State, status.Size(i.Bytes), command.OrDash(i.User), clusters})
	}
	return t
}

func newRegistryConnectCmd(a *app) *cobra.Command {
	return newRegistryUseCmd(a, &cobra.Command{
		Use:   "connect [NAME...]",
		Short: "Connect an existing cluster to the local registry and caches",
		Long: `Connect an existing cluster to the named registries, or to all of them if no name is given. You can
also name a cache by its upstream registry, such as docker.io.

The change applies to new image pulls. Nothing is restarted.`,
		Example:           "  kluster registry connect\n  kluster registry connect docker.io --cluster ci",
		ValidArgsFunction: a.registryNames,
	}, registry.Connect)
}

func newRegistryDisconnectCmd(a *app) *cobra.Command {
	return newRegistryUseCmd(a, &cobra.Command{
		Use:   "disconnect [NAME...]",
		Short: "Disconnect a cluster from the local registry and caches",
		Long: `Disconnect a cluster from the named registries, or from all of them if no name is given. The
registries and their images are kept for other clusters.

New image pulls no longer use these registries. Nothing is restarted.`,
		Example:           "  kluster registry disconnect\n  kluster registry disconnect docker.io --cluster ci",
		ValidArgsFunction: a.registryNames,
	}, registry.Disconnect)
}

func newRegistryCredentialsCmd(a *app) *cobra.Command {
	return newRegistryUseCmd(a, &cobra.Command{
		Use:   "credentials [REGISTRY...]",
		Short: "Update the registry credentials of an existing cluster",
		Long: `Copy your current Docker login credentials for the given registries to all nodes of a cluster, and
print the registries. Without arguments, refresh the credentials that the nodes already have. This
is useful for registries whose tokens expire after a few hours.

Kubelets pick up the change within five minutes. The credentials are stored in a file that only root
on the node can read, and are never included in images or exported logs. For new clusters, set
registries.credentials in the configuration file.`,
		Example: "  kluster registry credentials ghcr.io\n  kluster registry credentials --cluster ci",
	}, registry.SetCredentials)
}

// newRegistryUseCmd sets up a registry subcommand that acts on one cluster. The subcommand calls
// do() with the cluster and registry names, and prints the result.
func newRegistryUseCmd(a *app, cmd *cobra.Command, do func(context.Context, *cluster.Env, string, []string) ([]string, error)) *cobra.Command {
	var output command.Choice
	var name string
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		env, err := a.Existing(cmd.Context(), &name)
		if err != nil {
			return err
		}
		done, err := do(cmd.Context(), env, name, args)
		return a.PrintNames(output.Value, done, err)
	}
	a.AddCluster(cmd, &name)
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}

func newRegistryDeleteCmd(a *app) *cobra.Command {
	var output command.Choice
	var all, force bool
	cmd := &cobra.Command{
		Use:               "delete NAME... | --all",
		Short:             "Delete registries and their images",
		Long:              `Delete registries and all images in them. Deleting a registry that a cluster uses requires --force.`,
		Example:           "  kluster registry delete docker.io\n  kluster registry delete --all",
		ValidArgsFunction: a.registryNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			if all == (len(args) > 0) {
				return command.UsageError(cmd, "specify either registry names or --all")
			}
			env, err := a.Env(cmd.Context())
			if err != nil {
				return err
			}
			deleted, err := registry.Delete(cmd.Context(), env, args, force)
			return a.PrintNames(output.Value, deleted, err)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "delete all kluster registries")
	cmd.Flags().BoolVar(&force, "force", false, "delete even if clusters use them")
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}

// registryNames provides shell completion for registry names.
func (a *app) registryNames(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
	return a.Ask(cmd, func(ctx context.Context, env *cluster.Env) ([]string, error) {
		infos, err := registry.List(ctx, env)
		return registryTable(infos).Names(), err
	})
}
