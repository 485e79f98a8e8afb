package cli

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/loadbalancer"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

func newBuildCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("build", "Build node images", newBuildNodeImageCmd(a))
}

// buildNodeImageOptions are the flags of "build node-image".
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

const buildNodeImageLong = `Builds a node image and prints its name. "kluster create" does this for you.

By default the image is assembled in the container engine from upstream's
releases, and only what cannot be downloaded is compiled. --source release never
falls back to compiling, --source modules compiles everything, and --source DIR
compiles Kubernetes from a checkout. All inputs are verified and cached.`

const buildNodeImageExample = `  kluster build node-image
  kluster build node-image --kubernetes-version v1.35.4
  kluster build node-image --runtime containerd,cri-dockerd,cri-o
  kluster build node-image --oci-runtime runsc
  kluster build node-image --api-balancer nginx
  kluster build node-image --conformance
  kluster build node-image --arch arm64
  kluster build node-image --source ~/go/src/k8s.io/kubernetes
  kluster build node-image --component kubelet=_output/bin/kubelet`

func newBuildNodeImageCmd(a *app) *cobra.Command {
	opts := &buildNodeImageOptions{}
	cmd := &cobra.Command{
		Use:     "node-image",
		Aliases: []string{"image"},
		Short:   "Build a node image",
		Long:    buildNodeImageLong,
		Example: buildNodeImageExample,
		Args:    command.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return runBuildNodeImage(cmd.Context(), a, opts) },
	}
	f := cmd.Flags()
	f.StringVar(&opts.version, "kubernetes-version", "", "Kubernetes version (default: the newest that kluster knows)")
	f.StringSliceVar(&opts.runtimes, "runtime", nil, "container runtimes to put in, of "+strings.Join(cri.Known(), ", ")+" (default: "+cri.Default+")")
	f.StringSliceVar(&opts.ociRuntimes, "oci-runtime", nil, "OCI runtimes to put in, of "+strings.Join(cri.OCINames(), ", ")+" (runc and crun are always there)")
	command.AddChoice(cmd, &opts.balancer, "api-balancer", "", "load balancer of the API to put in (haproxy is always there)", loadbalancer.Names()...)
	f.BoolVar(&opts.conformance, "conformance", false, "put in the container images of Kubernetes' conformance tests too")
	f.StringVar(&opts.arch, "arch", "", "target architecture: amd64 or arm64 (default: the container engine's)")
	f.StringVar(&opts.source, "source", nodeimage.SourceAuto, "where binaries come from: auto, release, modules, or a Kubernetes checkout")
	f.StringArrayVar(&opts.components, "component", nil, "put in a locally built program, as `NAME=PATH` (repeatable)")
	command.AddChoice(cmd, &opts.output, "output", "o", "output format", command.FormatName, command.FormatJSON)
	command.Complete(cmd, "kubernetes-version", a.KubernetesVersions)
	command.Complete(cmd, "runtime", a.RuntimeNames)
	command.Complete(cmd, "oci-runtime", a.OciRuntimeNames)
	command.Complete(cmd, "arch", cobra.FixedCompletions([]string{"amd64", "arm64"}, cobra.ShellCompDirectiveNoFileComp))
	command.Complete(cmd, "source", cobra.FixedCompletions(nodeimage.Sources, cobra.ShellCompDirectiveDefault))
	return cmd
}

func runBuildNodeImage(ctx context.Context, a *app, opts *buildNodeImageOptions) error {
	spec, err := opts.spec()
	if err != nil {
		return err
	}
	if spec.Kubernetes != "" {
		if spec.Kubernetes, err = a.ResolveVersion(spec.Kubernetes); err != nil {
			return err
		}
	}
	clusters, err := a.Manager(ctx)
	if err != nil {
		return err
	}
	image, err := clusters.BuildImage(ctx, spec)
	if err != nil {
		return err
	}
	return a.Print(opts.output.Value, image, image.Ref)
}

func (o *buildNodeImageOptions) spec() (nodeimage.Spec, error) {
	spec := nodeimage.Spec{Kubernetes: o.version, Runtimes: o.runtimes, Extra: append(o.ociRuntimes, o.balancer.Value), Source: o.source, Conformance: o.conformance, Arch: o.arch}
	for _, name := range o.ociRuntimes {
		if err := usedBy(o.runtimes, name); err != nil {
			return spec, command.BadInput("--oci-runtime: %w", err)
		}
	}
	if !slices.Contains(nodeimage.Sources, o.source) {
		dir, err := checkout(o.source)
		if err != nil {
			return nodeimage.Spec{}, err
		}
		spec.Source, spec.Checkout = nodeimage.SourceAuto, dir
	}
	var err error
	spec.Overrides, err = overrides(o.components)
	return spec, err
}

// usedBy checks that one of the container runtimes can use an OCI runtime.
func usedBy(runtimes []string, oci string) error {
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

// overrides reads NAME=PATH pairs, whose paths must be files.
func overrides(components []string) (map[string]string, error) {
	paths := map[string]string{}
	for _, c := range components {
		name, path, ok := strings.Cut(c, "=")
		if !ok || name == "" || path == "" {
			return nil, command.BadInput("--component %q: must be NAME=PATH", c)
		}
		if _, ok := paths[name]; ok {
			return nil, command.BadInput("--component %s: given twice", name)
		}
		info, err := os.Stat(path)
		if err != nil {
			return nil, command.BadInput("--component %s: %w", name, err)
		}
		if !info.Mode().IsRegular() {
			return nil, command.BadInput("--component %s: %s is not a file", name, path)
		}
		paths[name] = path
	}
	return paths, nil
}

// checkout is the absolute path of a folder with Kubernetes' source.
func checkout(dir string) (string, error) {
	if _, err := os.Stat(filepath.Join(dir, "cmd", "kubeadm")); err != nil {
		return "", command.BadInput("--source %q: must be auto, release, modules, or a directory with a Kubernetes checkout", dir)
	}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return "", fmt.Errorf("finding the checkout: %w", err)
	}
	return abs, nil
}
