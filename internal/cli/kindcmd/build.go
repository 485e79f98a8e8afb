package kindcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/cluster/nodespec"
	"github.com/kluster-project/kluster/internal/kube/kubeversion"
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
	binDir, err := os.MkdirTemp("", "kind-build-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(binDir)
	spec, err := specOf(ctx, a, source, cmp.Or(opts.arch, runtime.GOARCH), binDir)
	if err != nil {
		return fmt.Errorf("error building node image: %w", err)
	}
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	image, err := buildImage(ctx, a, env, spec)
	if err != nil {
		return err
	}
	p, err := a.provider(ctx)
	if err != nil {
		return err
	}
	if err := p.Abilities().Images.TagImage(ctx, image.Ref, opts.image); err != nil {
		return err
	}
	a.say("Image %q build completed.", opts.image)
	return nil
}

// isNodeImage reports whether ref is a local node image built by kluster.
func isNodeImage(ctx context.Context, a *app, ref string) bool {
	p, err := a.provider(ctx)
	if err != nil {
		return false
	}
	image, err := p.Image(ctx, ref)
	return err == nil && image.Labels[nodespec.LabelManifest] != ""
}

// specOf returns the build spec for a Kubernetes source. The source is a version, a checkout
// directory, or the path or URL of a server archive. An archive is unpacked into dir.
func specOf(ctx context.Context, a *app, source, arch, dir string) (nodeimage.Spec, error) {
	spec := nodeimage.Spec{Source: nodeimage.SourceAuto, Arch: arch}
	var err error
	info, statErr := os.Stat(source)
	switch {
	case statErr == nil && !info.IsDir():
		spec.Kubernetes, spec.Overrides, err = unpackFile(source, dir)
	case strings.Contains(source, "://"):
		spec.Kubernetes, spec.Overrides, err = unpackURL(ctx, a, source, dir)
	case semver.IsValid(source), statErr != nil && (kubeversion.IsLabel(source) || strings.HasPrefix(source, "ci/")):
		spec.Kubernetes = source
	default:
		return checkoutSpec(a, spec, source)
	}
	if err != nil {
		return spec, err
	}
	return spec, resolveSpecVersion(a, &spec)
}

func checkoutSpec(a *app, spec nodeimage.Spec, dir string) (nodeimage.Spec, error) {
	if _, err := os.Stat(filepath.Join(dir, "cmd", "kubeadm")); err != nil {
		return spec, failure.With(errors.New(dir+" is neither a Kubernetes checkout nor a server archive"),
			failure.Hint("specify a checkout, a version such as v1.37.3, or the path or URL of kubernetes-server-linux-%s.tar.gz", spec.Arch))
	}
	var err error
	spec.Checkout, err = filepath.Abs(dir)
	return spec, err
}

// resolveSpecVersion resolves spec.Kubernetes. If upstream does not publish that version (a custom
// build, for example), it uses the newest known patch release of the same minor version.
func resolveSpecVersion(a *app, spec *nodeimage.Spec) error {
	version, err := a.ResolveVersion(spec.Kubernetes)
	if fallback := substituteOf(a, spec.Kubernetes); err != nil && fallback != "" {
		if spec.Overrides == nil {
			a.Reporter().Note("%s", kubeversion.Substitution(spec.Kubernetes, fallback, err))
		}
		version, err = fallback, nil
	}
	spec.Kubernetes = version
	return err
}

// substituteOf returns the Kubernetes version to use in place of an unknown one, or "" if there is
// none.
func substituteOf(a *app, version string) string {
	options, _ := a.Deps.Config() // ResolveVersion reports the error
	if slices.Contains(options.KubernetesVersions, version) {
		return ""
	}
	return kubeversion.NewestOfMinor(version, options.KubernetesVersions)
}

func buildImage(ctx context.Context, a *app, env *cluster.Env, spec nodeimage.Spec) (image nodeimages.Info, err error) {
	_, err = kubeversion.OrSubstitute(spec.Kubernetes, substituteOf(a, spec.Kubernetes), a.Reporter().Note, func(version string) (err error) {
		spec.Kubernetes = version
		image, err = nodeimages.Build(ctx, env, spec)
		return err
	})
	return image, err
}
