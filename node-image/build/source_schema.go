package build

import (
	"bytes"
	"context"
	"os"
	"path/filepath"
	"strings"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

const (
	// schemaPackage holds kube-apiserver's generated OpenAPI schema.
	schemaPackage = "k8s.io/kubernetes/pkg/generated/openapi"
	schemaUser    = "k8s.io/kubernetes/cmd/kube-apiserver/app"
	schemaMark    = "+k8s:openapi-gen=true"
)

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
