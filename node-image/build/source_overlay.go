package build

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strings"

	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// overlayFlags returns the flags that compile g's first module with its corrections and its generated
// OpenAPI schema, if it has either.
func (s *sourceBuilder) overlayFlags(ctx context.Context, g *nodeimage.GraphInput, work string) ([]string, error) {
	if g.Schema == "" && len(g.Corrections) == 0 {
		return nil, nil
	}

	module := g.Modules[0]
	dir, err := s.moduleDir(ctx, g, module)
	if err != nil {
		return nil, err
	}
	files, err := correctFiles(dir, g.Corrections)
	if err != nil {
		return nil, fmt.Errorf("correcting %s: %w", module, err)
	}
	if g.Schema != "" {
		schema, err := s.makeSchema(ctx, g, work)
		if err != nil {
			return nil, fmt.Errorf("generating the OpenAPI schema: %w", err)
		}
		files[path.Join(strings.TrimPrefix(schemaPackage, module), "schema.go")] = schema
	}

	// Go cannot overlay files in the module cache, so a replace directive reaches the module through a
	// symlink. The binary records the directive, so it must not contain the temporary directory.
	link := filepath.Join(work, path.Base(module))
	if err := os.Symlink(dir, link); err != nil {
		return nil, cache.DiskError(err)
	}
	if err := s.goRun(ctx, work, nil, "mod", "edit", "-replace="+module+"=./"+path.Base(module)); err != nil {
		return nil, err
	}

	overlay := filepath.Join(work, "overlay.json")
	if err := writeOverlay(overlay, link, files); err != nil {
		return nil, cache.DiskError(err)
	}
	return []string{"-overlay=" + overlay}, nil
}

// correctFiles returns the corrected content of the files in dir that the corrections name.
func correctFiles(dir string, corrections []nodeimage.Correction) (map[string][]byte, error) {
	files := map[string][]byte{}
	for _, c := range corrections {
		if files[c.File] == nil {
			original, err := os.ReadFile(filepath.Join(dir, c.File))
			if err != nil {
				return nil, err
			}
			files[c.File] = original
		}

		if n := bytes.Count(files[c.File], []byte(c.Old)); n != 1 {
			return nil, fmt.Errorf("%s contains %q %d times instead of once", c.File, c.Old, n)
		}
		files[c.File] = bytes.Replace(files[c.File], []byte(c.Old), []byte(c.New), 1)
	}
	return files, nil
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
