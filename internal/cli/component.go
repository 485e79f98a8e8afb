package cli

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/ops/outcome"
)

func newComponentCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("component", "Run your own builds of the kubelet, runc and other components",
		newComponentInstallCmd(a, component.Set, &cobra.Command{
			Use:               "set NAME=PATH...",
			Short:             "Replace components in running nodes with local builds",
			Long:              componentSetLong,
			Example:           componentSetExample,
			ValidArgsFunction: completeSource,
		}),
		newComponentInstallCmd(a, component.Add, &cobra.Command{
			Use:               "add NAME=PATH...",
			Short:             "Add an OCI runtime or containerd shim, with a RuntimeClass",
			Long:              componentAddLong,
			Example:           "  kluster component add youki=./youki\n  kluster component add wasmtime=./containerd-shim-wasmtime-v1",
			ValidArgsFunction: cobra.FixedCompletions(nil, cobra.ShellCompDirectiveDefault),
		}),
		command.NewClusterListCmd(a.App, &cobra.Command{
			Use:     "list",
			Short:   "List the local builds in each node",
			Example: "  kluster component list\n  kluster component list -o json",
		}, component.List, componentTable),
		newComponentResetCmd(a), newDebugCmd(a))
}

const componentSetLong = `Replace components in running nodes with local builds, one node at a time.

PATH is a Linux binary, or the directory of a Go main package, which is built with its own go.mod.

NAME is one of:

  kubelet, kube-apiserver, kube-controller-manager, kube-scheduler, kube-proxy, etcd
  containerd, containerd-shim-runc-v2, crio, dockerd, cri-dockerd, runc, crun
  bridge, host-local, loopback, portmap, ptp

kluster restarts only the replaced components and waits until they are healthy. If one is not, or
the command is interrupted or killed, the node is rolled back. Replacements survive restarts.

If a package does not compile, the exit status is 125.`

const componentSetExample = `  # Run your runc on all nodes
  kluster component set runc=./runc

  # Rebuild and replace one kubelet after every change
  kluster component set kubelet=./cmd/kubelet --node worker-1 --watch

  # Run the API server with the race detector
  kluster component set kube-apiserver=./cmd/kube-apiserver --race`

const componentAddLong = `Install a new runtime in running nodes, register it with the container runtime, and create a
RuntimeClass. Pods select it with "runtimeClassName: NAME".

PATH is a Linux binary or the directory of a Go main package. If its name starts with
"containerd-shim-", it is a containerd shim. Otherwise, it must have runc's command line.

kluster starts a test pod with the runtime, and rolls back if that fails. Update the runtime with
"kluster component set", and remove it with "kluster component reset".`

type componentOptions struct {
	component.Options
	build      component.Build
	all, watch bool
	output     command.Choice
}

func (o *componentOptions) addFlags(a *app, cmd *cobra.Command) {
	a.AddCluster(cmd, &o.Cluster)
	f := cmd.Flags()
	f.StringSliceVar(&o.Nodes, "node", nil, "node to change (repeatable)")
	f.BoolVar(&o.all, "all", false, "change all nodes that run the component (the default)")
	f.BoolVar(&o.NoRollback, "no-rollback", false, "keep a binary that does not become healthy")
	f.BoolVar(&o.Force, "force", false, "restart etcd even if it loses its quorum meanwhile")
	f.DurationVar(&o.Timeout, "timeout", component.DefaultTimeout, "time for each component to become healthy")
	command.AddOutput(cmd, &o.output, command.FormatName)
	command.Complete(cmd, "node", a.Complete.AllNodeNames)
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		switch {
		case o.all && len(o.Nodes) > 0:
			return command.UsageError(cmd, "--node and --all are mutually exclusive")
		case o.Timeout <= 0:
			return command.UsageError(cmd, "invalid --timeout %v: must be greater than 0", o.Timeout)
		}
		return nil
	}
}

// changedComponent is one item of the result. The outcome is the same for all.
type changedComponent struct {
	component.Replaced
	outcome.Outcome
}

// finish prints the changed components, even if the change failed on a later node.
func (o *componentOptions) finish(a *app, result component.Result, verb string, err error) error {
	var items []changedComponent
	var names []string
	for _, r := range result.Done {
		items = append(items, changedComponent{r, result.Outcome})
		names = append(names, r.Node+"/"+r.Name)
	}
	summary := outcome.Summary{Done: verb + " " + status.Count(len(items), "component")}
	if len(items) == 0 {
		summary.Done = "nothing to reset"
	}

	if !o.watch {
		a.Close()
	}
	err = errors.Join(err, a.Emit(o.output.Value, command.ListOf(items), names...))
	return finish(a, result.Outcome, summary, err, outcome.IfBroken)
}

