package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/bundle"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/store/bundlefmt"
)

func newBundleCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("bundle", "Save, load and push bundles for offline use", newBundleSaveCmd(a), newBundleLoadCmd(a), newBundlePushCmd(a))
}

type bundleOptions struct {
	file     string
	versions []string
	runtimes []string
	arch     command.Choice
	noE2E    bool
	force    bool
	addons   []string
	output   command.Choice
}

const bundleSaveLong = `Save everything that an offline host needs to create clusters and run the Kubernetes smoke and
conformance tests: node images, test binaries, test images and kluster itself. Missing items are
built first. The offline host needs only Docker.

FILE is a tar archive in OCI image layout, with checksums in SHA256SUMS. It is created only once it
is complete. Use "-" to write to standard output.

On the offline host, run:

  tar -xf FILE kluster
  ./kluster bundle load FILE`

const bundleSaveExample = `  # Save the default Kubernetes version and runtime
  kluster bundle save kluster.tar

  # Include three container runtimes
  kluster bundle save all.tar --runtime containerd,cri-dockerd,cri-o

  # Save only the node images of two older versions
  kluster bundle save old.tar --kubernetes-version v1.36.3,v1.34.4 --no-e2e

  # Stream the bundle to another host
  kluster bundle save - | ssh lab 'cat > kluster.tar'`

func newBundleSaveCmd(a *app) *cobra.Command {
	opts := &bundleOptions{}
	cmd := &cobra.Command{
		Use:     "save FILE",
		Short:   "Save node images and test suites to a file",
		Long:    bundleSaveLong,
		Example: bundleSaveExample,
		Args:    oneFile("the output file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.file = args[0]
			if opts.file == command.StandardStream && command.IsData(opts.output.Value) {
				return command.UsageError(cmd, "cannot use -o %s when the bundle is written to standard output", opts.output.Value)
			}
			return runBundleSave(cmd.Context(), a, opts)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&opts.versions, "kubernetes-version", nil, "Kubernetes versions (default: see kluster get versions)")
	f.StringSliceVar(&opts.runtimes, "runtime", nil,
		"container runtimes, as NAME[@VERSION]: "+strings.Join(cri.Names(), ", ")+
			" (default: "+cri.Default+"); saves one node image for each, and one with all that have no version")
	f.StringSliceVar(&opts.addons, "addon", nil, "add-on to include (repeatable)")
	command.AddChoice(cmd, &opts.arch, "arch", "", "architecture of the target host (default: the container engine's)", "amd64", "arm64")
	opts.arch.Value, cmd.Flag("arch").DefValue = "", ""
	command.AddForce(cmd, &opts.force, "FILE")
	f.BoolVar(&opts.noE2E, "no-e2e", false, "omit the e2e test binaries and images")
	command.AddOutput(cmd, &opts.output, command.FormatText)
	command.Complete(cmd, "kubernetes-version", a.Complete.KubernetesVersions)
	command.Complete(cmd, "runtime", a.Complete.RuntimeNames)
	command.Complete(cmd, "addon", a.Complete.AddonNames)
	return cmd
}

// oneFile returns a validator that requires exactly one argument, a file name.
func oneFile(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 || args[0] == "" {
			return command.UsageError(cmd, "%s requires one argument: %s, or - for a pipe", cmd.CommandPath(), what)
		}
		return nil
	}
}

func runBundleSave(ctx context.Context, a *app, opts *bundleOptions) error {
	if opts.file == command.StandardStream && a.PrintsToTerminal() {
		return command.BadInput("refusing to write a bundle to a terminal: specify a file or redirect the output")
	}
	if opts.file != command.StandardStream {
		out := command.OutFile{Path: opts.file, Force: opts.force}
		if err := out.Check("a kluster bundle", func(f *os.File) bool { return bundlefmt.Is(f) }); err != nil {
			return err
		}
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("locating the kluster binary: %w", err)
	}
	for i, version := range opts.versions {
		if opts.versions[i], err = a.ResolveVersion(version); err != nil {
			return err
		}
	}
	save := bundle.SaveOptions{
		Kubernetes: opts.versions, Runtimes: opts.runtimes, Arch: opts.arch.Value, E2E: !opts.noE2E, Addons: opts.addons,
		Binary: self, Version: thisVersion(),
	}
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	if opts.file == command.StandardStream {
		_, err := bundle.Save(ctx, env, a.Streams.Out, save)
		return err
	}
	var info *bundle.Info
	err = host.WriteAtomic(opts.file, 0o644, func(w io.Writer) (err error) {
		info, err = bundle.Save(ctx, env, w, save)
		return err
	})
	if err != nil {
		return err
	}
	return printBundle(a, opts.output.Value, opts.file, info)
}

