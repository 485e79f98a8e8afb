package kindcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

type buildOptions struct{ image, kind, arch, base string }

func newBuildCmd(a *app) *cobra.Command {
	opts := &buildOptions{}
	cmd := &cobra.Command{
		Use:   "node-image [SOURCE]",
		Short: "Build a node image from a Kubernetes checkout, version or server archive",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			source := "."
			if len(args) > 0 {
				source = args[0]
			}
			return runBuild(cmd.Context(), a, source, opts)
		},
	}
	f := cmd.Flags()
	f.StringVar(&opts.image, "image", "kindest/node:latest", "name:tag of the built image")
	f.StringVar(&opts.kind, "type", "", "ignored: the source type is detected")
	f.StringVar(&opts.arch, "arch", "", "target architecture (default: the host's)")
	f.StringVar(&opts.base, "base-image", "", "ignored: kluster builds its own base image")
	return cmd
}

func runBuild(ctx context.Context, a *app, source string, opts *buildOptions) error {
	if opts.base != "" {
		a.Reporter().Note("WARNING: --base-image %s is ignored: use kluster build node-image --component, "+
			"or a Dockerfile that starts FROM the built image", opts.base)
	}
	request, err := requestOf(source, cmp.Or(opts.arch, runtime.GOARCH))
	if err == nil {
		request.Tags = []string{opts.image}
		_, err = a.BuildImage(ctx, request)
	}
	if err != nil {
		return fmt.Errorf("error building node image: %w", err)
	}
	a.say("Image %q build completed.", opts.image)
	return nil
}

// requestOf returns the build for a Kubernetes source. The source is a version, a checkout
// directory, or the path or URL of a server archive.
func requestOf(source, arch string) (request command.ImageBuild, err error) {
	request = command.ImageBuild{Spec: nodeimage.Spec{Source: nodeimage.SourceAuto, Arch: arch}}
	_, statErr := os.Stat(source)
	switch {
	case nodeimages.IsServerArchive(source):
		request.Archive = source
	case semver.IsValid(source), statErr != nil && (kubeversion.IsLabel(source) || strings.HasPrefix(source, "ci/")):
		request.Spec.Kubernetes = source
	default:
		request.Spec.Checkout, err = checkoutPath(source, arch)
	}
	return request, err
}

func checkoutPath(dir, arch string) (string, error) {
	if _, err := os.Stat(filepath.Join(dir, "cmd", "kubeadm")); err != nil {
		return "", failure.With(errors.New(dir+" is neither a Kubernetes checkout nor a server archive"),
			failure.Hint("specify a checkout, a version such as v1.37.3, or the path or URL of kubernetes-server-linux-%s.tar.gz", arch))
	}
	return filepath.Abs(dir)
}
