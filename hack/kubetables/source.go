package main

import (
	"context"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

const etcdModule = "go.etcd.io/etcd/server/v3"

// source is the source code of one Kubernetes version, and of its etcd.
type source struct {
	version nodeimage.KubernetesVersion
	dirs    map[string]string // by module
}

// moduleOf returns the module of a package of etcd or of k8s.io.
func moduleOf(pkg string) string {
	if strings.HasPrefix(pkg, etcdModule) {
		return etcdModule
	}
	host, rest, _ := strings.Cut(pkg, "/")
	name, _, _ := strings.Cut(rest, "/")
	return path.Join(host, name)
}

// parse returns a package's files, without tests. It returns none if the version lacks the package.
func (s *source) parse(ctx context.Context, pkg string) ([]*ast.File, error) {
	module := moduleOf(pkg)
	if s.dirs[module] == "" {
		dir, err := s.download(ctx, module)
		if err != nil {
			return nil, err
		}
		s.dirs[module] = dir
	}

	names, err := filepath.Glob(filepath.Join(s.dirs[module], strings.TrimPrefix(pkg, module), "*.go"))
	if err != nil {
		return nil, err
	}
	var files []*ast.File
	for _, name := range names {
		if strings.HasSuffix(name, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	return files, nil
}

// walk calls visit for each syntax node of a package, with the package's constants.
func (s *source) walk(ctx context.Context, pkg string, visit func(ast.Node, constants)) error {
	files, err := s.parse(ctx, pkg)
	if err != nil {
		return err
	}

	names := constantsOf(files)
	for _, file := range files {
		for node := range ast.Preorder(file) {
			visit(node, names)
		}
	}
	return nil
}

// download returns a module's directory.
func (s *source) download(ctx context.Context, module string) (string, error) {
	var err error
	for _, version := range s.versionsOf(module) {
		cmd := exec.CommandContext(ctx, "go", "mod", "download", "-json", module+"@"+version)
		cmd.Dir = os.TempDir() // outside kluster's module, whose go.sum must not change
		var out []byte
		if out, err = cmd.Output(); err == nil {
			var found struct{ Dir string }
			err := json.Unmarshal(out, &found)
			return found.Dir, err
		}
	}
	return "", fmt.Errorf("downloading %s: %w", module, err)
}

// versionsOf returns the versions of a module to try. The module proxy lacks some patch releases of the
// staging modules, and another patch release then stands in.
func (s *source) versionsOf(module string) []string {
	switch module {
	case etcdModule:
		return []string{s.version.Versions["etcd"]}
	case "k8s.io/kubernetes":
		return []string{s.version.Version}
	}

	staging := "v0" + strings.TrimPrefix(s.version.Version, "v1")
	if substitute := s.version.Staging[module]; substitute != "" {
		staging = substitute
	}
	return []string{staging, semver.MajorMinor(staging) + ".0", semver.MajorMinor(staging)}
}

// constants maps the names of a package's string constants to their values.
type constants map[string]string

func constantsOf(files []*ast.File) constants {
	found := constants{}
	for _, file := range files {
		for node := range ast.Preorder(file) {
			spec, isValue := node.(*ast.ValueSpec)
			if isValue && len(spec.Values) == 1 {
				found[spec.Names[0].Name] = found.valueOf(spec.Values[0])
			}
		}
	}
	return found
}

// valueOf returns the string that an expression stands for, or "".
func (c constants) valueOf(expr ast.Expr) string {
	switch e := expr.(type) {
	case *ast.BasicLit:
		text, _ := strconv.Unquote(e.Value) // "" for a number
		return text
	case *ast.Ident:
		return c[e.Name]
	case *ast.CallExpr: // a conversion, or version.MustParse
		if len(e.Args) == 1 {
			return c.valueOf(e.Args[0])
		}
	}
	return ""
}
