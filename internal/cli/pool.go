package cli

import (
	"cmp"
	"context"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/pool"
)

const poolLong = `Lease clean clusters to tests. The first lease creates a cluster. When a lease ends, the cluster is
reset in the background for the next one. If only the content of a prepared image has changed, a
lease loads it and restarts its pods.

By default, a pool is private to this host, and has the clusters of one configuration. They are
paused after 30 idle seconds. With --pool, all clients of the container engine or host cluster that
use the same name share a pool. After an idle hour, the next pool command deletes a cluster.

Go tests use the same pools through module klustertest/v2.`

func newPoolCmd(a *app) *cobra.Command {
	cmd := command.NewGroupCmd("pool", "Lease clean clusters to tests",
		newPoolRunCmd(a), newPoolLeaseCmd(a), newPoolReleaseCmd(a), newPoolFillCmd(a), newPoolListCmd(a), newPoolDeleteCmd(a), newPoolMaintainCmd(a))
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

// addPoolName adds the --pool flag.
func addPoolName(cmd *cobra.Command, a *app, name *string, usage string) {
	cmd.Flags().StringVar(name, "pool", "", usage)
	command.Complete(cmd, "pool", func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		return a.Ask(cmd, pool.SharedNames)
	})
}

// checkPoolName also rejects an empty name, so that an unset variable does not select other pools.
func checkPoolName(cmd *cobra.Command, name string) error {
	if !cmd.Flags().Changed("pool") {
		return nil
	}
	return pool.CheckName(name)
}

func newPoolListCmd(a *app) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List the clusters in named pools and in your private pools",
		PreRunE: func(cmd *cobra.Command, _ []string) error { return checkPoolName(cmd, name) },
	}
	addPoolName(cmd, a, &name, "list only the pool with this `NAME`")
	return command.NewListCmd(a.App, cmd, func(ctx context.Context, env *cluster.Env) ([]pool.Info, error) {
		pools, err := pool.Open(ctx, env)
		if err != nil {
			return nil, err
		}
		return pools.List(ctx, name)
	}, poolTable)
}

func poolTable(infos []pool.Info) command.Table {
	t := command.Table{Head: []string{"NAME", "STATE", "SINCE", "PID", "CLEAN", "POOL", "USER"}}
	for _, c := range infos {
		state, pid := string(c.State), "-"
		if c.Resetting {
			state = "resetting"
		}
		if c.PID != 0 {
			pid = strconv.Itoa(c.PID)
		}
		t.Rows = append(t.Rows, []string{c.Name, state, status.Short(time.Since(c.Since)), pid, strconv.FormatBool(c.Clean), c.Pool, cmp.Or(c.User, "-")})
	}
	return t
}

func newPoolReleaseCmd(a *app) *cobra.Command {
	var force, failed bool
	var pid int
	var lease string
	var output command.Choice
	cmd := &cobra.Command{
		Use:   "release [NAME...]",
		Short: "Return leased clusters to their pools",
		Long: `Return leased clusters to their pools, and print their names. Without NAME, release all clusters
that the calling process holds. Fail if the process has lost one of these leases.`,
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
			released, err := pools.Release(cmd.Context(), pool.ReleaseOptions{Names: names, Holder: holder, Lease: lease, Force: force, Failed: failed})
			return a.PrintNames(output.Value, released, err)
		},
	}
	addHolder(cmd, &pid)
	cmd.Flags().StringVar(&lease, "lease", "", "release only the lease with this `ID`, which pool lease -o json prints")
	cmd.Flags().BoolVar(&force, "force", false, "release NAME even if another process holds it")
	cmd.Flags().BoolVar(&failed, "failed", false, "first save the diff and logs, if the lease has --artifacts")
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}

func newPoolDeleteCmd(a *app) *cobra.Command {
	var all, force bool
	var name string
	var output command.Choice
	cmd := &cobra.Command{
		Use:     "delete NAME... | --pool NAME | --all",
		Short:   "Delete clusters from their pools",
		Example: "  kluster pool delete --all\n  kluster pool delete --pool ci\n  kluster pool delete pool-3f9a1c07be-1 --force",
		RunE: func(cmd *cobra.Command, names []string) error {
			if err := checkPoolName(cmd, name); err != nil {
				return err
			}
			if (all || name != "") == (len(names) > 0) {
				return command.UsageError(cmd, "specify either cluster names, --pool or --all")
			}
			pools, err := pools(cmd.Context(), a)
			if err != nil {
				return err
			}
			deleted, err := pools.Delete(cmd.Context(), pool.DeleteOptions{Names: names, Pool: name, Force: force})
			return a.PrintNames(output.Value, deleted, err)
		},
	}
	addPoolName(cmd, a, &name, "delete the clusters of the pool with this `NAME`, except leased ones")
	cmd.Flags().BoolVar(&all, "all", false, "delete the clusters of your private pools, except leased ones")
	cmd.Flags().BoolVar(&force, "force", false, "also delete leased clusters")
	command.AddOutput(cmd, &output, command.FormatName)
	return cmd
}

// newPoolMaintainCmd returns the hidden command that leases and releases run in the background.
func newPoolMaintainCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:    pool.MaintainVerb,
		Short:  "Reset and pause idle clusters, then exit (internal)",
		Args:   command.NoArgs,
		Hidden: true,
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