// thisVersion returns kluster's version. It appends the commit hash if the version does not already
// include it.
func thisVersion() string {
	b := thisBuild()
	if len(b.Commit) > 12 && !strings.Contains(b.Version, b.Commit[:7]) {
		return b.Version + " " + b.Commit[:12]
	}
	return b.Version
}

const bundleLoadLong = `Load a bundle from "kluster bundle save" into the container engine and kluster's cache. Afterwards,
"kluster create" and "kluster e2e run" need no network, Go toolchain or Debian packages.

The whole file is verified first. Nothing is changed if it is corrupt, truncated, for another
architecture or in a newer format. If a load is interrupted, run it again to resume.

Use "-" to read from standard input, which is copied to a temporary file in the cache.`

func newBundleLoadCmd(a *app) *cobra.Command {
	opts := &bundleOptions{}
	cmd := &cobra.Command{
		Use:     "load FILE",
		Short:   "Load a bundle into the container engine and the cache",
		Long:    bundleLoadLong,
		Example: "  kluster bundle load kluster.tar\n  ssh build cat kluster.tar | kluster bundle load -",
		Args:    oneFile("the bundle"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.file = args[0]
			return withBundle(cmd.Context(), a, opts, func(env *cluster.Env, f *os.File, size int64) (*bundle.Info, error) {
				return bundle.Load(cmd.Context(), env, f, size)
			})
		},
	}
	command.AddOutput(cmd, &opts.output, command.FormatText)
	return cmd
}

const bundlePushLong = `Push the node images, binaries and container images of a bundle to a registry.

Set KLUSTER_IMAGES to REPOSITORY to make "kluster create", "kluster addon install" and
"kluster e2e run" pull from it.`

func newBundlePushCmd(a *app) *cobra.Command {
	opts := &bundleOptions{}
	cmd := &cobra.Command{
		Use:     "push FILE REPOSITORY",
		Short:   "Push the contents of a bundle to a registry",
		Long:    bundlePushLong,
		Example: "  kluster bundle push kluster.tar registry.example/team/kluster\n  KLUSTER_IMAGES=registry.example/team/kluster kluster create",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return command.UsageError(cmd, "%s requires two arguments: the bundle, and a repository such as registry.example/team/kluster", cmd.CommandPath())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.file = args[0]
			return withBundle(cmd.Context(), a, opts, func(env *cluster.Env, f *os.File, size int64) (*bundle.Info, error) {
				return bundle.Push(cmd.Context(), env, f, size, args[1])
			})
		},
	}
	command.AddOutput(cmd, &opts.output, command.FormatText)
	return cmd
}

// withBundle opens the bundle file, calls the use function with it, and prints the result.
func withBundle(ctx context.Context, a *app, opts *bundleOptions, use func(*cluster.Env, *os.File, int64) (*bundle.Info, error)) error {
	// The bundle must be verified before it is used, and a pipe can be read only once.
	in, err := a.KeepStream(ctx, opts.file, "the bundle")
	if err != nil {
		return err
	}
	defer in.Close()
	f := in.File
	if in.Temporary {
		os.Remove(f.Name()) // so that not even a killed process leaves it; on Windows, only Close can
	}
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("reading the bundle: %w", err)
	}
	if info.IsDir() {
		return command.BadInput("%s is a directory", opts.file)
	}
	env, err := a.Env(ctx)
	if err != nil {
		return err
	}
	used, err := use(env, f, info.Size())
	if err != nil {
		return fmt.Errorf("bundle %s: %w", opts.file, err)
	}
	return printBundle(a, opts.output.Value, opts.file, used)
}

// bundleResult is the JSON output of the bundle commands.
type bundleResult struct {
	File               string   `json:"file"`
	KubernetesVersions []string `json:"kubernetesVersions"`
	*bundle.Info
}

func printBundle(a *app, format, file string, info *bundle.Info) error {
	if command.IsData(format) {
		return a.Print(format, bundleResult{file, info.Kubernetes, info})
	}
	contents := "node images"
	if info.E2E {
		contents += " and e2e tests"
	}
	if len(info.Addons) > 0 {
		contents += ", " + strings.Join(info.Addons, ", ")
	}
	return a.Print(command.FormatText, nil, fmt.Sprintf("%s: Kubernetes %s, %s, %s (%s)", file,
		strings.Join(info.Kubernetes, ", "), strings.Join(info.Runtimes, ", "), contents, status.Size(info.Size)))
}
