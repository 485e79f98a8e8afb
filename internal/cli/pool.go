package cli

import (
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/pool"
)

const poolLong = `Lease clean clusters to tests. Clusters with the same configuration form a pool. The first lease
creates a cluster. When a lease ends, the cluster is reset in the background for the next one.
If only the content of a prepared image has changed, a lease loads it and restarts its pods.

A cluster is paused after 30 idle seconds. After an idle hour, the next pool command deletes it.
Go tests share the same pools through module klustertest/v2.`

func newPoolCmd(a *app) *cobra.Command {
	cmd := command.NewGroupCmd("pool", "Lease clean clusters to tests",
		newPoolRunCmd(a), newPoolLeaseCmd(a), newPoolReleaseCmd(a), newPoolListCmd(a), newPoolDeleteCmd(a), newPoolMaintainCmd(a))
	cmd.Long = poolLong
	return cmd
}

func pools(ctx context.Context, a *app) (*pool.Pools, error) {
	env, err := a.Env(ctx)
	if err != nil {
		return nil, err
	}
	return pool.Open(ctx, env)
}

func newPoolListCmd(a *app) *cobra.Command {
	return command.NewListCmd(a.App, &cobra.Command{Use: "list", Short: "List the clusters in all pools"}, listPools, poolTable)
}

func listPools(ctx context.Context, env *cluster.Env) ([]pool.Info, error) {
	pools, err := pool.Open(ctx, env)
	if err != nil {
		return nil, err
	}
	return pools.List(ctx)
}

func poolTable(infos []pool.Info) command.Table {
	t := command.Table{Head: []string{"NAME", "STATE", "SINCE", "PID", "CLEAN"}}
	for _, c := range infos {
		pid := "-"
		if c.PID != 0 {
			pid = strconv.Itoa(c.PID)
		}
		t.Rows = append(t.Rows, []string{c.Name, string(c.State), status.Short(time.Since(c.Since)), pid, strconv.FormatBool(c.Clean)})
	}
	return t
}

func newPoolReleaseCmd(a *app) *cobra.Command {
	var force, failed bool
	var pid int
	var output command.Choice
	cmd := &cobra.Command{
		Use:   "release [NAME...]",
		Short: "Return leased clusters to their pools",
		Long: `Return leased clusters to their pools, and print their names. Without NAME, release all clusters
that the calling process holds.`,
		Example: "  kluster pool release --pid $$\n  kluster pool release pool-3f9a1c07be-1 --force",
		RunE: func(cmd *cobra.Command, names []string) error {
			if force && len(names) == 0 {
				return command.UsageError(cmd, "--force requires a cluster name")
			}
			holder, err := holderOf(cmd, pid)
			if err != nil {
				return err
			}
			pools, err := pools(cmd.Context(), a)
			if err != nil {
				return err
			}
			released, err := pools.Release(cmd.Context(), pool.ReleaseOptions{Names: names, Holder: holder, Force: force, Failed: failed})
			return a.PrintNames(output.Value, released, err)
		},
	}
	addHolder(cmd, &pid)
	cmd.Flags().BoolVar(&force, "force", false, "release NAME even if another process holds it")
	cmd.Flags().BoolVar(&failed, "failed", false, "first save the diff and logs, if the lease has --artifacts")
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}

func newPoolDeleteCmd(a *app) *cobra.Command {
	var all, force bool
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "delete NAME... | --all",
		Short:   "Delete clusters from their pools",
		Example: "  kluster pool delete --all\n  kluster pool delete pool-3f9a1c07be-1 --force",
		RunE: func(cmd *cobra.Command, names []string) error {
			if all == (len(names) > 0) {
				return command.UsageError(cmd, "specify either cluster names or --all")
			}
			pools, err := pools(cmd.Context(), a)
			if err != nil {
				return err
			}
			deleted, err := pools.Delete(cmd.Context(), pool.DeleteOptions{Names: names, Force: force})
			return a.PrintNames(output.Value, deleted, err)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "delete the clusters of all pools, except leased ones")
	cmd.Flags().BoolVar(&force, "force", false, "also delete leased clusters")
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}

// newPoolMaintainCmd returns the hidden command that leases and releases run in the background.
func newPoolMaintainCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:     pool.MaintainVerb,
		Aliases: []string{"pause-idle"}, // released versions of the Go API run this
		Short:   "Reset and pause idle clusters, then exit (internal)",
		Args:    command.NoArgs,
		Hidden:  true,
		RunE: func(cmd *cobra.Command, _ []string) error {
			env, err := a.Reach(cmd.Context())
			if err != nil {
				return err
			}
			pools, err := pool.Open(cmd.Context(), env)
			if err != nil {
				return err
			}
			return pools.Maintain(cmd.Context())
		},
	}
}
