package cli

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/e2e/suite"
	"github.com/kluster-project/kluster/internal/bundle"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/cluster/bundles"
	"github.com/kluster-project/kluster/internal/cri"
	"github.com/kluster-project/kluster/internal/host"
)

func newBundleCmd(a *app) *cobra.Command {
	return command.NewGroupCmd("bundle", "Save and load everything that clusters need offline", newBundleSaveCmd(a), newBundleLoadCmd(a), newBundlePushCmd(a))
}

// bundleOptions are the flags and argument of "bundle save".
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

const bundleSaveLong = `Writes FILE with all that another machine needs to make clusters and to run
Kubernetes' smoke and conformance specs: node images, the programs and container
images of the specs, and kluster itself. That machine needs a Docker
engine, and no network. What is not built yet is built first.

FILE appears when it is whole. It is a tar archive and an OCI image layout, with
the sha256 of every member in SHA256SUMS. "-" is standard output.

On the other machine:
  tar -xf FILE kluster
  ./kluster bundle load FILE`

const bundleSaveExample = `  kluster bundle save kluster.tar
  kluster bundle save all.tar --runtime containerd,cri-dockerd,cri-o
  kluster bundle save old.tar --kubernetes-version v1.36.3,v1.34.4 --no-e2e
  kluster bundle save - | ssh lab 'cat > kluster.tar'`

func newBundleSaveCmd(a *app) *cobra.Command {
	opts := &bundleOptions{}
	cmd := &cobra.Command{
		Use:     "save FILE",
		Short:   "Save node images and test suites to a file",
		Long:    bundleSaveLong,
		Example: bundleSaveExample,
		Args:    oneFile("the file to write"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.file = args[0]
			if opts.file == command.StandardStream && opts.output.Value == command.FormatJSON {
				return command.UsageError(cmd, "-o json prints to standard output, where the bundle goes: give a file")
			}
			return runBundleSave(cmd.Context(), a, opts)
		},
	}
	f := cmd.Flags()
	f.StringSliceVar(&opts.versions, "kubernetes-version", nil, "Kubernetes versions (default: the newest that kluster knows)")
	f.StringSliceVar(&opts.runtimes, "runtime", nil, "container runtimes, of "+strings.Join(cri.Names(), ", ")+" (default: "+cri.Default+"): images for clusters of each, and of all together")
	f.StringSliceVar(&opts.addons, "addon", nil, "what this add-on needs too (repeatable)")
	command.AddChoice(cmd, &opts.arch, "arch", "", "architecture of the container engine that loads the bundle (default: this one's)", "amd64", "arm64")
	command.AddForce(cmd, &opts.force, "FILE")
	f.BoolVar(&opts.noE2E, "no-e2e", false, "leave out what runs of Kubernetes' specs need")
	command.AddChoice(cmd, &opts.output, "output", "o", "output format", command.FormatText, command.FormatJSON)
	command.Complete(cmd, "kubernetes-version", a.KubernetesVersions)
	command.Complete(cmd, "runtime", a.RuntimeNames)
	command.Complete(cmd, "addon", a.AddonNames)
	return cmd
}

// oneFile wants the name of a file.
func oneFile(what string) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if len(args) != 1 || args[0] == "" {
			return command.UsageError(cmd, "%s needs one argument: %s, or - for a pipe", cmd.CommandPath(), what)
		}
		return nil
	}
}

func runBundleSave(ctx context.Context, a *app, opts *bundleOptions) error {
	if opts.file == command.StandardStream && a.PrintsToTerminal() {
		return command.BadInput("a bundle is not for a terminal: give a file, or send the output to one")
	}
	if opts.file != command.StandardStream {
		out := command.OutFile{Path: opts.file, Force: opts.force}
		if err := out.Check("a kluster bundle", func(f *os.File) bool { return bundle.Is(f) }); err != nil {
			return err
		}
	}
	self, err := os.Executable()
	if err != nil {
		return fmt.Errorf("finding kluster's own program: %w", err)
	}
	for i, version := range opts.versions {
		if opts.versions[i], err = a.ResolveVersion(version); err != nil {
			return err
		}
	}
	save := bundles.SaveOptions{
		Kubernetes: opts.versions, Runtimes: opts.runtimes, Arch: opts.arch.Value, E2E: !opts.noE2E, Source: suite.SourceFor, Addons: opts.addons,
		Program: self, Version: thisVersion(),
	}
	clusters, err := a.Manager(ctx)
	if err != nil {
		return err
	}
	if opts.file == command.StandardStream {
		_, err := clusters.SaveBundle(ctx, a.Streams.Out, save)
		return err
	}
	var info *bundles.Info
	err = host.WriteWhole(opts.file, 0o644, func(w io.Writer) (err error) {
		info, err = clusters.SaveBundle(ctx, w, save)
		return err
	})
	if err != nil {
		return err
	}
	a.Close()
	return a.printBundle(opts.output.Value, opts.file, info)
}