type installFunc func(context.Context, *cluster.Env, component.Options, component.Binaries) (component.Result, error)

func newComponentInstallCmd(a *app, install installFunc, cmd *cobra.Command) *cobra.Command {
	opts := &componentOptions{}
	cmd.Args = cobra.ArbitraryArgs
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		sources, err := component.ParseSources(args)
		switch {
		case err != nil:
			return err
		case len(sources) == 0:
			return command.UsageError(cmd, "specify at least one NAME=PATH")
		case (opts.build.Race || opts.build.Debug) && !slices.ContainsFunc(sources, component.Source.IsPackage):
			return command.UsageError(cmd, "--race and --debug require the directory of a Go package")
		}
		return runComponentInstall(cmd.Context(), a, opts, sources, install)
	}
	opts.addFlags(a, cmd)
	f := cmd.Flags()
	f.BoolVar(&opts.build.Race, "race", false, "build with the race detector")
	f.BoolVar(&opts.build.Debug, "debug", false, "build without optimizations, for kluster component debug")
	f.BoolVar(&opts.watch, "watch", false, "repeat whenever the binary or its source changes")
	return cmd
}

func runComponentInstall(ctx context.Context, a *app, opts *componentOptions, sources []component.Source, install installFunc) error {
	env, err := a.ExistingNodes(ctx, &opts.Cluster, opts.Nodes)
	if err != nil {
		return err
	}
	host, err := env.Provider.Host(ctx)
	if err != nil {
		return err
	}
	opts.build.Arch = host.Arch
	if slices.ContainsFunc(sources, component.Source.IsPackage) {
		if opts.build.Kubernetes, err = cluster.KubernetesVersion(ctx, env, opts.Cluster); err != nil {
			return err
		}
	}
	apply := func(binaries component.Binaries) error {
		done, err := install(ctx, env, opts.Options, binaries)
		return opts.finish(a, done, "installed", err)
	}
	if opts.watch {
		return component.Watch(ctx, sources, opts.build, env.Reporter, apply, func(err error) {
			var text strings.Builder
			failure.Print(&text, command.Explain(err))
			env.Reporter.Note("%s", strings.TrimSpace(text.String()))
		})
	}
	binaries, err := component.Open(ctx, sources, opts.build, env.Reporter)
	if err != nil {
		return err
	}
	defer binaries.Close()
	return apply(binaries)
}

func newComponentResetCmd(a *app) *cobra.Command {
	opts := &componentOptions{}
	cmd := &cobra.Command{
		Use:               "reset [NAME...]",
		Short:             "Restore stock components and remove added runtimes",
		Example:           "  # Restore all components\n  kluster component reset\n\n  # Restore one kubelet\n  kluster component reset kubelet --node worker-1",
		Args:              cobra.ArbitraryArgs,
		ValidArgsFunction: cobra.FixedCompletions(component.Names(), cobra.ShellCompDirectiveNoFileComp),
		RunE: func(cmd *cobra.Command, names []string) error {
			env, err := a.ExistingNodes(cmd.Context(), &opts.Cluster, opts.Nodes)
			if err != nil {
				return err
			}
			done, err := component.Reset(cmd.Context(), env, opts.Options, names)
			return opts.finish(a, done, "reset", err)
		},
	}
	opts.addFlags(a, cmd)
	return cmd
}

// completeSource provides shell completion for NAME=PATH, where NAME is a component.
func completeSource(_ *cobra.Command, _ []string, prefix string) ([]string, cobra.ShellCompDirective) {
	if strings.Contains(prefix, "=") {
		return nil, cobra.ShellCompDirectiveDefault
	}
	return xslices.Map(component.Names(), func(name string) string { return name + "=" }), cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveNoFileComp
}

func componentTable(all []component.Replaced) command.Table {
	t := command.Table{Head: []string{"NODE", "COMPONENT", "DIGEST", "SOURCE"}, Optional: []string{"DIGEST", "SOURCE"}}
	for _, r := range all {
		sum := strings.TrimPrefix(r.Digest, "sha256:")
		t.Rows = append(t.Rows, []string{r.Node, r.Name, sum[:min(12, len(sum))], r.Source})
	}
	return t
}
