package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/inspect"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/internal/logs"
)

// formatTar packs what is printed.
const formatTar = "tar"

func newExportCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("export", "Export the logs and state of a cluster", newExportLogsCmd(a))
}

// exportOptions are the flags and argument of "export logs".
type exportOptions struct {
	cluster, dir string
	since        time.Duration
	output       command.Choice
}

const exportLogsLong = `Exports logs, configuration and state of all nodes and pods, with the API's
objects and events, into the folder DIR, and lists likely causes of problems.
Start with index.html or summary.txt. It also works when the API or nodes are
down.

Private keys, tokens, credentials and the data of Secrets are removed. Other
passwords may remain: look through the folder before you share it.

-o tar writes one file, DIR.tar, or to standard output without DIR.`

func newExportLogsCmd(a *app) *cobra.Command {
	opts := &exportOptions{}
	cmd := &cobra.Command{
		Use:     "logs [DIR]",
		Short:   "Export logs and list likely causes of problems",
		Long:    exportLogsLong,
		Example: "  kluster export logs\n  kluster export logs broken --since 1h\n  kluster export logs -o tar | gzip > logs.tar.gz",
		Args:    command.AtMost(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.since < 0 {
				return command.UsageError(cmd, "--since %v: must not be less than 0", opts.since)
			}
			if len(args) == 1 {
				opts.dir = args[0]
			}
			if len(args) == 1 && args[0] == "" {
				return command.UsageError(cmd, "DIR is empty")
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
	command.AddChoice(cmd, &opts.output, "output", "o", "what to print; json is the summary, name the folder's", command.FormatText, command.FormatJSON, command.FormatName, formatTar)
	return cmd
}

func runExportLogs(ctx context.Context, a *app, opts *exportOptions) error {
	if opts.output.Value == formatTar && opts.dir == "" && a.PrintsToTerminal() {
		return command.BadInput("a tar is not for a terminal: give DIR, or send the output to a file")
	}
	clusters, err := a.Existing(ctx, &opts.cluster)
	if err != nil {
		return err
	}
	export := inspect.ExportOptions{Cluster: opts.cluster, Dir: opts.dir, Since: ago(opts.since)}
	if opts.output.Value == formatTar {
		return a.exportTar(ctx, clusters, export)
	}
	if export.Dir == "" {
		export.Dir = bundleName(opts.cluster)
	}
	s, err := clusters.ExportLogs(ctx, export)
	if err != nil && s != nil {
		return failure.With(err, failure.Log(s.Dir), failure.Hint("what was had until then is there: summary.txt says what is missing"))
	}
	if err != nil {
		return err
	}
	a.Close()
	if opts.output.Value == command.FormatText {
		a.tellCauses(s)
		if n := len(s.Missing); n > 0 && !a.Quiet {
			fmt.Fprintf(a.Streams.Err, "could not be had: %d, see %s\n", n, filepath.Join(s.Dir, "summary.txt"))
		}
	}
	return a.Print(opts.output.Value, s, s.Dir)
}

// bundleName is the folder's where none is given.
func bundleName(cluster string) string {
	return fmt.Sprintf("kluster-logs-%s-%s", cluster, time.Now().UTC().Format("20060102T150405"))
}

// tellCauses says what is likely wrong.
func (a *app) tellCauses(s *logs.Summary) {
	if !a.Quiet {
		fmt.Fprint(a.Streams.Err, s.CausesText())
	}
}

// exportTar exports into a folder that goes again, and packs it: into the file DIR.tar,
// which appears when it is whole, or to standard output.
func (a *app) exportTar(ctx context.Context, clusters command.Clusters, opt inspect.ExportOptions) (err error) {
	target := tarName(opt.Dir)
	if target != "" {
		if _, err := os.Lstat(target); !errors.Is(err, os.ErrNotExist) {
			return command.BadInput("%s exists, or cannot be looked for: give another DIR", target)
		}
	}
	beside := "" // where temporary folders are
	if target != "" {
		beside = filepath.Dir(target)
	}
	dir, err := os.MkdirTemp(beside, ".kluster-logs-")
	if err != nil {
		return failure.With(fmt.Errorf("making a folder for logs: %w", err), failure.Exit(failure.CodeUsage))
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	name := bundleName(opt.Cluster)
	if target != "" {
		name = strings.TrimSuffix(filepath.Base(target), ".tar")
	}
	opt.Dir = filepath.Join(dir, name)
	s, err := clusters.ExportLogs(ctx, opt)
	if err != nil {
		return err
	}
	a.Close()
	pack := func(w io.Writer) error { return logs.Pack(w, opt.Dir, name) }
	if target == "" {
		err = pack(a.Streams.Out)
	} else {
		err = host.WriteWhole(target, 0o600, pack)
	}
	if err != nil {
		return err
	}
	a.tellCauses(s)
	if target != "" {
		_, err = fmt.Fprintln(a.Streams.Out, target)
	}
	return err
}

// tarName is the file of a bundle, "" for standard output.
func tarName(dir string) string {
	if dir == "" || strings.HasSuffix(dir, ".tar") {
		return dir
	}
	return filepath.Clean(dir) + ".tar"
}
