package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/ops/outcome"
)

// lifecycleOptions are the flags and arguments of the lifecycle commands, such as stop and start.
type lifecycleOptions struct {
	lifecycle.Options
	output command.Choice
}

// lifecycleVerb is a lifecycle command and its help text.
type lifecycleVerb struct {
	verb        lifecycle.Verb
	done        string // the resulting state, such as "stopped"
	short, long string
}

// Lifecycle commands for whole clusters.
var (
	stopCluster = lifecycleVerb{
		lifecycle.Stop, "stopped", "Stop all nodes of a cluster",
		`Stop all nodes of a cluster. Addresses, ports, volumes and images are kept, and shared registries
keep running. The cluster stays stopped until you run "kluster start", even if the container engine
or the host restarts.`,
	}
	startCluster = lifecycleVerb{
		lifecycle.Start, "ready", "Start a cluster and wait until it is ready",
		`Start a cluster's stopped nodes and registries, resume its paused nodes, and wait until all nodes
are Ready. Then wait for the pods. Addresses, ports, certificates and data are unchanged.`,
	}
	restartCluster = lifecycleVerb{
		lifecycle.Restart, "ready", "Restart a cluster and wait until it is ready",
		`Stop and start all nodes of a cluster, and wait until they are Ready. Then wait for the pods.
Addresses, ports and data are kept.`,
	}
	pauseCluster = lifecycleVerb{
		lifecycle.Pause, "paused", "Pause all nodes of a cluster",
		`Freeze all processes of a cluster. They keep their memory but use no CPU. Connections stay open but
get no response. Run "kluster resume" to continue.`,
	}
	resumeCluster = lifecycleVerb{
		lifecycle.Resume, "ready", "Resume a paused cluster and wait until it is ready",
		`Resume the paused nodes of a cluster, and wait until they are Ready. Then wait for leaders, pods
and Service endpoints. Stopped nodes stay stopped.`,
	}
)

func newLifecycleCmd(a *app, v lifecycleVerb) *cobra.Command {
	opts := &lifecycleOptions{}
	cmd := &cobra.Command{
		Use:     string(v.verb),
		Short:   v.short,
		Long:    v.long + clusterArgHelp,
		Example: fmt.Sprintf("  kluster %[1]s\n  kluster %[1]s mine --timeout 10m -o json", v.verb),
		RunE:    func(cmd *cobra.Command, _ []string) error { return runLifecycle(cmd, a, v, opts) },
	}
	a.AddClusterArg(cmd, &opts.Cluster)
	addLifecycleFlags(cmd, opts)
	return cmd
}

// addLifecycleFlags adds the flags that the cluster and node lifecycle commands share.
func addLifecycleFlags(cmd *cobra.Command, opts *lifecycleOptions) {
	addTimeout(cmd, &opts.Timeout, "time limit for the whole command")
	command.AddOutput(cmd, &opts.output, command.FormatName)
}

// runLifecycle runs a lifecycle command and prints the cluster name, or the node names if nodes were
// specified.
func runLifecycle(cmd *cobra.Command, a *app, v lifecycleVerb, opts *lifecycleOptions) error {
	env, err := a.ExistingNodes(cmd.Context(), &opts.Cluster, opts.Nodes)
	if err != nil {
		return err
	}
	opts.Verb = v.verb
	began := time.Now()
	result, err := lifecycle.Run(cmd.Context(), env, opts.Options)
	if result == nil {
		return err
	}

	names := []string{result.Cluster}
	if len(opts.Nodes) > 0 {
		names = xslices.Map(result.Nodes, func(n lifecycle.NodeResult) string { return n.Node })
	}
	summary := v.summary(result, names, len(opts.Nodes) == 0, began)
	if err != nil {
		names = nil
	}
	err = errors.Join(err, a.Print(opts.output.Value, result, names...))
	return finish(a, result.Outcome, summary, err, outcome.IfBroken)
}

// summary describes what a command did to the named nodes, or to the named cluster.
func (v lifecycleVerb) summary(result *lifecycle.Result, names []string, isCluster bool, began time.Time) outcome.Summary {
	subject, is := strings.Join(names, ", "), " is "
	if isCluster {
		subject = "cluster " + subject
	} else if len(names) > 1 {
		is = " are "
	}

	isPaused := func(n lifecycle.NodeResult) bool { return n.State == v.done }
	switch {
	case result.Changed():
		summary := did(began, "%s %s", pastTense[v.verb], subject)
		summary.Ready = fmt.Sprintf("%s%s%s (took %s)", subject, is, v.done, status.Short(time.Since(began)))
		return summary
	case v.verb == lifecycle.Pause && !slices.ContainsFunc(result.Nodes, isPaused):
		return outcome.Summary{Done: subject + " is stopped, so there is nothing to pause"}
	}
	return outcome.Summary{Done: fmt.Sprintf("%s had nothing to %s", subject, v.verb), Ready: subject + is + "already " + v.done}
}

var pastTense = map[lifecycle.Verb]string{
	lifecycle.Stop: "stopped", lifecycle.Start: "started", lifecycle.Restart: "restarted",
	lifecycle.Reboot: "rebooted", lifecycle.Pause: "paused", lifecycle.Resume: "resumed",
}
