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

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/provider"
)

// kubectlOptions are the flags and arguments of "kubectl".
type kubectlOptions struct {
	cluster string
	save    command.OutFile
	args    []string
}

const kubectlLong = `Runs kubectl against a cluster. It uses the kubectl beside kluster or on your
PATH if that fits the cluster's version, else the cluster's own. That one runs
in a control plane, where your files are not visible: use -f - and standard
input, or write it into a folder of your PATH once with --save.

Flags before kubectl's first word are kluster's, all others kubectl's.`

func newKubectlCmd(a *app) *cobra.Command {
	opts := &kubectlOptions{}
	cmd := &cobra.Command{
		Use:                   "kubectl [flags] -- [ARGS...]",
		DisableFlagsInUseLine: true,
		Short:                 "Run kubectl against a cluster",
		Long:                  kubectlLong,
		Example:               "  kluster kubectl get pods -A\n  kluster kubectl --cluster ci -- get nodes\n  kluster kubectl -- apply -f - < app.yaml\n  kluster kubectl --save bin/kubectl",
		RunE: func(cmd *cobra.Command, args []string) error {
			if opts.save.Path != "" && len(args) > 0 {
				return command.UsageError(cmd, "--save runs nothing: leave out %q", args[0])
			}
			opts.args = args
			return runKubectl(cmd.Context(), a, opts)
		},
	}
	// Flags behind the first word are kubectl's, with or without "--".
	cmd.Flags().SetInterspersed(false)
	a.AddCluster(cmd, &opts.cluster)
	cmd.Flags().StringVar(&opts.save.Path, "save", "", "write kubectl for the cluster's version and the host's platform to `FILE`")
	command.AddForce(cmd, &opts.save.Force, "the file of --save")
	return cmd
}

func runKubectl(ctx context.Context, a *app, opts *kubectlOptions) error {
	if opts.save.Path != "" {
		return saveKubectl(ctx, a, opts)
	}
	asking, cancel := context.WithCancel(ctx)
	defer cancel()
	hosts := make(chan []hostKubectl, 1)
	go func() { hosts <- hostKubectls(asking) }()
	clusters, name, err := a.kubectlCluster(ctx, opts)
	if err != nil {
		return err
	}
	if err := a.CheckState(ctx, name); err != nil {
		return err
	}
	version, err := clusters.KubernetesVersion(ctx, name)
	if err != nil {
		return err
	}
	for _, host := range <-hosts {
		if sameMinor(host.version, version) {
			return a.runHostKubectl(ctx, clusters, name, host.path, opts.args)
		}
	}
	node, err := clusters.ControlPlane(ctx, name)
	if err != nil {
		return err
	}
	what := provider.Command{
		Args:   append([]string{"kubectl", "--kubeconfig", cluster.AdminConf}, opts.args...),
		Stdout: a.Streams.Out, Stderr: a.Streams.Err,
	}
	tty := a.wantsTerminal(opts.args)
	if tty || wantsInput(opts.args) {
		what.Stdin = a.Streams.In
	}
	return a.execIn(ctx, clusters, name, node, what, tty)
}

// kubectlCluster is existing for kubectl, whose own --cluster may say which it is. All of
// its arguments stay as they are: kubectl finds that cluster in the kubeconfig that it gets.
func (a *app) kubectlCluster(ctx context.Context, opts *kubectlOptions) (command.Clusters, string, error) {
	clusters, err := a.Manager(ctx)
	if err != nil {
		return nil, "", err
	}
	name := opts.cluster
	if wanted := clusterFlag(opts.args); name == "" && wanted != "" {
		names, err := clusters.Names(ctx)
		if err != nil {
			return nil, "", err
		}
		if slices.Contains(names, wanted) {
			name = wanted
		}
	}
	name, err = clusters.Only(ctx, name)
	return clusters, name, err
}

// saveKubectl writes the kubectl of the cluster's version. The file appears only when complete.
func saveKubectl(ctx context.Context, a *app, opts *kubectlOptions) error {
	// A symlink usually points to a kubectl that Docker Desktop or Homebrew owns.
	if target, err := os.Readlink(opts.save.Path); err == nil && !opts.save.Force {
		return command.BadInput("%s is a symlink to %s; choose another file, or overwrite that one with --force", opts.save.Path, target)
	}
	if err := opts.save.Check("a kubectl binary", isKubectl); err != nil {
		return err
	}
	a.Accepts = filesOnly // a download needs only the cluster's version
	clusters, err := a.Existing(ctx, &opts.cluster)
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
	if err := host.WriteWhole(opts.save.Path, 0o755, func(w io.Writer) error { return write(ctx, clusters, opts.cluster, w) }); err != nil {
		return fmt.Errorf("saving kubectl: %w", err)
	}
	return a.Print(command.FormatName, nil, opts.save.Path)
}

// isKubectl also recognizes the combined kubelet and kubectl of earlier source builds.
func isKubectl(f *os.File) bool {
	info, err := buildinfo.Read(f)
	return err == nil && (info.Path == "k8s.io/kubernetes/cmd/kubectl" || strings.HasPrefix(info.Path, "kluster.dev/build/kubernetes"))
}

// copyKubectl copies kubectl out of a node.
func copyKubectl(ctx context.Context, clusters command.Clusters, name string, w io.Writer) error {
	node, err := clusters.ControlPlane(ctx, name)
	if err != nil {
		return err
	}
	return clusters.Exec(ctx, name, node, provider.Command{Args: []string{"sh", "-c", `exec cat "$(command -v kubectl)"`}, Stdout: w})
}

// downloadKubectl is for a host that cannot run the nodes' binaries.
func downloadKubectl(ctx context.Context, clusters command.Clusters, name string, w io.Writer) error {
	version, err := clusters.KubernetesVersion(ctx, name)
	if err != nil {
		return err
	}
	file, err := clusters.Kubectl(ctx, version)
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
