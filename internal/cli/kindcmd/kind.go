// Package kindcmd implements a kind-compatible CLI on top of kluster. It has the same commands,
// flags, environment variables, output and exit codes, so scripts written for kind run unchanged.
//
//   - Nodes have kind's provider IDs, such as kind://docker/kind/kind-worker.
//   - Before v0.32, the library rejects containerd's configuration version 4. In these nodes, "containerd
//     config dump" therefore prints "version = 3". For the unchanged output, run /usr/local/bin/containerd.
package kindcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/manual"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/setup"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/provider"
)

// app holds the state of one invocation.
type app struct {
	*command.App
	verbosity int
	engine    provider.Provider
}

// Main runs the kind CLI with args, which exclude the executable name. Like kind, it returns exit
// status 0 or 1.
func Main(ctx context.Context, args []string, streams command.Streams, deps command.Deps) int {
	a := &app{}
	options := deps.Config
	deps.Config = func() (clusterconfig.Options, error) {
		o, err := options()
		o.Naming = naming.Kind
		o.KindRelease = a.env(versionVariable, "")
		return o, err
	}
	a.App = command.NewApp(streams, deps)
	a.Target.EngineOnly = true // kind scripts expect nodes to be containers
	if name := a.env(setup.KindVariable, ""); setup.IsEngine(name) {
		a.Target.Provider = name
	}
	root := newRootCmd(a)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	a.Close()
	if err == nil {
		return failure.CodeOK
	}
	if cause := context.Cause(ctx); errors.Is(cause, failure.ErrInterrupted) {
		err = cause
	}
	if !a.Quiet {
		printError(streams.Err, cmd, err)
	}
	return failure.CodeFailed
}

// printError prints err with kind's "ERROR: " prefix, and without the hints that cmd cannot follow.
func printError(w io.Writer, cmd *cobra.Command, err error) {
	var b strings.Builder
	failure.PrintFor(&b, command.Explain(err), func(name string) bool { return cmd.Flag(name) != nil })
	_, _ = io.WriteString(w, "ERROR: "+strings.TrimPrefix(b.String(), "error: "))
}

var rootLong = `Manage kluster clusters with kind's commands, flags, environment variables, output and exit codes.
Differences: ` + manual.Link(manual.Kind)

func newRootCmd(a *app) *cobra.Command {
	var showVersion bool
	cmd := &cobra.Command{
		Use:           "kind",
		Short:         "Manage clusters with a kind-compatible CLI",
		Long:          rootLong,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if showVersion {
				return a.print("kind version %s\n", reportedVersion(a))
			}
			return cmd.Help()
		},
		PersistentPreRun: func(cmd *cobra.Command, _ []string) {
			a.Verbose = a.verbosity > 0
			a.Begin(cmd.Context())
			warnAboutIgnoredEnv(a)
		},
	}
	f := cmd.PersistentFlags()
	f.IntVarP(&a.verbosity, "verbosity", "v", 0, "log verbosity; above 0 prints details")
	f.BoolVarP(&a.Quiet, "quiet", "q", false, "print only results")
	f.String("loglevel", "", "ignored")
	_ = f.MarkHidden("loglevel") // cannot fail: the flag is defined above
	cmd.Flags().BoolVar(&showVersion, "version", false, "print the emulated kind version")
	cmd.AddCommand(
		newGroup("create", "Create a cluster", newCreateCmd(a)),
		newGroup("delete", "Delete clusters", newDeleteCmd(a), newDeleteManyCmd(a)),
		newGroup("get", "Print clusters, nodes or a kubeconfig", newGetClustersCmd(a), newGetNodesCmd(a), newGetKubeconfigCmd(a)),
		newGroup("export", "Export a kubeconfig or logs", newExportKubeconfigCmd(a), newExportLogsCmd(a)),
		newGroup("load", "Load images into nodes", newLoadImagesCmd(a), newLoadArchivesCmd(a)),
		newGroup("build", "Build a node image", newBuildCmd(a)),
		newVersionCmd(a), newInstallCmd(a),
	)
	command.WrapHelp(cmd)
	cmd.SetIn(a.Streams.In)
	cmd.SetOut(a.Streams.Out)
	cmd.SetErr(a.Streams.Err)
	cmd.InitDefaultCompletionCmd() // call after SetOut, because it captures the writer
	return cmd
}

// newGroup returns a command that requires a subcommand.
func newGroup(use, short string, children ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return errors.Join(cmd.Help(), errors.New("Subcommand is required")) //nolint:staticcheck // matches kind's message
		},
	}
	cmd.AddCommand(children...)
	return cmd
}

func noArgs(cmd *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("unknown command %q for %q", args[0], cmd.CommandPath())
	}
	return nil
}

// print writes to stdout.
func (a *app) print(format string, args ...any) error {
	a.Close()
	_, err := fmt.Fprintf(a.Streams.Out, format, args...)
	return err
}

// say closes the progress display and writes a line to stderr, unless --quiet is set.
func (a *app) say(format string, args ...any) {
	if !a.Quiet {
		a.Close()
		fmt.Fprintf(a.Streams.Err, format+"\n", args...)
	}
}

// env returns an environment variable, or fallback if it is unset or empty.
func (a *app) env(name, fallback string) string {
	value, _ := a.Deps.LookupEnv(name)
	return cmp.Or(value, fallback)
}

// addName adds the --name flag.
func addName(a *app, cmd *cobra.Command, name *string) {
	cmd.Flags().StringVarP(name, "name", "n", "", "cluster name (default: $KIND_CLUSTER_NAME or kind)")
	command.Complete(cmd, "name", func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		names, _ := clusterNames(cmd.Context(), a)
		return names, cobra.ShellCompDirectiveNoFileComp
	})
}

// resolveName returns the --name value if it is set, or else $KIND_CLUSTER_NAME, or else kind's
// default name.
func resolveName(a *app, flag string) string {
	return cmp.Or(flag, a.env("KIND_CLUSTER_NAME", naming.Kind.DefaultCluster()))
}

// fixedVariables lists kind's environment variables for which kluster supports only some values.
var fixedVariables = []struct {
	variable, why string
	values        []string
}{
	{setup.KindVariable, "only Docker and Podman are supported", []string{"docker", "podman"}},
	{"KIND_EXPERIMENTAL_CONTAINERD_SNAPSHOTTER", "preloaded images are unpacked for overlayfs", []string{"overlayfs"}},
}

// warnAboutIgnoredEnv warns if a variable in fixedVariables has an unsupported value.
func warnAboutIgnoredEnv(a *app) {
	for _, o := range fixedVariables {
		if requested := a.env(o.variable, o.values[0]); !slices.Contains(o.values, requested) {
			a.Reporter().Note("WARNING: %s=%s is ignored: %s", o.variable, requested, o.why)
		}
	}
}
