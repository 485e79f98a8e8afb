package main

import (
	"context"
	"fmt"
	"go/ast"
	"maps"
	"path"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/semver"
)

// configKeys returns the keys of kubeadm's, the kubelet's and kube-proxy's configuration.
func configKeys(ctx context.Context, s *source) ([]string, error) {
	reader := keyReader{source: s, structs: map[string]map[string]structType{}}
	var all []string
	for kind, pkg := range packagesOf(s.version.Version) {
		keys, err := reader.keysOf(ctx, kind, pkg, kind)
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

// keyModules lists the modules whose types are read. A type of another module may have any key.
var keyModules = []string{"k8s.io/kubernetes", "k8s.io/kubelet", "k8s.io/kube-proxy", "k8s.io/component-base"}

// keyReader reads the types of one Kubernetes version.
type keyReader struct {
	source *source
	// structs holds the types of each package that has been read, by name.
	structs map[string]map[string]structType
}

// structType is a struct, with the imports of its file by name.
type structType struct {
	fields  []*ast.Field
	imports map[string]string
}

// keysOf returns the keys of a type and of the types in it, each after a prefix.
func (s keyReader) keysOf(ctx context.Context, prefix, pkg, name string) ([]string, error) {
	if name == "TypeMeta" {
		return []string{prefix + ".apiVersion", prefix + ".kind"}, nil
	}
	if err := s.load(ctx, pkg); err != nil {
		return nil, err
	}

	var keys []string
	declared := s.structs[pkg][name]
	for _, field := range declared.fields {
		key, isSerialized := keyOf(field)
		if !isSerialized {
			continue
		}
		at := prefix
		if key != "" {
			at += "." + key
			keys = append(keys, at)
		}

		qualifier, fieldType := nameOf(field.Type)
		fieldPackage := pkg
		if qualifier != "" {
			fieldPackage = declared.imports[qualifier]
		}
		inner, err := s.keysOf(ctx, at, fieldPackage, fieldType)
		if err != nil {
			return nil, err
		}
		keys = append(keys, inner...)
	}
	return keys, nil
}

// keyOf returns a field's key, or "" if the field is inlined.
func keyOf(field *ast.Field) (key string, isSerialized bool) {
	if field.Tag == nil {
		return "", len(field.Names) == 0
	}
	key, _, _ = strings.Cut(reflect.StructTag(strings.Trim(field.Tag.Value, "`")).Get("json"), ",")
	return key, key != "-" && (key != "" || len(field.Names) == 0)
}

// nameOf returns the type that an expression names, points to or is a list of.
func nameOf(expr ast.Expr) (qualifier, name string) {
	switch e := expr.(type) {
	case *ast.Ident:
		return "", e.Name
	case *ast.SelectorExpr:
		return fmt.Sprint(e.X), e.Sel.Name
	case *ast.StarExpr:
		return nameOf(e.X)
	case *ast.ArrayType:
		return nameOf(e.Elt)
	}
	return "", ""
}

func (s keyReader) load(ctx context.Context, pkg string) error {
	if !slices.Contains(keyModules, moduleOf(pkg)) || s.structs[pkg] != nil {
		return nil
	}
	files, err := s.source.parse(ctx, pkg)
	if err != nil {
		return err
	}

	s.structs[pkg] = map[string]structType{}
	for _, file := range files {
		maps.Copy(s.structs[pkg], structsOf(file))
	}
	return nil
}

func structsOf(file *ast.File) map[string]structType {
	imports := map[string]string{}
	for _, spec := range file.Imports {
		pkg, _ := strconv.Unquote(spec.Path.Value) // the parser has checked it
		name := path.Base(pkg)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = pkg
	}

	structs := map[string]structType{}
	for node := range ast.Preorder(file) {
		if spec, isType := node.(*ast.TypeSpec); isType {
			if declared, isStruct := spec.Type.(*ast.StructType); isStruct {
				structs[spec.Name.Name] = structType{fields: declared.Fields.List, imports: imports}
			}
		}
	}
	return structs
}