// thisVersion names this kluster.
func thisVersion() string {
	b := thisBuild()
	if len(b.Commit) > 12 && !strings.Contains(b.Version, b.Commit[:7]) {
		return b.Version + " " + b.Commit[:12]
	}
	return b.Version
}

const bundleLoadLong = `Brings what "kluster bundle save" wrote into the engine and kluster's cache. The
file is checked first, all of it: nothing is changed by one that is damaged, cut
off, for another architecture, or of a newer format. From then on "kluster
create" and "kluster e2e run" need no network, no Go and no Debian packages.

A load that was interrupted can be done again; what is there already is kept.
"-" is standard input, of which a copy is made in the cache meanwhile.`

func newBundleLoadCmd(a *app) *cobra.Command {
	opts := &bundleOptions{}
	cmd := &cobra.Command{
		Use:     "load FILE",
		Short:   "Load a bundle into the engine and the cache",
		Long:    bundleLoadLong,
		Example: "  kluster bundle load kluster.tar\n  ssh build cat kluster.tar | kluster bundle load -",
		Args:    oneFile("the bundle"),
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.file = args[0]
			return runBundleLoad(cmd.Context(), a, opts)
		},
	}
	command.AddChoice(cmd, &opts.output, "output", "o", "output format", command.FormatText, command.FormatJSON)
	return cmd
}

func runBundleLoad(ctx context.Context, a *app, opts *bundleOptions) error {
	return a.withBundle(ctx, opts, func(clusters command.Clusters, f *os.File, size int64) (*bundles.Info, error) {
		return clusters.LoadBundle(ctx, f, size)
	})
}

const bundlePushLong = `Copies the node images, programs and container images of a bundle to a
repository of a registry. Where KLUSTER_IMAGES names that repository, "kluster
create", "kluster addon install" and "kluster e2e run" pull what they need.`

func newBundlePushCmd(a *app) *cobra.Command {
	opts := &bundleOptions{}
	cmd := &cobra.Command{
		Use:     "push FILE REPOSITORY",
		Short:   "Push the contents of a bundle to a registry",
		Long:    bundlePushLong,
		Example: "  kluster bundle push kluster.tar registry.example/team/kluster\n  KLUSTER_IMAGES=registry.example/team/kluster kluster create",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 {
				return command.UsageError(cmd, "%s needs two arguments: the bundle, and a repository like registry.example/team/kluster", cmd.CommandPath())
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			opts.file = args[0]
			return a.withBundle(cmd.Context(), opts, func(clusters command.Clusters, f *os.File, size int64) (*bundles.Info, error) {
				return clusters.PushBundle(cmd.Context(), f, size, args[1])
			})
		},
	}
	command.AddChoice(cmd, &opts.output, "output", "o", "output format", command.FormatText, command.FormatJSON)
	return cmd
}

// withBundle opens the bundle that opts name, and prints what use tells of it.
func (a *app) withBundle(ctx context.Context, opts *bundleOptions, use func(command.Clusters, *os.File, int64) (*bundles.Info, error)) error {
	f, err := a.bundleFile(ctx, opts.file)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return fmt.Errorf("reading the bundle: %w", err)
	}
	if info.IsDir() {
		return command.BadInput("%s is a folder", opts.file)
	}
	clusters, err := a.Manager(ctx)
	if err != nil {
		return err
	}
	used, err := use(clusters, f, info.Size())
	if err != nil {
		return fmt.Errorf("bundle %s: %w", opts.file, err)
	}
	a.Close()
	return a.printBundle(opts.output.Value, opts.file, used)
}

// bundleFile opens a bundle. All of it is checked before any of it is used, so one that comes
// through a pipe is kept, in a file that has no name.
func (a *app) bundleFile(ctx context.Context, name string) (*os.File, error) {
	f, kept, err := a.KeepStream(ctx, name, "the bundle")
	if err == nil && kept {
		err = os.Remove(f.Name())
	}
	return f, err
}

// bundleResult is what -o json prints of a bundle.
type bundleResult struct {
	File string `json:"file"`
	*bundles.Info
}

func (a *app) printBundle(format, file string, info *bundles.Info) error {
	if format == command.FormatJSON {
		return command.PrintJSON(a.Streams.Out, bundleResult{file, info})
	}
	what := "node images"
	if info.E2E {
		what += " and specs"
	}
	if len(info.Addons) > 0 {
		what += ", " + strings.Join(info.Addons, ", ")
	}
	return a.Print(command.FormatText, nil, fmt.Sprintf("%s: Kubernetes %s, %s, %s (%d MB)", file,
		strings.Join(info.Kubernetes, ", "), strings.Join(info.Runtimes, ", "), what, info.Size/1e6))
}
