package cli

import (
	"cmp"
	"fmt"
	"runtime"
	"runtime/debug"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// version and commit are set by the Makefile with -ldflags -X. A "go install" build reports its
// module version instead.
var version, commit string

// klustertestVersion increases when klustertest/v2 starts to need a new command or flag.
const klustertestVersion = 4

// buildInfo is the output of "version -o json".
type buildInfo struct {
	Version  string `json:"version"`
	Commit   string `json:"commit,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
	// Protocol is the version of the interface between kluster and the kluster-node binary in a
	// node image.
	Protocol int `json:"protocol"`
	// Klustertest is the version of the commands and flags that module klustertest/v2 relies on.
	Klustertest int `json:"klustertest"`
	// KubernetesVersions lists the known versions, with the default first.
	KubernetesVersions []string `json:"kubernetesVersions"`
}

func newVersionCmd(a *app) *cobra.Command {
	var output command.Choice
	cmd := &cobra.Command{
		Use:   "version",
		Short: "Print the kluster version",
		Args:  command.NoArgs,
		RunE:  func(*cobra.Command, []string) error { return runVersion(a, output.Value) },
	}
	command.AddOutput(cmd, &output, command.FormatText)
	return cmd
}

func runVersion(a *app, format string) error {
	options, err := a.Deps.Config()
	if err != nil {
		return err
	}
	b := thisBuild()
	b.Klustertest = klustertestVersion
	b.KubernetesVersions = options.KubernetesVersions
	if command.IsData(format) {
		return command.PrintData(a.Streams.Out, format, b)
	}
	_, err = fmt.Fprintf(a.Streams.Out, "kluster %s %s %s\n", b.Version, b.Go, b.Platform)
	return err
}

// thisBuild returns the version information from the linker flags or, if they are not set, from Go's
// embedded build info.
func thisBuild() buildInfo {
	b := buildInfo{Version: version, Commit: commit, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, Protocol: nodespec.Protocol}
	if info, ok := debug.ReadBuildInfo(); ok {
		b.Version = cmp.Or(b.Version, info.Main.Version, "(devel)")
		for _, s := range info.Settings {
			if s.Key == "vcs.revision" {
				b.Commit = cmp.Or(b.Commit, s.Value)
			}
		}
	}
	return b
}
