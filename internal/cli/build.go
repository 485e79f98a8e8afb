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
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/loadbalancer"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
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
	preload     []string
	tags        []string
	output      command.Choice
}

const buildNodeImageLong = `Build a node image and print its name. "kluster create" does this automatically when needed.

By default, the image is assembled from upstream releases, and only components that cannot be
downloaded are compiled. All inputs are verified and cached. Use --source to change this:

  release   download only; fail instead of compiling
  modules   compile everything from the Go module proxy
  DIR       compile Kubernetes from a local checkout
  FILE|URL  take Kubernetes from kubernetes-server-linux-ARCH.tar.gz`

const buildNodeImageExample = `  # Build the default node image
  kluster build node-image

  # Build for another Kubernetes version or architecture
  kluster build node-image --kubernetes-version v1.35.4
  kluster build node-image --arch arm64

  # Include more runtimes, another API load balancer or the conformance test images
  kluster build node-image --runtime containerd,cri-dockerd,cri-o
  kluster build node-image --runtime containerd@1.7 --oci-runtime runc@1.2,runsc
  kluster build node-image --api-balancer nginx
  kluster build node-image --conformance

  # Include your application, and name the image for your registry
  kluster build node-image --preload app:dev --tag registry.example/team/node:1

  # Use your own Kubernetes checkout, server archive or kubelet binary
  kluster build node-image --source ~/go/src/k8s.io/kubernetes
  kluster build node-image --source kubernetes-server-linux-amd64.tar.gz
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
	f.StringSliceVar(&opts.runtimes, "runtime", nil,
		"container runtimes, as NAME[@VERSION]: "+strings.Join(cri.Known(), ", ")+" (default: "+cri.Default+")")
	f.StringSliceVar(&opts.ociRuntimes, "oci-runtime", nil,
		"OCI runtimes, as NAME[@VERSION]: "+strings.Join(cri.OCINames(), ", ")+" (always included: runc, crun)")
	command.AddChoice(cmd, &opts.balancer, "api-balancer", "", "API load balancer to include besides haproxy", loadbalancer.Names()...)
	f.BoolVar(&opts.conformance, "conformance", false, "include the conformance test images")
	f.StringVar(&opts.arch, "arch", "", "architecture: amd64 or arm64 (default: the container engine's)")
	f.StringVar(&opts.source, "source", nodeimage.SourceAuto,
		"source of binaries: auto, release, modules, a checkout or a server archive")
	f.StringArrayVar(&opts.components, "component", nil, "use a local binary, as `NAME=PATH` (repeatable)")
	f.StringSliceVar(&opts.preload, "preload", nil, "include a container `IMAGE`, which is pulled if missing (repeatable)")
	f.StringArrayVarP(&opts.tags, "tag", "t", nil, "name the image `NAME:TAG` (repeatable)")
	command.AddOutput(cmd, &opts.output, command.FormatName)
	command.Complete(cmd, "kubernetes-version", a.Complete.KubernetesVersions)
	command.Complete(cmd, "runtime", a.Complete.RuntimeNames)
	command.Complete(cmd, "oci-runtime", a.Complete.OciRuntimeNames)
	command.Complete(cmd, "arch", cobra.FixedCompletions([]string{"amd64", "arm64"}, cobra.ShellCompDirectiveNoFileComp))
	command.Complete(cmd, "source", cobra.FixedCompletions(nodeimage.Sources, cobra.ShellCompDirectiveDefault))
	return cmd
}

func runBuildNodeImage(ctx context.Context, a *app, opts *buildNodeImageOptions) error {
	request, err := opts.request()
	if err != nil {
		return err
	}
	image, err := a.BuildImage(ctx, request)
	if err != nil {
		return err
	}
	return a.Print(opts.output.Value, image, image.Ref)
}

func (o *buildNodeImageOptions) request() (request command.ImageBuild, err error) {
	if err := o.check(); err != nil {
		return request, err
	}
	request = command.ImageBuild{Preload: o.preload, Tags: o.tags, Spec: nodeimage.Spec{
		Kubernetes: o.version, Runtimes: o.runtimes, Extra: append(o.ociRuntimes, o.balancer.Value),
		Source: nodeimage.SourceAuto, Conformance: o.conformance, Arch: o.arch,
	}}
	switch {
	case slices.Contains(nodeimage.Sources, o.source):
		request.Spec.Source = o.source
	case nodeimages.IsServerArchive(o.source):
		request.Archive = o.source
	default:
		if request.Spec.Checkout, err = checkoutPath(o.source); err != nil {
			return request, err
		}
	}
	request.Spec.Overrides, err = parseComponents(o.components)
	return request, err
}

func (o *buildNodeImageOptions) check() error {
	for _, runtime := range o.runtimes {
		if _, err := cri.Parse(runtime, ""); err != nil {
			return command.BadInput("invalid --runtime: %w", err)
		}
	}
	for _, oci := range o.ociRuntimes {
		if err := checkOCIRuntime(o.runtimes, oci); err != nil {
			return command.BadInput("invalid --oci-runtime: %w", err)
		}
	}
	for _, tag := range o.tags {
		// kluster takes images of that name for its own: it reuses and prunes them.
		if repository, _, _ := strings.Cut(strings.TrimPrefix(tag, "docker.io/"), ":"); repository == nodespec.ImageRepository {
			return command.BadInput("invalid tag %q: the name %s is reserved", tag, repository)
		}
	}
	return nil
}

// checkOCIRuntime checks that at least one of the container runtimes supports the OCI runtime.
func checkOCIRuntime(runtimes []string, oci string) (unsupported error) {
	if len(runtimes) == 0 {
		runtimes = []string{cri.Default}
	}
	for _, runtime := range runtimes {
		choice, err := cri.Parse(runtime, oci)
		if err != nil {
			return err
		}
		if unsupported = choice.CheckOCI(); unsupported == nil {
			break
		}
	}
	return unsupported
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
		return "", command.BadInput("invalid --source %q: must be auto, release, modules, a server archive, or the directory of a Kubernetes checkout", dir)
	}
	return filepath.Abs(dir)
}
