package cli

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kluster-project/kluster/internal/cli/command"
)

// notAConfigFile catches "kluster create cluster.yaml", whose argument is also a valid cluster name.
func notAConfigFile(cmd *cobra.Command, args []string) error {
	if len(args) == 0 || !isConfigFile(args[0]) {
		return nil
	}
	return command.UsageError(cmd, "%q looks like a configuration file; did you mean --config %[1]s? To use it as a cluster name, specify --name %[1]s", args[0])
}

// headerBytes is how much of a file may come before its apiVersion.
const headerBytes = 16 << 10

// isConfigFile reports whether a path has the extension or the content of a cluster configuration.
func isConfigFile(path string) bool {
	if slices.Contains([]string{".yaml", ".yml", ".json"}, filepath.Ext(path)) {
		return true
	}
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() { // opening a pipe could block
		return false
	}

	file, err := os.Open(path)
	if err != nil {
		return false
	}
	defer file.Close()
	header, _ := io.ReadAll(io.LimitReader(file, headerBytes)) // what cannot be read is not a configuration
	return bytes.Contains(header, []byte("kluster.dev/v")) || bytes.Contains(header, []byte("kind.x-k8s.io/v"))
}
