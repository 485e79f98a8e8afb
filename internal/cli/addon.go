package cli

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/addon"
)

func newAddonCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("addon", "List, install and uninstall add-ons", newAddonListCmd(a), newAddonInstallCmd(a), newAddonUninstallCmd(a))
}

func newAddonListCmd(a *app) *cobra.Command {
	var wanted string
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List available and installed add-ons",
		Example: "  kluster addon list\n  kluster addon list --cluster ci -o json",
	}
	a.AddClusterArg(cmd, &wanted)
	return command.NewListCmd(a.App, cmd, func(ctx context.Context, env *cluster.Env) ([]addon.Info, error) {
		name := wanted
		var infos []addon.Info
		_, err := a.Existing(ctx, &name)
		if err == nil {
			infos, err = addon.List(ctx, env, name)
		}
		if err == nil || wanted != "" || ctx.Err() != nil {
			return infos, err
		}
		// The user did not name a cluster, so fall back to listing the available add-ons.
		if failure.Code(err) != failure.CodeUsage {
			a.Reporter().Note("cannot determine which add-ons are installed: %v", err)
		}
		return addon.List(ctx, env, "")
	}, addonTable)
}

func addonTable(infos []addon.Info) command.Table {
	t := command.Table{Head: []string{"NAME", "STATE", "REQUIRES", "DESCRIPTION"}}
	for _, i := range infos {
		t.Rows = append(t.Rows, []string{i.Name, command.OrDash(i.State), command.OrDash(strings.Join(i.Requires, ",")), i.Description})
	}
	return t
}

const addonInstallLong = `Install add-ons and their dependencies in a cluster, and wait until they are ready.

Missing images are built, cached for all clusters, and loaded into the nodes. Installing an add-on
again updates it to the version that ships with this kluster.

A failed or interrupted first install is rolled back. Pod network add-ons, which require a
cluster created with --cni none, are not rolled back: run the command again to resume.`

func newAddonInstallCmd(a *app) *cobra.Command {
	opts, output := &addon.Options{}, command.Choice{}
	cmd := &cobra.Command{
		Use:               "install NAME...",
		Short:             "Install add-ons in a cluster",
		Long:              addonInstallLong,
		Example:           "  kluster addon install metrics-server",
		ValidArgsFunction: a.Complete.AddonNames,
		Args:              requireAddons,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Names = args
			env, err := a.Existing(cmd.Context(), &opts.Cluster)
			if err != nil {
				return err
			}
			installed, err := addon.Install(cmd.Context(), env, *opts)
			if err != nil {
				return err
			}
			return a.Print(output.Value, command.ListOf(installed), installed...)
		},
	}
	a.AddCluster(cmd, &opts.Cluster)
	addTimeout(cmd, &opts.Wait, "time to wait for the add-ons to be ready")
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}

func requireAddons(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return command.UsageError(cmd, "no add-on specified; list them with: kluster addon list")
	}
	return nil
}

const addonUninstallLong = `Uninstall add-ons from a cluster, and wait until their resources are deleted.

All custom resources of an add-on's CRDs are deleted too, including those that you created. Images
stay on the nodes. The pod network cannot be uninstalled.`

func newAddonUninstallCmd(a *app) *cobra.Command {
	var output command.Choice
	opts := &addon.Options{}
	cmd := &cobra.Command{
		Use:               "uninstall NAME...",
		Short:             "Uninstall add-ons from a cluster",
		Long:              addonUninstallLong,
		Example:           "  kluster addon uninstall metrics-server",
		ValidArgsFunction: a.Complete.AddonNames,
		Args:              requireAddons,
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.Names = args
			env, err := a.Existing(cmd.Context(), &opts.Cluster)
			if err != nil {
				return err
			}
			if err := addon.Uninstall(cmd.Context(), env, *opts); err != nil {
				return err
			}
			return a.PrintNames(output.Value, args, nil)
		},
	}
	a.AddCluster(cmd, &opts.Cluster)
	addTimeout(cmd, &opts.Wait, "time to wait for the add-ons to be deleted")
	command.AddOutput(cmd, &output, command.FormatNone, command.FormatName)
	return cmd
}
