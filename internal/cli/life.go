package cli

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/change"
	"github.com/kluster-project/kluster/internal/status"
)

// lifeOptions are the flags and the arguments of these verbs.
type lifeOptions struct {
	change.LifeOptions
	output command.Choice
}

// lifeVerb is one of them, with its words.
type lifeVerb struct {
	verb        change.LifeVerb
	done        string // "stopped"
	short, long string
}

// The verbs on whole clusters.
var (
	stopLife = lifeVerb{
		change.Stop, "stopped", "Stop all nodes of a cluster",
		`Stops all nodes of a cluster. Addresses, ports, volumes and images stay, and
only "kluster start" starts it again, whatever happens to the engine or this
machine. Shared registries keep running.`,
	}
	startLife = lifeVerb{
		change.Start, "ready", "Start all nodes of a cluster, and wait until it is ready",
		`Starts the stopped nodes of a cluster and its registries, resumes paused nodes,
and waits until all nodes are Ready. Addresses, ports, certificates and data are
the same as before.`,
	}
	restartLife = lifeVerb{
		change.Restart, "ready", "Stop and start all nodes of a cluster, and wait until it is ready",
		`Stops and starts all nodes of a cluster, and waits until they are Ready.
Addresses, ports and data stay.`,
	}
	pauseLife = lifeVerb{
		change.Pause, "paused", "Pause all nodes of a cluster",
		`Freezes all processes of a cluster. They keep their memory and use no CPU;
connections stay open without an answer. "kluster resume" continues them.`,
	}
	resumeLife = lifeVerb{
		change.Resume, "ready", "Resume a paused cluster, and wait until it is ready",
		`Continues the paused nodes of a cluster, and waits until they are Ready. Stopped
nodes stay stopped.`,
	}
)

func newLifeCmd(a *app, v lifeVerb) *cobra.Command {
	opts := &lifeOptions{}
	cmd := &cobra.Command{
		Use:     string(v.verb) + " [NAME]",
		Short:   v.short,
		Long:    v.long + "\n\nNAME defaults to the only cluster, or the one of kubectl's current context.",
		Example: fmt.Sprintf("  kluster %[1]s\n  kluster %[1]s mine --timeout 10m -o json", v.verb),
		Args:    command.AtMost(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 {
				if opts.Cluster != "" && opts.Cluster != args[0] {
					return command.UsageError(cmd, "two names were given: %q and %q", opts.Cluster, args[0])
				}
				opts.Cluster = args[0]
			}
			return runLife(cmd, a, v, opts)
		},
		ValidArgsFunction: a.ClusterNames,
	}
	cmd.Flags().StringVar(&opts.Cluster, "cluster", "", "the same as NAME")
	command.Complete(cmd, "cluster", a.ClusterNames)
	addLifeFlags(cmd, opts)
	return cmd
}

// addLifeFlags adds those that verbs on clusters and on nodes share.
func addLifeFlags(cmd *cobra.Command, opts *lifeOptions) {
	cmd.Flags().DurationVar(&opts.Timeout, "timeout", defaultTimeout, "how long it may take, waits included")
	command.AddChoice(cmd, &opts.output, "output", "o", "output format", command.FormatName, command.FormatJSON)
}

// runLife does it, and prints the cluster's name, or those of the nodes that were named.
func runLife(cmd *cobra.Command, a *app, v lifeVerb, opts *lifeOptions) error {
	if opts.Timeout <= 0 {
		return command.UsageError(cmd, "--timeout %v: must be more than 0", opts.Timeout)
	}
	clusters, err := a.ExistingNodes(cmd.Context(), &opts.Cluster, opts.Nodes)
	if err != nil {
		return err
	}
	opts.Verb = v.verb
	began := time.Now()
	result, err := clusters.Life(cmd.Context(), opts.LifeOptions)
	if result == nil {
		return err
	}
	if err != nil {
		return errors.Join(err, a.Print(opts.output.Value, result))
	}
	a.tellLife(v, opts.LifeOptions, result, time.Since(began))
	if len(opts.Nodes) == 0 {
		return a.Print(opts.output.Value, result, result.Cluster)
	}
	var names []string
	for _, n := range result.Nodes {
		names = append(names, n.Node)
	}
	return a.Print(opts.output.Value, result, names...)
}

// tellLife says it in a sentence.
func (a *app) tellLife(v lifeVerb, opt change.LifeOptions, result *change.LifeResult, took time.Duration) {
	switch {
	case !result.Changed() && v.verb == change.Pause && !slices.ContainsFunc(result.Nodes, func(n change.NodeLife) bool { return n.State == v.done }):
		a.Reporter().Note("cluster %s is stopped, so there is nothing to pause", result.Cluster)
	case !result.Changed() && len(opt.Nodes) == 0:
		a.Reporter().Note("cluster %s is %s already", result.Cluster, v.done)
	case len(opt.Nodes) == 0:
		a.Reporter().Note("cluster %s is %s after %s", result.Cluster, v.done, status.Short(took))
	}
	for _, n := range result.Nodes {
		if len(opt.Nodes) > 0 && !n.Changed {
			a.Reporter().Note("%s is %s already", n.Node, v.done)
		}
	}
}
