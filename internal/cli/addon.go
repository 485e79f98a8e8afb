package cli

import (
	"context"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/addon"
	"github.com/kluster-project/kluster/internal/failure"
)

func newAddonCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("addon", "List, install and uninstall add-ons", newAddonListCmd(a), newAddonInstallCmd(a), newAddonUninstallCmd(a))
}

func newAddonListCmd(a *app) *cobra.Command {
	var wanted string
	cmd := &cobra.Command{
		Use:     "list",
		Aliases: []string{"ls"},
		Short:   "List available and installed add-ons",
		Example: "  kluster addon list\n  kluster addon list --cluster ci -o json",
	}
	a.AddCluster(cmd, &wanted)
	return command.NewListCmd(a.App, cmd, func(clusters command.Clusters, ctx context.Context) ([]addon.Info, error) {
		name := wanted
		var infos []addon.Info
		_, err := a.Existing(ctx, &name)
		if err == nil {
			infos, err = clusters.Addons(ctx, name)
		}
		if err == nil || wanted != "" || ctx.Err() != nil {
			return infos, err
		}
		// No cluster was requested, so list what can be installed.
		if failure.Code(err) != failure.CodeUsage {
			a.Reporter().Note("installed add-ons are unknown: %v", err)
		}
		return clusters.Addons(ctx, "")
	}, addonTable)
}

func addonTable(infos []addon.Info) command.Table {
	t := command.Table{Head: []string{"NAME", "STATE", "REQUIRES", "DESCRIPTION"}}
	for _, i := range infos {
		t.Rows = append(t.Rows, []string{i.Name, command.OrDash(i.State), command.OrDash(strings.Join(i.Requires, ",")), i.Description})
	}
	return t
}

// addonWait is how long installing may take, once all that it needs is there: images
// are unpacked and pods start, on a machine that may be busy.
const addonWait = 5 * time.Minute

const addonInstallLong = `Installs add-ons in a cluster, with those that they require, and returns when
they work. Images that nodes lack are built first, once for all clusters, and
loaded. Installing one again brings it up to what this kluster knows of it.

An add-on that fails, or whose install is interrupted, is removed again. A pod
network stays, and the next install goes on; it needs a cluster made with
--cni none.`

func newAddonInstallCmd(a *app) *cobra.Command {
	opts, output := &addon.Options{}, command.Choice{}
	cmd := &cobra.Command{
		Use:               "install NAME...",
		Short:             "Install add-ons in a cluster",
		Long:              addonInstallLong,
		Example:           "  kluster addon install metrics-server",
		ValidArgsFunction: a.AddonNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkAddons(cmd, opts, args); err != nil {
				return err
			}
			return runAddonInstall(cmd.Context(), a, opts, output.Value)
		},
	}
	a.AddCluster(cmd, &opts.Cluster)
	cmd.Flags().DurationVar(&opts.Wait, "wait", addonWait, "how long to wait for what is installed")
	command.AddChoice(cmd, &output, "output", "o", "output format", command.FormatName, command.FormatJSON)
	return cmd
}

// checkAddons checks that there are names.
func checkAddons(cmd *cobra.Command, opts *addon.Options, args []string) error {
	opts.Names = args
	switch {
	case len(args) == 0:
		return command.UsageError(cmd, "which add-on? kluster addon list prints them")
	case opts.Wait <= 0:
		return command.UsageError(cmd, "--wait %v: must be more than 0", opts.Wait)
	}
	return nil
}

func runAddonInstall(ctx context.Context, a *app, opts *addon.Options, format string) error {
	clusters, err := a.Existing(ctx, &opts.Cluster)
	if err != nil {
		return err
	}
	done, err := clusters.InstallAddons(ctx, *opts)
	if err != nil {
		return err
	}
	return a.Print(format, command.ListOf(done), done...)
}

const addonUninstallLong = `Removes add-ons from a cluster, and returns when nothing of them is left.
Custom resources of an add-on's kinds go with it, whoever made them. Images
stay in the nodes. A cluster keeps its pod network.`

func newAddonUninstallCmd(a *app) *cobra.Command {
	opts := &addon.Options{}
	cmd := &cobra.Command{
		Use:               "uninstall NAME...",
		Aliases:           []string{"remove"},
		Short:             "Uninstall add-ons from a cluster",
		Long:              addonUninstallLong,
		Example:           "  kluster addon uninstall metrics-server",
		ValidArgsFunction: a.AddonNames,
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := checkAddons(cmd, opts, args); err != nil {
				return err
			}
			return runAddonUninstall(cmd.Context(), a, opts)
		},
	}
	a.AddCluster(cmd, &opts.Cluster)
	cmd.Flags().DurationVar(&opts.Wait, "wait", addonWait, "how long to wait until all is gone")
	return cmd
}

func runAddonUninstall(ctx context.Context, a *app, opts *addon.Options) error {
	clusters, err := a.Existing(ctx, &opts.Cluster)
	if err != nil {
		return err
	}
	return clusters.UninstallAddons(ctx, *opts)
}
