package klustertest

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
)

const (
	binaryVariable = "KLUSTER_BIN"
	toolPackage    = "github.com/kluster-project/kluster/cmd/kluster"

	howToInstall = "install the latest release from https://github.com/kluster-project/kluster/releases, " +
		"run \"go install " + toolPackage + "@latest\", or set " + binaryVariable + " to its path"
)

// FindBinary returns the first of these:
//
//   - The binary at $KLUSTER_BIN.
//   - The Go tool in a module file next to your go.mod, such as kluster.mod. This pins kluster's
//     version without adding to your module's requirements.
//   - kluster on the PATH.
//
// If there is none, the error is [ErrNotInstalled].
func FindBinary(ctx context.Context) (Binary, error) {
	if path := os.Getenv(binaryVariable); path != "" {
		return Binary{Path: path}, nil
	}
	if file := findToolFile(); file != "" {
		path, err := buildTool(ctx, file)
		return Binary{Path: path}, err
	}
	path, err := exec.LookPath("kluster")
	if err != nil {
		return Binary{}, fmt.Errorf("%w on the PATH; %s", ErrNotInstalled, howToInstall)
	}
	return Binary{Path: path}, nil
}

// findToolFile returns the current module's separate module file that has kluster as a tool, or "".
func findToolFile() string {
	root := moduleRoot()
	entries, _ := os.ReadDir(root) // on error, there is no such file
	for _, entry := range entries {
		if filepath.Ext(entry.Name()) != ".mod" || entry.Name() == "go.mod" {
			continue
		}
		file := filepath.Join(root, entry.Name())
		if text, err := os.ReadFile(file); err == nil && bytes.Contains(text, []byte(toolPackage)) {
			return file
		}
	}
	return ""
}

// moduleRoot returns the directory of the current go.mod, or "".
func moduleRoot() string {
	dir, err := os.Getwd()
	if err != nil {
		return ""
	}
	for {
		if _, err := os.Stat(filepath.Join(dir, "go.mod")); err == nil {
			return dir
		}
		if dir == filepath.Dir(dir) {
			return ""
		}
		dir = filepath.Dir(dir)
	}
}

// builtTools maps module files to the paths of their binaries.
var builtTools sync.Map

// buildTool returns the path of the tool's binary in Go's build cache.
func buildTool(ctx context.Context, file string) (string, error) {
	if path, built := builtTools.Load(file); built {
		return path.(string), nil
	}
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "go", "tool", "-modfile="+file, "-n", toolPackage)
	cmd.Dir = filepath.Dir(file)
	cmd.Env = append(os.Environ(), "GOWORK=off") // a workspace excludes -modfile
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("building the kluster tool of %s: %w: %s", file, err, strings.TrimSpace(stderr.String()))
	}
	path := strings.TrimSpace(string(out))
	builtTools.Store(file, path)
	return path, nil
}
