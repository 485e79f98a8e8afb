// Package kindcmd is kind's command for clusters of kluster: the same verbs, flags,
// variables, output and exit codes, so that scripts written for kind run unchanged.
package kindcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/config"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/naming"
	"github.com/kluster-project/kluster/provider"
)

// app is one run of the command.
type app struct {
	*command.App
	verbosity int
	engine    provider.Provider
	http      *http.Client
}

// Main runs kind's command with args, which do not hold the program's name, and gives its
// exit code: 0 or 1, as kind's.
func Main(ctx context.Context, args []string, streams command.Streams, deps command.Deps) int {
	a := &app{http: http.DefaultClient}
	options := deps.Config
	deps.Config = func() (config.Options, error) {
		o, err := options()
		o.Naming = naming.Kind
		o.IsNodeImage = func(ref string) bool { return a.isNodeImage(ctx, ref) }
		return o, err
	}
	a.App = command.NewApp(streams, deps)
	a.UseEngine() // scripts for kind look for containers
	root := newRootCmd(a)
	root.SetArgs(args)
	err := root.ExecuteContext(ctx)
	a.Close()
	if err == nil {
		return failure.CodeOK
	}
	if cause := context.Cause(ctx); errors.Is(cause, failure.ErrInterrupted) {
		err = cause
	}
	if !a.Quiet {
		printError(streams.Err, err)
	}
	return failure.CodeFailed
}

// printError begins as kind's messages do.
func printError(w io.Writer, err error) {
	var b strings.Builder
	failure.Print(&b, command.Explain(err))
	_, _ = io.WriteString(w, "ERROR: "+strings.TrimPrefix(b.String(), "error: "))
}

const rootLong = `kind's command, with clusters made by kluster: the same verbs, flags, variables,
output and exit codes. See docs/kind.md for what differs.`

func newRootCmd(a *app) *cobra.Command {
	var tellVersion bool
	cmd := &cobra.Command{
		Use:           "kind",
		Short:         "kind's command, with clusters made by kluster",
		Long:          rootLong,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if tellVersion {
				return a.print("kind version %s\n", a.version())
			}
			return cmd.Help()
		},
		PersistentPreRun: func(cmd *cobra.Command, _ []string) {
			a.Verbose = a.verbosity > 0
			a.Begin(cmd.Context())
			a.warnOfIgnored()
		},
	}
	f := cmd.PersistentFlags()
	f.IntVarP(&a.verbosity, "verbosity", "v", 0, "more than 0 prints details of what is done")
	f.BoolVarP(&a.Quiet, "quiet", "q", false, "print results only")
	f.String("loglevel", "", "ignored")
	_ = f.MarkHidden("loglevel") // it is there
	cmd.Flags().BoolVar(&tellVersion, "version", false, "print the version of kind that this command reports")
	cmd.AddCommand(
		newGroup("create", "Create a cluster", newCreateCmd(a)),
		newGroup("delete", "Delete clusters", newDeleteCmd(a), newDeleteManyCmd(a)),
		newGroup("get", "Print clusters, nodes or a kubeconfig", newGetClustersCmd(a), newGetNodesCmd(a), newGetKubeconfigCmd(a)),
		newGroup("export", "Export a kubeconfig or logs", newExportKubeconfigCmd(a), newExportLogsCmd(a)),
		newGroup("load", "Load images into nodes", newLoadImagesCmd(a), newLoadArchivesCmd(a)),
		newGroup("build", "Build a node image", newBuildCmd(a)),
		newVersionCmd(a), newInstallCmd(a),
	)
	cmd.SetIn(a.Streams.In)
	cmd.SetOut(a.Streams.Out)
	cmd.SetErr(a.Streams.Err)
	cmd.InitDefaultCompletionCmd() // which keeps where it prints
	return cmd
}

// newGroup is a verb that needs another word.
func newGroup(use, short string, children ...*cobra.Command) *cobra.Command {
	cmd := &cobra.Command{
		Use: use, Short: short, Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return errors.Join(cmd.Help(), errors.New("Subcommand is required")) //nolint:staticcheck // kind's own words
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

// print writes a result.
func (a *app) print(format string, args ...any) error {
	a.Close()
	_, err := fmt.Fprintf(a.Streams.Out, format, args...)
	return err
}

// say writes a line for people, and ends the display of what is under way.
func (a *app) say(format string, args ...any) {
	if !a.Quiet {
		a.Close()
		fmt.Fprintf(a.Streams.Err, format+"\n", args...)
	}
}

// env is a variable, or what stands for one that is not set.
func (a *app) env(name, fallback string) string {
	if value, ok := a.Deps.LookupEnv(name); ok && value != "" {
		return value
	}
	return fallback
}

// addName adds the flag for a cluster's name, which $KIND_CLUSTER_NAME gives where it is left
// out.
func (a *app) addName(cmd *cobra.Command, name *string) {
	cmd.Flags().StringVarP(name, "name", "n", "", "name of the cluster (default: $KIND_CLUSTER_NAME, else kind)")
	command.Complete(cmd, "name", func(cmd *cobra.Command, _ []string, _ string) ([]string, cobra.ShellCompDirective) {
		names, _ := a.clusterNames(cmd.Context())
		return names, cobra.ShellCompDirectiveNoFileComp
	})
}

// named is the name of the cluster that a verb is about.
func (a *app) named(flag string) string {
	if flag != "" {
		return flag
	}
	return a.env("KIND_CLUSTER_NAME", naming.Kind.DefaultCluster())
}

// only lists kind's variables of which one value works here, and why others do not.
var only = []struct{ variable, value, why string }{
	{"KIND_EXPERIMENTAL_PROVIDER", "docker", "kluster has no such provider"},
	{"KIND_EXPERIMENTAL_CONTAINERD_SNAPSHOTTER", "overlayfs", "node images hold their images unpacked for overlayfs"},
}

// warnOfIgnored names the variables that are set to something else.
func (a *app) warnOfIgnored() {
	for _, o := range only {
		if wish := a.env(o.variable, o.value); wish != o.value {
			a.Reporter().Note("WARNING: %s=%s is ignored: %s", o.variable, wish, o.why)
		}
	}
}
