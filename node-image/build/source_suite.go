package build

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

// compileTests runs "go test -c" on g's package.
func (s *sourceBuilder) compileTests(ctx context.Context, g *nodeimage.GraphInput, binary string) error {
	work, cleanup, err := workDir(g, s.cache)
	if err != nil {
		return err
	}
	defer cleanup()
	if err := s.goCompile(ctx, testStep(filepath.Base(binary)), g, work, "test", "-c", "-o", binary, "-vet=off"); err != nil {
		return err
	}
	// "go test -c" succeeds without writing a binary if the package has no tests.
	if _, err := os.Stat(binary); err != nil {
		return fmt.Errorf("go did not produce a test binary for %s: %w", g.Packages[0], err)
	}
	return nil
}
