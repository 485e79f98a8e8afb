package nodeimage

import (
	"embed"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"strings"

	"github.com/kluster-project/kluster/internal"
	"github.com/kluster-project/kluster/internal/base/encode"
)

// ownFiles holds the source of the kluster binaries that run in nodes. These binaries need modules
// that kluster itself does not depend on, so the directory name starts with an underscore to hide
// it from the go tool.
//
//go:embed all:_own
var ownFiles embed.FS

// agentBinary is the in-node agent. It is built from kluster's internal packages.
const agentBinary = "kluster-node"

// OwnSource returns the source files of one of kluster's in-node binaries, without tests. The keys
// are paths relative to the module root.
func OwnSource(name string) (map[string][]byte, error) {
	source, err := readOwn(name, false)
	if err == nil && name == agentBinary {
		maps.Copy(source, internal.NodeSource())
	}
	return source, err
}

// OwnTests is like OwnSource, but returns the test files.
func OwnTests(name string) (map[string][]byte, error) { return readOwn(name, true) }

// readOwn returns the files in _own/NAME: either only the test files or only the non-test files.
func readOwn(name string, tests bool) (map[string][]byte, error) {
	dir := path.Join("_own", name)
	entries, err := ownFiles.ReadDir(dir)
	if err != nil {
		return nil, fmt.Errorf("reading the source of kluster binary %q: %w", name, err)
	}
	files := map[string][]byte{}
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), "_test.go") != tests {
			continue
		}
		if files[path.Join(name, e.Name())], err = ownFiles.ReadFile(path.Join(dir, e.Name())); err != nil {
			return nil, err
		}
	}
	return files, nil
}

// addOwn adds the source of the named kluster binaries to the build.
func (g *GraphInput) addOwn(names []string) error {
	for _, name := range names {
		source, err := OwnSource(name)
		if err != nil {
			return err
		}
		if g.Own == nil {
			g.Own, g.ownFile = map[string]string{}, map[string][]byte{}
		}
		g.Own[name] = DigestOf(encode.JSON(source))
		g.Packages = append(g.Packages, "./"+name)
		maps.Copy(g.ownFile, source)
	}
	return nil
}

// WriteModule writes the Go module to build into dir: go.mod, go.sum and the source of any kluster
// binaries.
func (g *GraphInput) WriteModule(dir string) error {
	return errors.Join(WriteFiles(dir, map[string][]byte{"go.mod": g.ModFile, "go.sum": g.SumFile}), WriteFiles(dir, g.ownFile))
}

// WriteFiles writes files, keyed by relative path, under dir.
func WriteFiles(dir string, files map[string][]byte) error {
	for name, data := range files {
		file := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(file, data, 0o644); err != nil {
			return err
		}
	}
	return nil
}
