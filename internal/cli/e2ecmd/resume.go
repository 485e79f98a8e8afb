package e2ecmd

import (
	"os"
	"path/filepath"
	"slices"
	"strings"

	"al.essio.dev/pkg/shellescape"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/kluster-project/kluster/e2e/expect"
	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/ops/e2erun"
	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
)

var (
	// runFlags lists the flags that select specs or control the whole run. They are omitted from
	// the suggested command for rerunning a single spec.
	runFlags = []string{
		"focus", "skip", "label-filter", "procs", "seed", "timeout", "rerun-failed", "allow-flaky", "resume", "dry-run",
		"report-dir", "output", "clusters", "certification-bundle", "product", "keep-namespace-on-failure", "expectations", "quiet", "verbose",
		"keep-failed", "encrypt", "shard",
	}
	// invocationFlags lists the flags that affect only this invocation and are not saved for
	// --resume.
	invocationFlags = []string{"resume", "dry-run", "report-dir", "output", "quiet", "verbose"}
	// existingFlags lists the flags that select an existing cluster. createFlags lists the flags
	// that configure new clusters.
	existingFlags = []string{"cluster", "kubeconfig", "context"}
	createFlags   = []string{"create", "name", "clusters", "config", "nodes", "control-planes", "workers", "kubernetes-version", "runtime", "oci-runtime", "set", "component", "from", "identity"}
)

// givenFlags returns the flags that were set on the command line, except the excluded ones. It
// makes paths absolute.
func givenFlags(cmd *cobra.Command, without []string) map[string][]string {
	given := map[string][]string{}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if !slices.Contains(without, f.Name) {
			given[f.Name] = valuesOf(f)
		}
	})
	return given
}

func valuesOf(f *pflag.Flag) []string {
	if several, ok := f.Value.(pflag.SliceValue); ok {
		values := several.GetSlice()
		for i, value := range values {
			name, path, _ := strings.Cut(value, "=")
			switch {
			case f.Name == "expectations" && value != expect.BuiltIn && value != expect.None:
				values[i] = absolute(value)
			case f.Name == "component":
				values[i] = name + "=" + absolute(path)
			}
		}
		return values
	}
	value := f.Value.String()
	if f.Name == "kubeconfig" {
		value = e2erun.AbsoluteKubeconfig(value)
	}
	if f.Name == "identity" || f.Name == "config" && value != "-" || f.Name == "from" && snapshotfmt.PlaceOf(value) == snapshotfmt.InFile {
		value = absolute(value)
	}
	if _, err := os.Stat(value); f.Name == "test-binary" && err == nil {
		value = absolute(value)
	}
	return []string{value}
}

// commandLine returns an "e2e run" command line with the flags that were set, except the excluded
// ones. It makes paths absolute, so that the command works from any directory.
func commandLine(cmd *cobra.Command, suite string, without []string) []string {
	words := []string{"kluster", "e2e", "run"}
	if strings.ContainsRune(suite, filepath.Separator) || suite == "." {
		words = append(words, absolute(suite))
	}
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if slices.Contains(without, f.Name) {
			return
		}
		for _, value := range valuesOf(f) {
			switch {
			case f.Value.Type() != "bool":
				words = append(words, "--"+f.Name, value)
			case value == "true":
				words = append(words, "--"+f.Name)
			}
		}
	})
	return words
}

// shardCommand returns the command line that runs another shard, without --shard.
func shardCommand(cmd *cobra.Command, o *e2eRunOptions) string {
	words := commandLine(cmd, o.Suite, append([]string{"shard"}, invocationFlags...))
	if len(o.Args) > 0 {
		words = slices.Concat(words, []string{"--"}, o.Args)
	}
	return shellescape.QuoteCommand(words)
}

// restoreFlags uses the resumed run's saved flags as defaults. Conflicts with the user's flags are
// checked later. suiteIsDir is true if the suite was given as a directory argument.
func (o *e2eRunOptions) restoreFlags(cmd *cobra.Command, suiteIsDir bool) error {
	record, err := e2erun.LoadRecord(o.Dir)
	if err != nil {
		return err
	}
	if len(o.Args) == 0 {
		o.Args = record.Args
	}
	changed := func(names []string) bool { return slices.ContainsFunc(names, cmd.Flags().Changed) }
	var others []string // recorded flags that would conflict with the given ones
	if changed(existingFlags) {
		others = slices.Concat(existingFlags, createFlags)
	} else if changed(createFlags) {
		others = existingFlags
	}
	switch {
	case suiteIsDir:
		others = append(slices.Clone(others), "suite")
	case !cmd.Flags().Changed("suite"):
		o.Suite = record.Suite
	}
	for name, values := range record.Flags {
		f := cmd.Flags().Lookup(name)
		if f == nil || f.Changed || slices.Contains(others, name) {
			continue
		}
		if name == "config" && slices.Contains(values, "-") {
			return command.UsageError(cmd, "the run in %s read its configuration from stdin; pass it again with --config -", o.Dir)
		}
		for _, value := range values {
			if err := cmd.Flags().Set(name, value); err != nil {
				return command.BadInput("invalid --%s in the saved run settings in %s: %w", name, o.Dir, err)
			}
		}
	}
	return nil
}

// recordedFlags returns the flags to save for --resume: those that the user set, plus the resolved
// cluster name and Kubernetes version.
func (o *e2eRunOptions) recordedFlags() map[string][]string {
	flags := o.given
	if _, given := flags["cluster"]; !given && o.Cluster != "" {
		flags["cluster"] = []string{o.Cluster}
	}
	if len(o.Create) > 0 {
		// Pin the version, because a label such as "stable" may resolve differently later.
		if cfg := o.Create[0]; cfg.KubernetesVersion != "" {
			flags["kubernetes-version"] = []string{cfg.KubernetesVersion}
		}
	}
	return flags
}
