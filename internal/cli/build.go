package cli

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/kube/loadbalancer"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func newBuildCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("build", "Build node images", newBuildNodeImageCmd(a))
}

type buildNodeImageOptions struct {
	version     string
	runtimes    []string
	ociRuntimes []string
	balancer    command.Choice
	conformance bool
	arch        string
	source      string
	components  []string
	output      command.Choice
}

const buildNodeImageLong = `Build a node image and print its name. "kluster create" does this automatically when needed.

By default, the image is assembled from upstream releases, and only components that cannot be
downloaded are compiled. All inputs are verified and cached. Use --source to change this:

  release   download only; fail instead of compiling
  modules   compile everything from the Go module proxy
  DIR       compile Kubernetes from a local checkout`

const buildNodeImageExample = `  # Build the default node image
  kluster build node-image

  # Build for another Kubernetes version or architecture
  kluster build node-image --kubernetes-version v1.35.4
  kluster build node-image --arch arm64

  # Include more runtimes, another API load balancer or the conformance test images
  kluster build node-image --runtime containerd,cri-dockerd,cri-o
  kluster build node-image --oci-runtime runsc
  kluster build node-image --api-balancer nginx
  kluster build node-image --conformance

  # Use your own Kubernetes checkout or kubelet binary
  kluster build node-image --source ~/go/src/k8s.io/kubernetes
  kluster build node-image --component kubelet=_output/bin/kubelet`

func newBuildNodeImageCmd(a *app) *cobra.Command {
	opts := &buildNodeImageOptions{}
	cmd := &cobra.Command{
		Use:     "node-image",
		Short:   "Build a node image",
		Long:    buildNodeImageLong,
		Example: buildNodeImageExample,
		Args:    command.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return runBuildNodeImage(cmd.Context(), a, opts) },
	}
	f := cmd.Flags()
	f.StringVar(&opts.version, "kubernetes-version", "", "Kubernetes version (default: see kluster get versions)")
	f.StringSliceVar(&opts.runtimes, "runtime", nil, "container runtimes to include: "+strings.Join(cri.Known(), ", ")+" (default: "+cri.Default+")")
	f.StringSliceVar(&opts.ociRuntimes, "oci-runtime", nil, "OCI runtimes: "+strings.Join(cri.OCINames(), ", ")+" (always included: runc, crun)")
	command.AddChoice(cmd, &opts.balancer, "api-balancer", "", "API load balancer to include besides haproxy", loadbalancer.Names()...)
	f.BoolVar(&opts.conformance, "conformance", false, "include the conformance test images")
	f.StringVar(&opts.arch, "arch", "", "architecture: amd64 or arm64 (default: the container engine's)")
	f.StringVar(&opts.source, "source", nodeimage.SourceAuto, "source of binaries: auto, release, modules or a checkout")
	f.StringArrayVar(&opts.components, "component", nil, "use a local binary, as `NAME=PATH` (repeatable)")
	command.AddOutput(cmd, &opts.output, command.FormatName)
	command.Complete(cmd, "kubernetes-version", a.Complete.KubernetesVersions)
	command.Complete(cmd, "runtime", a.Complete.RuntimeNames)
	command.Complete(cmd, "oci-runtime", a.Complete.OciRuntimeNames)
	command.Complete(cmd, "arch", cobra.FixedCompletions([]string{"amd64", "arm64"}, cobra.ShellCompDirectiveNoFileComp))
	command.Complete(cmd, "source", cobra.FixedCompletions(nodeimage.Sources, cobra.ShellCompDirectiveDefault))
	return cmd
}

func runBuildNodeImage(ctx context.Context, a *app, opts *buildNodeImageOptions) error {
	spec, err := opts.spec()
	if err != nil {
		return err
	}
	if spec.Kubernetes, err = a.ResolveVersion(spec.Kubernetes); err != nil {
		return err
	}
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	image, err := nodeimages.Build(ctx, env, spec)
	if err != nil {
		return err
	}
	return a.Print(opts.output.Value, image, image.Ref)
}

func (o *buildNodeImageOptions) spec() (nodeimage.Spec, error) {
	spec := nodeimage.Spec{Kubernetes: o.version, Runtimes: o.runtimes, Extra: append(o.ociRuntimes, o.balancer.Value), Source: o.source, Conformance: o.conformance, Arch: o.arch}
	for _, name := range o.ociRuntimes {
		if err := checkOCIRuntime(o.runtimes, name); err != nil {
			return spec, command.BadInput("invalid --oci-runtime: %w", err)
		}
	}
	if !slices.Contains(nodeimage.Sources, o.source) {
		dir, err := checkoutPath(o.source)
		if err != nil {
			return nodeimage.Spec{}, err
		}
		spec.Source, spec.Checkout = nodeimage.SourceAuto, dir
	}
	var err error
	spec.Overrides, err = parseComponents(o.components)
	return spec, err
}

// checkOCIRuntime checks that at least one of the container runtimes supports the OCI runtime.
func checkOCIRuntime(runtimes []string, oci string) error {
	_, err := cri.GetOCI(oci)
	if err != nil || len(runtimes) == 0 {
		return err
	}
	for _, runtime := range runtimes {
		if err = cri.Together(runtime, oci); err == nil {
			return nil
		}
	}
	return err
}

// parseComponents parses NAME=PATH pairs and checks that each path is a regular file.
func parseComponents(components []string) (map[string]string, error) {
	paths := map[string]string{}
	for _, c := range components {
		name, path, ok := strings.Cut(c, "=")
		if !ok || name == "" || path == "" {
			return nil, command.BadInput("invalid --component %q: must be NAME=PATH", c)
		}
		if _, ok := paths[name]; ok {
			return nil, command.BadInput("--component %s is specified twice", name)
		}
		info, err := os.Stat(path)
		if err != nil {
			return nil, command.BadInput("--component %s: %w", name, err)
		}
		if !info.Mode().IsRegular() {
			return nil, command.BadInput("--component %s: %s is not a regular file", name, path)
		}
		paths[name] = path
	}
	return paths, nil
}

// checkoutPath checks that dir is a Kubernetes checkout and returns its absolute path.
func checkoutPath(dir string) (string, error) {
	if _, err := os.Stat(filepath.Join(dir, "cmd", "kubeadm")); err != nil {
		return "", command.BadInput("invalid --source %q: must be auto, release, modules, or the directory of a Kubernetes checkout", dir)
	}
	return filepath.Abs(dir)
}
