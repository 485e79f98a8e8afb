package cli

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

type runtimeSwapOptions struct {
	runtimeswap.Options
	all     bool
	verdict verdictFlags
	output  command.Choice
}

const runtimeSwapLong = `Change the container runtime of nodes in a running cluster, one node at a time.

Each node is cordoned and drained, respecting PodDisruptionBudgets. Its kubelet, pods and runtime
are stopped, the new runtime and the kubelet are started, and the node is uncordoned once it is
Ready. Static pods and DaemonSet pods restart on the new runtime. The node keeps its name, address,
certificates, etcd data, volumes and images, and "kluster reset" keeps the new runtime. With three
control plane nodes, the API stays available.

A name without @VERSION means the default version. If that runtime or version is not installed on a
node (see "kluster runtime list"), it is first copied from a node image, which is pulled or built
if needed.

Nothing is changed if:

  - the runtime is not available
  - a node is down, or its runtime rejects its configuration files
  - a PodDisruptionBudget blocks the drain
  - etcd would lose quorum, or pods without a controller would be deleted (see --force)
  - the command of --check fails
  - another swap is in progress

If a swap fails, times out or is interrupted, the current node is rolled back. Nodes that were
already swapped keep the new runtime. If kluster is killed, run the same command again.` + verdictHelp + checkHelp

const runtimeSwapExample = `  # Switch all nodes to CRI-O
  kluster runtime swap --to cri-o --all

  # Move from containerd 1.7 to 2.4, and back
  kluster runtime swap --to containerd@2.4 --all
  kluster runtime swap --to containerd@1.7 --all

  # Run your own test before and after the swap
  kluster runtime swap --to cri-o --all --check ./test.sh

  # List what is known to break, and change nothing
  kluster runtime swap --to cri-dockerd --all --dry-run

  # Switch one node to containerd with crun
  kluster runtime swap --to containerd --oci-runtime crun --node control-plane-1`

func newRuntimeSwapCmd(a *app) *cobra.Command {
	opts := &runtimeSwapOptions{}
	cmd := &cobra.Command{
		Use:     "swap --to RUNTIME (--node NODE | --all)",
		Short:   "Change the container runtime of nodes in a running cluster",
		Long:    runtimeSwapLong,
		Example: runtimeSwapExample,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case opts.Runtime == "":
				return command.UsageError(cmd, "--to is required and must be one of: %s", strings.Join(cri.Names(), ", "))
			case opts.all == (len(opts.Nodes) > 0):
				return command.UsageError(cmd, "specify either --node NODE or --all")
			}
			return runRuntimeSwap(cmd.Context(), a, opts)
		},
	}
	a.AddClusterArg(cmd, &opts.Cluster)
	f := cmd.Flags()
	f.StringVar(&opts.Runtime, "to", "",
		"container runtime, as NAME[@VERSION]: "+strings.Join(cri.Names(), ", "))
	f.StringVar(&opts.OCIRuntime, "oci-runtime", "",
		"OCI runtime, as NAME[@VERSION]: "+strings.Join(cri.OCINames(), ", ")+" (default: unchanged)")
	f.StringSliceVar(&opts.Nodes, "node", nil, "node to swap (repeatable)")
	f.BoolVar(&opts.all, "all", false, "swap all nodes")
	f.BoolVar(&opts.Force, "force", false, forceUsage)
	f.BoolVar(&opts.DryRun, "dry-run", false, "list what is known to break, and change nothing")
	addCheck(cmd, &opts.Check)
	opts.verdict.addTo(cmd)
	addTimeout(cmd, &opts.Timeout, "time limit per node, including the drain")
	addWatch(cmd, &opts.Watch)
	command.AddOutput(cmd, &opts.output, command.FormatName)
	command.Complete(cmd, "to", func(*cobra.Command, []string, string) ([]string, cobra.ShellCompDirective) {
		return a.Complete.WithVersions(cri.Names())
	})
	command.Complete(cmd, "oci-runtime", a.Complete.OciRuntimeNames)
	command.Complete(cmd, "node", a.Complete.AllNodeNames)
	return cmd
}

func runRuntimeSwap(ctx context.Context, a *app, opts *runtimeSwapOptions) error {
	env, err := a.ExistingNodes(ctx, &opts.Cluster, opts.Nodes)
	if err != nil {
		return err
	}
	began := time.Now()
	done, o, err := runtimeswap.Run(ctx, env, opts.Options)
	if opts.DryRun {
		return printRisks(a, opts, done, err)
	}
	var names []string // the swapped nodes
	for _, s := range done {
		if s.Swapped {
			names = append(names, s.Node)
		}
	}
	summary := did(began, "swapped the runtime of %s", status.Count(len(names), "node"))
	err = errors.Join(err, a.Print(opts.output.Value, command.ListOf(done), names...))
	return finish(a, o, summary, err, opts.verdict.policy())
}

// printRisks prints the results of a dry run, even if refusal says that the swap could not start.
func printRisks(a *app, opts *runtimeSwapOptions, planned []runtimeswap.Swapped, refusal error) error {
	if len(planned) == 0 {
		return refusal
	}
	if opts.Check != "" {
		a.Reporter().Note("a dry run does not run the check")
	}

	hasRisks := slices.ContainsFunc(planned, func(s runtimeswap.Swapped) bool { return len(s.Risks) > 0 })
	if !hasRisks && refusal == nil {
		a.Reporter().Note("no workload is known to break, but a dry run cannot tell which ones need the old defaults")
	}

	err := errors.Join(refusal, a.Print(opts.output.Value, planned, runtimeswap.Warnings(planned)...))
	if err == nil && hasRisks && (opts.verdict.exitCode || opts.verdict.strict) {
		return command.ExitStatus(failure.CodeTests)
	}
	return err
}
