package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
)

// hostKubectl is a kubectl binary found in kluster's own directory or on the PATH.
type hostKubectl struct{ path, version string }

// hostKubectls returns the host's kubectl binaries and their versions. It is slow, so the caller
// runs it in parallel with the lookup of the cluster's version.
func hostKubectls(ctx context.Context) []hostKubectl {
	var paths []string
	if self, err := os.Executable(); err == nil {
		paths = append(paths, filepath.Join(filepath.Dir(self), "kubectl"))
	}
	if path, err := exec.LookPath("kubectl"); err == nil {
		paths = append(paths, path)
	}
	return xslices.ParallelMap(slices.Compact(paths), func(path string) hostKubectl {
		return hostKubectl{path: path, version: clientVersion(ctx, path)}
	})
}

// clientVersion returns the version of a kubectl binary, or "" on error.
func clientVersion(ctx context.Context, kubectl string) string {
	out, err := exec.CommandContext(ctx, kubectl, "version", "--client", "-o", "json").Output()
	var v struct{ ClientVersion struct{ GitVersion string } }
	if err != nil || json.Unmarshal(out, &v) != nil {
		return ""
	}
	return v.ClientVersion.GitVersion
}

func sameMinor(a, b string) bool {
	return semver.IsValid(a) && semver.MajorMinor(a) == semver.MajorMinor(b)
}

// runHostKubectl runs the host's kubectl with a temporary kubeconfig, so that it uses this cluster
// regardless of the current context.
func runHostKubectl(ctx context.Context, a *app, env *cluster.Env, name, path string, args []string) error {
	conf, err := cluster.Kubeconfig(ctx, env, name, false)
	if err != nil {
		return err
	}
	if clusterFlag(args) == name {
		if conf, err = kubeconfig.WithAlias(conf, name); err != nil {
			return err
		}
	}
	cmd := exec.CommandContext(ctx, path, args...)
	file, release, err := host.PassFile(cmd, "kubeconfig", conf)
	if err != nil {
		return fmt.Errorf("creating a kubeconfig for kubectl: %w", err)
	}
	defer release()
	cmd.Env = append(os.Environ(), "KUBECONFIG="+file)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.Streams.In, a.Streams.Out, a.Streams.Err
	// On interrupt, let kubectl exit gracefully before it is killed.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 5 * time.Second
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok && ctx.Err() == nil {
		return statusOf(exit)
	}
	return err
}

// statusOf returns the exit status as a shell reports it: 128+N if signal N killed the process.
func statusOf(exit *exec.ExitError) command.ExitStatus {
	if wait, ok := exit.Sys().(syscall.WaitStatus); ok && wait.Signaled() {
		return command.ExitStatus(128 + int(wait.Signal()))
	}
	return command.ExitStatus(exit.ExitCode())
}
