package build

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// mainDir is the package directory of kluster-e2e.test, relative to the go.mod used to build it.
const mainDir = "test/kluster-e2e"

// compileTests runs "go test -c" on g's package. Any given source files are added to
// test/kluster-e2e with go's -overlay flag.
func (b *builder) compileTests(ctx context.Context, g *nodeimage.GraphInput, binary string, source map[string][]byte) error {
	work, cleanup, err := workDir(g, b.cache)
	if err != nil {
		return err
	}
	defer cleanup()
	// Disable vet, which does not find files in an overlay.
	args := []string{"test", "-c", "-o", binary, "-vet=off"}
	if len(source) > 0 {
		// Use an overlay to add the source files, because the work directory may be the user's
		// checkout and must not be modified.
		dir, err := os.MkdirTemp(filepath.Join(b.cache.Dir, "tmp"), "main-")
		if err != nil {
			return cache.DiskError(err)
		}
		defer os.RemoveAll(dir)
		overlay := filepath.Join(dir, "overlay.json")
		if err := writeOverlay(overlay, filepath.Join(work, mainDir), source); err != nil {
			return cache.DiskError(err)
		}
		args = append(args, "-overlay="+overlay)
	}
	if err := b.goCompile(ctx, testStep(filepath.Base(binary)), g, work, args...); err != nil {
		return err
	}
	// "go test -c" succeeds without writing a binary if the package has no tests.
	if _, err := os.Stat(binary); err != nil {
		return fmt.Errorf("go did not produce a test binary for %s: %w", g.Packages[0], err)
	}
	return nil
}

// writeOverlay writes the JSON file for go's -overlay flag. The overlay makes the source files
// appear in the given directory.
func writeOverlay(file, at string, source map[string][]byte) error {
	dir := filepath.Join(filepath.Dir(file), "source")
	if err := nodeimage.WriteFiles(dir, source); err != nil {
		return err
	}
	replace := map[string]string{}
	for name := range source {
		replace[filepath.Join(at, name)] = filepath.Join(dir, name)
	}
	return writeJSON(file, map[string]any{"Replace": replace})
}
