package kindcmd

import (
	"runtime"
	"strings"

	"github.com/spf13/cobra"
)

const (
	// kindVersion is the kind version that this CLI emulates.
	kindVersion = "0.32.0"
	// versionVariable names another one, and selects its default Kubernetes version.
	versionVariable = "KLUSTER_KIND_VERSION"
)

func reportedVersion(a *app) string { return a.env(versionVariable, kindVersion) }

func newVersionCmd(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the emulated kind version",
		Args:  noArgs,
		RunE: func(*cobra.Command, []string) error {
			if a.Quiet {
				return a.print("%s\n", reportedVersion(a))
			}
			return a.print("kind v%s %s %s/%s\n", strings.TrimPrefix(reportedVersion(a), "v"), runtime.Version(), runtime.GOOS, runtime.GOARCH)
		},
	}
}
