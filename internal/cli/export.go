package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/logs"
)

const formatTar = "tar"

func newExportCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("export", "Export the logs or the kubeconfig of a cluster", newExportLogsCmd(a), newExportKubeconfigCmd(a))
}

const exportKubeconfigLong = `Add a cluster's context and admin credentials to your kubeconfig, and make it the current context.
Other entries in the file are kept. To print the kubeconfig instead, use "kluster get kubeconfig".`

func newExportKubeconfigCmd(a *app) *cobra.Command {
	var output command.Choice
	var name, file string
	var internal bool
	cmd := &cobra.Command{
		Use:     "kubeconfig",
		Short:   "Add a cluster to your kubeconfig and switch to its context",
		Long:    exportKubeconfigLong + clusterArgHelp,
		Example: "  kluster export kubeconfig\n  kluster export kubeconfig dev --kubeconfig dev.conf",
		RunE: func(cmd *cobra.Command, _ []string) error {
			if _, err := a.Existing(cmd.Context(), &name); err != nil {
				return err
			}
			current, err := a.ExportKubeconfig(cmd.Context(), name, file, internal)
			if err != nil {
				return err
			}
			a.Reporter().Note("set the kubectl context to %q", current)
			return a.PrintNames(output.Value, []string{current}, nil)
		},
	}
	a.AddClusterArg(cmd, &name)
	command.AddKubeconfig(cmd, &file)
	cmd.Flags().BoolVar(&internal, "internal", false, "use the server address on the cluster's network")
	command.AddOutput(cmd, &output, command.FormatNone, command.FormatName)
	return cmd
}

type exportOptions struct {
	cluster, dir string
	since        time.Duration
	output       command.Choice
}

const exportLogsLong = `Export the logs, configuration and state of all nodes and pods, along with API objects and events,
to the directory DIR, and list likely causes of problems. Start with index.html or summary.txt. The
export works even if the API server or some nodes are down.

Private keys, tokens, credentials and Secret data are redacted. Other passwords may remain, so
review the files before you share them.

With -o tar, the export is written to DIR.tar, or to standard output if DIR is omitted.`

func newExportLogsCmd(a *app) *cobra.Command {
	opts := &exportOptions{}
	cmd := &cobra.Command{
		Use:   "logs [DIR]",
		Short: "Export logs and list likely causes of problems",
		Long:  exportLogsLong,
		Example: `  # Export to a new directory, kluster-logs-CLUSTER-TIME
  kluster export logs

  # Export the last hour to the directory "broken"
  kluster export logs broken --since 1h

  # Write a compressed archive
  kluster export logs -o tar | gzip > logs.tar.gz`,
		Args: command.AtMost(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.since < 0 {
				return command.UsageError(cmd, "invalid --since %v: must not be negative", opts.since)
			}
			opts.dir = strings.Join(args, "")
			if len(args) == 1 && opts.dir == "" {
				return command.UsageError(cmd, "DIR must not be an empty string")
			}
			return runExportLogs(cmd.Context(), a, opts)
		},
		ValidArgsFunction: func(_ *cobra.Command, args []string, _ string) ([]string, cobra.ShellCompDirective) {
			if len(args) > 0 {
				return nil, cobra.ShellCompDirectiveNoFileComp
			}
			return nil, cobra.ShellCompDirectiveFilterDirs
		},
	}
	a.AddCluster(cmd, &opts.cluster)
	addSince(cmd, &opts.since)
	command.AddOutput(cmd, &opts.output, command.FormatText, command.FormatName, formatTar)
	return cmd
}

func runExportLogs(ctx context.Context, a *app, opts *exportOptions) error {
	if opts.output.Value == formatTar && opts.dir == "" && a.PrintsToTerminal() {
		return command.BadInput("refusing to write a tar archive to a terminal: specify DIR or redirect the output")
	}
	env, err := a.Existing(ctx, &opts.cluster)
	if err != nil {
		return err
	}
	change.WarnOfFailures(ctx, env, opts.cluster)
	export := logs.ExportOptions{Cluster: opts.cluster, Dir: opts.dir, Since: ago(opts.since)}
	if opts.output.Value == formatTar {
		return exportTar(ctx, a, env, export)
	}
	export.Dir = cmp.Or(export.Dir, defaultLogDir(opts.cluster))
	s, err := logs.Export(ctx, env, export)
	if err != nil && s != nil {
		return failure.With(err, failure.Log(s.Dir), failure.Hint("partial logs were saved; see summary.txt for the missing items"))
	}
	if err != nil {
		return err
	}
	a.Close()
	if opts.output.Value == command.FormatText {
		printCauses(ctx, a, env, s)
	}
	return a.Print(opts.output.Value, s, s.Dir)
}

func defaultLogDir(cluster string) string {
	return fmt.Sprintf("kluster-logs-%s-%s", cluster, time.Now().UTC().Format("20060102T150405"))
}

// printCauses prints the likely causes of the problems found in the logs, unless --quiet is set.
func printCauses(ctx context.Context, a *app, env *cluster.Env, s *logdump.Summary) {
	if a.Quiet {
		return
	}
	fmt.Fprint(a.Streams.Err, s.CausesText(), s.MissingText())
	for _, image := range logs.Loadable(ctx, env.Provider, s.Causes) {
		fmt.Fprintf(a.Streams.Err, "hint: the container engine has image %s; run: kluster load %[1]s --cluster %s\n", image, s.Cluster)
	}
}

// exportTar exports the logs to a temporary directory, and then archives that directory to DIR.tar
// or standard output. DIR.tar does not appear until the archive is complete.
func exportTar(ctx context.Context, a *app, env *cluster.Env, opt logs.ExportOptions) (err error) {
	target, parent, name := opt.Dir, "", defaultLogDir(opt.Cluster) // "" is the default temporary directory
	if target != "" {
		if !strings.HasSuffix(target, ".tar") {
			target = filepath.Clean(target) + ".tar"
		}
		if _, err := os.Lstat(target); !errors.Is(err, os.ErrNotExist) {
			return command.BadInput("%s already exists or is not accessible: choose another DIR", target)
		}
		parent, name = filepath.Dir(target), strings.TrimSuffix(filepath.Base(target), ".tar")
	}
	dir, err := os.MkdirTemp(parent, ".kluster-logs-")
	if err != nil {
		return command.BadInput("creating a temporary directory for logs: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	opt.Dir = filepath.Join(dir, name)
	s, err := logs.Export(ctx, env, opt)
	if err != nil {
		return err
	}
	a.Close()
	pack := func(w io.Writer) error { return logdump.Pack(w, opt.Dir, name) }
	if target == "" {
		err = pack(a.Streams.Out)
	} else {
		err = host.WriteAtomic(target, 0o600, pack)
	}
	if err != nil {
		return err
	}
	printCauses(ctx, a, env, s)
	if target != "" {
		_, err = fmt.Fprintln(a.Streams.Out, target)
	}
	return err
}
