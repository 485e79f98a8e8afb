package kindcmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

func newExportLogsCmd(a *app) *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "logs [DIR]",
		Short: "Export a cluster's logs to a directory",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := resolveName(a, name)
			nodes, err := nodesOf(cmd.Context(), a, name)
			if err != nil {
				return err
			}
			if len(nodes) == 0 {
				return notFound(cmd.Context(), a, fmt.Errorf("unknown cluster %q", name), name, "export logs")
			}
			dir, err := logDir(args)
			if err != nil {
				return err
			}
			a.say("Exporting logs for cluster %q to:", name)
			if err := a.print("%s\n", dir); err != nil {
				return err
			}
			return exportLogs(cmd.Context(), a, name, dir, nodes)
		},
	}
	addName(a, cmd, &name)
	return cmd
}

// logDir creates and returns the directory args[0], or a temporary directory if args is empty.
func logDir(args []string) (string, error) {
	if len(args) == 0 {
		return os.MkdirTemp("", "")
	}
	return args[0], os.MkdirAll(args[0], 0o755)
}

// kindFiles maps kluster's node log file names to kind's.
var kindFiles = map[string]string{
	"engine.json": "inspect.json", "console.log": "serial.log", "runtime.log": "containerd.log", "images.txt": "images.log",
}

// exportLogs collects kluster's logs and rearranges them into kind's layout. It overwrites files
// from an earlier export.
func exportLogs(ctx context.Context, a *app, name, dir string, nodes []cluster.Node) error {
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	staging, err := os.MkdirTemp(dir, ".export-")
	if err != nil {
		return fmt.Errorf("creating log directory: %w", err)
	}
	defer os.RemoveAll(staging)
	if _, err := logs.Export(ctx, env, logs.ExportOptions{Cluster: name, Dir: staging}); err != nil {
		return err
	}
	host, err := a.engine.Host(ctx)
	if err != nil {
		return err
	}
	facts, err := cluster.FactsOf(nodes)
	if err != nil {
		return err
	}
	errs := []error{
		os.RemoveAll(filepath.Join(staging, "nodes", naming.Kind.LoadBalancer(name))), // kind does not export load balancer logs
		os.WriteFile(filepath.Join(staging, "docker-info.txt"), encode.Indented(host), 0o600),
		os.WriteFile(filepath.Join(staging, "kind-version.txt"), []byte(reportedVersion(a)+"\n"), 0o600),
	}
	if err := os.Remove(filepath.Join(staging, "index.html")); err != nil && !errors.Is(err, fs.ErrNotExist) {
		errs = append(errs, err) // index.html is removed because moving the files breaks its links
	}
	machines, err := os.ReadDir(filepath.Join(staging, "nodes"))
	errs = append(errs, err)
	for _, m := range machines {
		nodeDir := filepath.Join(staging, "nodes", m.Name())
		for from, to := range kindFiles {
			if err := os.Rename(filepath.Join(nodeDir, from), filepath.Join(nodeDir, to)); !errors.Is(err, fs.ErrNotExist) {
				errs = append(errs, err)
			}
		}
		errs = append(errs,
			os.WriteFile(filepath.Join(nodeDir, "kubernetes-version.txt"), []byte(facts.Kubernetes+"\n"), 0o600),
			os.Rename(nodeDir, filepath.Join(staging, m.Name())))
	}
	errs = append(errs, os.Remove(filepath.Join(staging, "nodes")))
	return errors.Join(append(errs, moveInto(staging, dir))...)
}

// moveInto moves all files from one directory tree into another, replacing existing files.
func moveInto(from, to string) error {
	return filepath.WalkDir(from, func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		rest, err := filepath.Rel(from, path)
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(to, rest), 0o755)
		}
		return os.Rename(path, filepath.Join(to, rest))
	})
}
