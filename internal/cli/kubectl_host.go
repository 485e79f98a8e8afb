package cli

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/Masterminds/semver/v3"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/kubeconfig"
)

// hostKubectl is a kubectl next to the kluster binary or on the PATH.
type hostKubectl struct{ path, version string }

// hostKubectls returns the host's kubectl binaries and their versions. It is slow, so the caller
// runs it while it looks up the cluster's version.
func hostKubectls(ctx context.Context) []hostKubectl {
	var found []hostKubectl
	if self, err := os.Executable(); err == nil {
		found = append(found, hostKubectl{path: filepath.Join(filepath.Dir(self), "kubectl")})
	}
	if path, err := exec.LookPath("kubectl"); err == nil && (len(found) == 0 || path != found[0].path) {
		found = append(found, hostKubectl{path: path})
	}
	var asked sync.WaitGroup
	for i := range found {
		asked.Go(func() { found[i].version = clientVersion(ctx, found[i].path) })
	}
	asked.Wait()
	return found
}

// clientVersion returns the version of a kubectl binary, or "" on error.
func clientVersion(ctx context.Context, kubectl string) string {
	out, err := exec.CommandContext(ctx, kubectl, "version", "--client", "-o", "json").Output()
	if err != nil {
		return ""
	}
	var v struct {
		ClientVersion struct {
			GitVersion string `json:"gitVersion"`
		} `json:"clientVersion"`
	}
	if err := json.Unmarshal(out, &v); err != nil {
		return ""
	}
	return v.ClientVersion.GitVersion
}

func sameMinor(a, b string) bool {
	va, err := semver.NewVersion(a)
	if err != nil {
		return false
	}
	vb, err := semver.NewVersion(b)
	return err == nil && va.Major() == vb.Major() && va.Minor() == vb.Minor()
}

// runHostKubectl runs the host's kubectl with a temporary kubeconfig, so that it uses this cluster
// regardless of the current context.
func (a *app) runHostKubectl(ctx context.Context, env *cluster.Env, name, path string, args []string) error {
	conf, err := env.Kubeconfig(ctx, name, false)
	if err != nil {
		return err
	}
	if clusterFlag(args) == name {
		if conf, err = kubeconfig.WithAlias(conf, name); err != nil {
			return err
		}
	}
	cmd := exec.CommandContext(ctx, path, args...)
	file, free, err := host.GiveFile(cmd, "kubeconfig", conf)
	if err != nil {
		return fmt.Errorf("creating a kubeconfig for kubectl: %w", err)
	}
	defer free()
	cmd.Env = append(os.Environ(), "KUBECONFIG="+file)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = a.Streams.In, a.Streams.Out, a.Streams.Err
	// On interrupt, let kubectl exit gracefully before it is killed.
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = 5 * time.Second
	err = cmd.Run()
	if ended, ok := errors.AsType[*exec.ExitError](err); ok && ctx.Err() == nil {
		return statusOf(ended)
	}
	return err
}

// statusOf returns the exit status as a shell reports it: 128+N if signal N killed the process.
func statusOf(ended *exec.ExitError) command.ExitStatus {
	if how, ok := ended.Sys().(syscall.WaitStatus); ok && how.Signaled() {
		return command.ExitStatus(128 + int(how.Signal()))
	}
	return command.ExitStatus(ended.ExitCode())
}
