package build

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/kluster-project/kluster/internal/base/encode"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// mainDir is the directory of SuiteSpec.Main, relative to the graph's go.mod.
const mainDir = "test/kluster-e2e"

// compileTests compiles the test binary of the graph's package. Any files in source are overlaid at
// mainDir.
func (b *builder) compileTests(ctx context.Context, g *nodeimage.GraphInput, program string, source map[string][]byte) error {
	work, cleanup, err := workDir(g, b.cache)
	if err != nil {
		return err
	}
	defer cleanup()
	// Disable vet, which does not find files in an overlay.
	args := []string{"test", "-c", "-o", program, "-vet=off"}
	if len(source) > 0 {
		overlay, remove, err := b.overlay(work, source)
		if err != nil {
			return err
		}
		defer remove()
		args = append(args, "-overlay="+overlay)
	}
	if err := b.goCompile(ctx, testStep(filepath.Base(program)), g, work, args...); err != nil {
		return err
	}
	// go succeeds without writing a binary if the package has no tests.
	if _, err := os.Stat(program); err != nil {
		return fmt.Errorf("go did not produce a test binary for %s: %w", g.Packages[0], err)
	}
	return nil
}

// overlay writes a go -overlay file that adds source to work without modifying work, which may be
// the user's checkout.
func (b *builder) overlay(work string, source map[string][]byte) (file string, remove func(), err error) {
	dir, err := os.MkdirTemp(filepath.Join(b.cache.Dir, "tmp"), "main-")
	if err != nil {
		return "", nil, cache.DiskError(err)
	}
	remove = func() { os.RemoveAll(dir) }
	file = filepath.Join(dir, "overlay.json")
	if err := writeOverlay(file, filepath.Join(work, mainDir), source); err != nil {
		remove()
		return "", nil, cache.DiskError(err)
	}
	return file, remove, nil
}

func writeOverlay(file, at string, source map[string][]byte) error {
	folder := filepath.Join(filepath.Dir(file), "source")
	if err := nodeimage.WriteFiles(folder, source); err != nil {
		return err
	}
	replace := map[string]string{}
	for name := range source {
		replace[filepath.Join(at, name)] = filepath.Join(folder, name)
	}
	return os.WriteFile(file, encode.JSON(map[string]any{"Replace": replace}), 0o644)
}
