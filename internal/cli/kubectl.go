package cli

import (
	"context"
	"debug/buildinfo"
	"fmt"
	"io"
	"os"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/provider"
)

type kubectlOptions struct {
	cluster string
	save    command.OutFile
	args    []string
}

const kubectlLong = `Run kubectl against a cluster.

If a kubectl next to the kluster binary or on your PATH matches the cluster's minor version, it is
used. Otherwise, kubectl runs in a control plane node, where it cannot read your files. In that
case, pass files on standard input with "-f -", or install a matching kubectl with --save.

Flags before the first kubectl argument belong to kluster. All others are passed to kubectl.`

func newKubectlCmd(a *app) *cobra.Command {
	opts := &kubectlOptions{}
	cmd := &cobra.Command{
		Use:                   "kubectl [flags] -- [ARGS...]",
		DisableFlagsInUseLine: true,
		Short:                 "Run kubectl against a cluster",
		Long:                  kubectlLong,
		Example: `  # List all pods
  kluster kubectl get pods -A

  # Select a cluster
  kluster kubectl --cluster ci -- get nodes

  # Apply a local file
  kluster kubectl -- apply -f - < app.yaml

  # Save a kubectl that matches the cluster's version
  kluster kubectl --save bin/kubectl`,
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.save.Path != "" && len(args) > 0 {
				return command.UsageError(cmd, "--save takes no kubectl arguments, but got %q", args[0])
			}
			opts.args = args
			return runKubectl(cmd.Context(), a, opts)
		},
	}
	// Flags after the first argument belong to kubectl, with or without "--".
	cmd.Flags().SetInterspersed(false)
	a.AddCluster(cmd, &opts.cluster)
	cmd.Flags().StringVar(&opts.save.Path, "save", "", "save a kubectl that matches the cluster to `FILE`")
	command.AddForce(cmd, &opts.save.Force, "the --save file")
	return cmd
}

func runKubectl(ctx context.Context, a *app, opts *kubectlOptions) error {
	if opts.save.Path != "" {
		return saveKubectl(ctx, a, opts)
	}
	lookupCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	hosts := make(chan []hostKubectl, 1)
	go func() { hosts <- hostKubectls(lookupCtx) }()
	env, name, err := kubectlCluster(ctx, a, opts)
	if err != nil {
		return err
	}
	if err := a.CheckState(ctx, name); err != nil {
		return err
	}
	version, err := cluster.KubernetesVersion(ctx, env, name)
	if err != nil {
		return err
	}
	for _, host := range <-hosts {
		if sameMinor(host.version, version) {
			return runHostKubectl(ctx, a, env, name, host.path, opts.args)
		}
	}
	node, err := cluster.ControlPlane(ctx, env, name)
	if err != nil {
		return err
	}
	process := provider.Command{
		Args:   append([]string{"kubectl", "--kubeconfig", cluster.AdminConf}, opts.args...),
		Stdout: a.Streams.Out, Stderr: a.Streams.Err,
	}
	tty := wantsTerminal(a, opts.args)
	if tty || wantsInput(opts.args) {
		process.Stdin = a.Streams.In
	}
	return execIn(ctx, a, env, name, node, process, tty)
}

// kubectlCluster selects the cluster to run kubectl against. A --cluster flag in kubectl's own
// arguments can also select it, and is still passed on to kubectl.
func kubectlCluster(ctx context.Context, a *app, opts *kubectlOptions) (*cluster.Env, string, error) {
	env, err := a.Env(ctx)
	if err != nil {
		return nil, "", err
	}
	name := opts.cluster
	if wanted := clusterFlag(opts.args); name == "" && wanted != "" {
		names, err := cluster.Names(ctx, env)
		if err != nil {
			return nil, "", err
		}
		if slices.Contains(names, wanted) {
			name = wanted
		}
	}
	name, err = cluster.Only(ctx, env, name)
	return env, name, err
}

// saveKubectl saves a kubectl binary that matches the cluster's version. The file does not appear
// until it is complete.
func saveKubectl(ctx context.Context, a *app, opts *kubectlOptions) error {
	// Do not overwrite a symlink: it usually points to a kubectl managed by Docker Desktop or
	// Homebrew.
	if target, err := os.Readlink(opts.save.Path); err == nil && !opts.save.Force {
		return command.BadInput("%s is a symlink to %s; choose another file, or overwrite the target with --force", opts.save.Path, target)
	}
	if err := opts.save.Check("a kubectl binary", isKubectl); err != nil {
		return err
	}
	a.Accepts = filesOnly // a download needs only the cluster's version
	env, err := a.Existing(ctx, &opts.cluster)
	if err != nil {
		return err
	}
	p, err := a.Connect(ctx)
	if err != nil {
		return err
	}
	engine, err := p.Host(ctx)
	if err != nil {
		return err
	}
	write := downloadKubectl
	if runtime.GOOS == "linux" && runtime.GOARCH == engine.Arch {
		write = copyKubectl
	}
	if err := host.WriteAtomic(opts.save.Path, 0o755, func(w io.Writer) error { return write(ctx, env, opts.cluster, w) }); err != nil {
		return fmt.Errorf("saving kubectl: %w", err)
	}
	return a.Print(command.FormatName, nil, opts.save.Path)
}

// isKubectl reports whether f is a kubectl binary. It also accepts the combined kubelet and kubectl
// binary of a source build.
func isKubectl(f *os.File) bool {
	info, err := buildinfo.Read(f)
	return err == nil && (info.Path == "k8s.io/kubernetes/cmd/kubectl" || strings.HasPrefix(info.Path, "kluster.dev/build/kubernetes"))
}

// copyKubectl copies kubectl out of a node.
func copyKubectl(ctx context.Context, env *cluster.Env, name string, w io.Writer) error {
	node, err := cluster.ControlPlane(ctx, env, name)
	if err != nil {
		return err
	}
	return cluster.Exec(ctx, env, name, node, provider.Command{Args: []string{"sh", "-c", `exec cat "$(command -v kubectl)"`}, Stdout: w})
}

// downloadKubectl downloads kubectl, for hosts that cannot run the nodes' binaries.
func downloadKubectl(ctx context.Context, env *cluster.Env, name string, w io.Writer) error {
	version, err := cluster.KubernetesVersion(ctx, env, name)
	if err != nil {
		return err
	}
	file, err := nodeimages.Kubectl(ctx, env, version)
	if err != nil {
		return err
	}
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	_, err = io.Copy(w, f)
	return err
}
