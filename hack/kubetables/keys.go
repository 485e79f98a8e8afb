package main

import (
	"context"
	"fmt"
	"go/ast"
	gotypes "go/types"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"
)

// configKeys returns the keys of kubeadm's, the kubelet's and kube-proxy's configuration, each with its type.
func configKeys(ctx context.Context, s *source) ([]string, error) {
	reader := keyReader{source: s, types: map[string]map[string]declaration{}}
	var all []string
	for kind, pkg := range packagesOf(s.version.Version) {
		_, keys, err := reader.named(ctx, kind, pkg, kind)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", kind, err)
		}
		all = append(all, keys...)
	}
	return all, nil
}

// packagesOf returns the package of each kind, in the API version that kluster writes.
func packagesOf(version string) map[string]string {
	kubeadm := "k8s.io/kubernetes/cmd/kubeadm/app/apis/kubeadm/v1beta4"
	if semver.Compare(version, "v1.31.0") < 0 {
		kubeadm = "k8s.io/kubernetes/cmd/kubeadm/app/apis/kubeadm/v1beta3"
	}
	return map[string]string{
		"InitConfiguration": kubeadm, "JoinConfiguration": kubeadm, "ClusterConfiguration": kubeadm,
		"KubeletConfiguration":   "k8s.io/kubelet/config/v1beta1",
		"KubeProxyConfiguration": "k8s.io/kube-proxy/config/v1alpha1",
	}
}

// keyModules lists the modules whose types are read. A type of another module may have any value.
var keyModules = []string{"k8s.io/kubernetes", "k8s.io/kubelet", "k8s.io/kube-proxy", "k8s.io/component-base", "k8s.io/api"}

const anyType = "any"

// scalarTypes maps Go's types to those of the table.
var scalarTypes = map[string]string{
	"string": "string", "bool": "bool", "float32": "number", "float64": "number",
	"int": "int", "int32": "int", "int64": "int", "uint": "int", "uint32": "int", "uint64": "int",
}

// keyReader reads the types of one Kubernetes version.
type keyReader struct {
	source *source
	// types holds the types of each package that has been read, by name.
	types map[string]map[string]declaration
}

// declaration is a type, with its package and the imports of its file by name.
type declaration struct {
	expr    ast.Expr
	pkg     string
	imports map[string]string
}

// named returns the table's type for a named Go type, and the entries of the keys in it, each after a prefix.
func (s keyReader) named(ctx context.Context, prefix, pkg, name string) (typ string, entries []string, err error) {
	if name == "TypeMeta" {
		return "struct", []string{prefix + ".apiVersion\tstring", prefix + ".kind\tstring"}, nil
	}
	if name == "Duration" && moduleOf(pkg) == "k8s.io/apimachinery" {
		return "string", nil, nil
	}
	if err := s.load(ctx, pkg); err != nil {
		return "", nil, err
	}

	declared, isKnown := s.types[pkg][name]
	if !isKnown {
		return anyType, nil, nil
	}
	return s.typeOf(ctx, prefix, declared, declared.expr)
}

// typeOf is like named, for an expression in a declaration.
func (s keyReader) typeOf(ctx context.Context, prefix string, in declaration, expr ast.Expr) (typ string, entries []string, err error) {
	switch e := expr.(type) {
	case *ast.Ident:
		if scalar := scalarTypes[e.Name]; scalar != "" {
			return scalar, nil, nil
		}
		return s.named(ctx, prefix, in.pkg, e.Name)
	case *ast.SelectorExpr:
		return s.named(ctx, prefix, in.imports[fmt.Sprint(e.X)], e.Sel.Name)
	case *ast.StarExpr:
		return s.typeOf(ctx, prefix, in, e.X)
	case *ast.ArrayType:
		if fmt.Sprint(e.Elt) == "byte" {
			return "string", nil, nil
		}
		typ, entries, err = s.typeOf(ctx, prefix, in, e.Elt)
		return "list:" + typ, entries, err
	case *ast.MapType:
		typ, entries, err = s.typeOf(ctx, prefix+".*", in, e.Value)
		return "map:" + typ, entries, err
	case *ast.StructType:
		entries, err = s.fieldsOf(ctx, prefix, in, e)
		return "struct", entries, err
	}
	return anyType, nil, nil
}

func (s keyReader) fieldsOf(ctx context.Context, prefix string, in declaration, declared *ast.StructType) ([]string, error) {
	var entries []string
	for _, field := range declared.Fields.List {
		key, isSerialized := keyOf(field)
		if !isSerialized {
			continue
		}
		at := prefix
		if key != "" {
			at += "." + key
		}

		typ, inner, err := s.typeOf(ctx, at, in, field.Type)
		if err != nil {
			return nil, err
		}
		if key != "" {
			entries = append(entries, at+"\t"+typ)
		}
		entries = append(entries, inner...)
	}
	return entries, nil
}

// keyOf returns a field's key, or "" if the field is inlined.
func keyOf(field *ast.Field) (key string, isSerialized bool) {
	if field.Tag == nil {
		return "", len(field.Names) == 0
	}
	key, _, _ = strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
	return key, key != "-" && (key != "" || len(field.Names) == 0)
}

// load reads a package's types. It leaves out those that decode themselves, which may have any value.
func (s keyReader) load(ctx context.Context, pkg string) error {
	if !slices.Contains(keyModules, moduleOf(pkg)) || s.types[pkg] != nil {
		return nil
	}
	files, err := s.source.parse(ctx, pkg)
	if err != nil {
		return err
	}

	types := map[string]declaration{}
	var decoders []string
	for _, file := range files {
		imports := importsOf(file)
		for node := range ast.Preorder(file) {
			if spec, isType := node.(*ast.TypeSpec); isType {
				types[spec.Name.Name] = declaration{expr: spec.Type, pkg: pkg, imports: imports}
			}
			if method, isFunc := node.(*ast.FuncDecl); isFunc && method.Name.Name == "UnmarshalJSON" {
				decoders = append(decoders, strings.TrimPrefix(gotypes.ExprString(method.Recv.List[0].Type), "*"))
			}
		}
	}
	for _, name := range decoders {
		delete(types, name)
	}
	s.types[pkg] = types
	return nil
}

func importsOf(file *ast.File) map[string]string {
	imports := map[string]string{}
	for _, spec := range file.Imports {
		pkg, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		name := path.Base(pkg)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = pkg
	}
	return imports
}
