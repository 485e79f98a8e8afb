package build

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

const (
	// schemaPackage holds kube-apiserver's generated OpenAPI schema.
	schemaPackage = "k8s.io/kubernetes/pkg/generated/openapi"
	schemaUser    = "k8s.io/kubernetes/cmd/kube-apiserver/app"
	schemaMark    = "+k8s:openapi-gen=true"
)

// addSchema generates the OpenAPI schema if the Kubernetes module lacks it, and returns an -overlay
// flag that adds the schema to the build. Go cannot overlay files in the module cache, so addSchema
// adds a replace directive that reaches the module through a symlink.
func (s *sourceBuilder) addSchema(ctx context.Context, g *nodeimage.GraphInput, work string) ([]string, error) {
	if g.Schema == "" {
		return nil, nil
	}
	module := g.Modules[0]
	from, err := s.moduleDir(ctx, g, module)
	if err != nil {
		return nil, err
	}
	text, err := s.makeSchema(ctx, g, work)
	if err != nil {
		return nil, fmt.Errorf("generating the OpenAPI schema: %w", err)
	}
	link := filepath.Join(work, filepath.Base(module))
	if err := os.Symlink(from, link); err != nil {
		return nil, cache.DiskError(err)
	}
	if err := s.goRun(ctx, work, nil, "mod", "edit", "-replace="+module+"="+link); err != nil {
		return nil, err
	}
	overlay := filepath.Join(work, "overlay.json")
	at := filepath.Join(link, strings.TrimPrefix(schemaPackage, module))
	if err := writeOverlay(overlay, at, map[string][]byte{"schema.go": text}); err != nil {
		return nil, cache.DiskError(err)
	}
	return []string{"-overlay=" + overlay}, nil
}

// makeSchema runs the OpenAPI generator on the packages tagged for it, and returns the Go source.
func (s *sourceBuilder) makeSchema(ctx context.Context, g *nodeimage.GraphInput, work string) ([]byte, error) {
	marked, err := s.markedPackages(ctx, work)
	if err != nil {
		return nil, err
	}
	out := filepath.Join(work, "schema")
	err = s.goRun(ctx, work, nil, "run", "-mod=readonly", g.Schema, "-i", strings.Join(marked, ","), "-p", schemaPackage,
		"-O", "schema", "-o", out, "-h", os.DevNull, "-r", filepath.Join(work, "schema-report"))
	if err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(out, filepath.FromSlash(schemaPackage), "schema.go"))
}

func (s *sourceBuilder) markedPackages(ctx context.Context, work string) ([]string, error) {
	var list bytes.Buffer
	if err := s.goRun(ctx, work, &list, "list", "-mod=readonly", "-deps", "-f", "{{if .Module}}{{.ImportPath}} {{.Dir}}{{end}}", schemaUser); err != nil {
		return nil, err
	}
	var marked []string
	for line := range strings.Lines(list.String()) {
		name, dir, _ := strings.Cut(strings.TrimSpace(line), " ")
		files, err := filepath.Glob(filepath.Join(dir, "*.go"))
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			text, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			if bytes.Contains(text, []byte(schemaMark)) {
				marked = append(marked, name)
				break
			}
		}
	}
	return marked, nil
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
