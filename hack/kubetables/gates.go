package main

import (
	"context"
	"fmt"
	"go/ast"
	"slices"

	"golang.org/x/mod/semver"
)

// gatePackages declare feature gates. Each value is the prefix of their names in the table.
var gatePackages = map[string]string{
	"k8s.io/kubernetes/pkg/features":              "",
	"k8s.io/apiserver/pkg/features":               "",
	"k8s.io/apiextensions-apiserver/pkg/features": "",
	"k8s.io/controller-manager/pkg/features":      "",
	"k8s.io/client-go/features":                   "",
	"k8s.io/component-base/logs":                  "",
	"k8s.io/component-base/logs/api/v1":           "",
	"k8s.io/component-base/metrics/features":      "",
	"k8s.io/component-base/zpages/features":       "",
	"k8s.io/kubernetes/cmd/kubeadm/app/features":  "kubeadm/",
}

// featureGates returns each gate with the value that it is locked to, or "-".
func featureGates(ctx context.Context, s *source) ([]string, error) {
	locks := map[string]string{}
	for pkg, prefix := range gatePackages {
		err := s.walk(ctx, pkg, func(node ast.Node, names constants) {
			name, lock := gateOf(node, names, s.version.Version)
			// Some gates are declared twice. A component fails if either declaration is locked.
			if name != "" && (locks[prefix+name] == "" || lock != "-") {
				locks[prefix+name] = lock
			}
		})
		if err != nil {
			return nil, err
		}
	}

	var entries []string
	for name, lock := range locks {
		entries = append(entries, name+"\t"+lock)
	}
	return entries, nil
}

// gateOf reads an element of a map from gates to their specifications. It returns "" for any other node.
func gateOf(node ast.Node, names constants, version string) (name, lock string) {
	element, isElement := node.(*ast.KeyValueExpr)
	if !isElement {
		return "", ""
	}
	name = names.valueOf(element.Key)
	if imported, isImported := element.Key.(*ast.SelectorExpr); isImported {
		name = imported.Sel.Name
	}

	// A gate can have one specification for each release that changed it, oldest first.
	for _, fields := range slices.Backward(specsIn(element.Value)) {
		since := names.valueOf(fields["Version"])
		if since != "" && semver.Compare("v"+since, version) > 0 {
			continue
		}
		if fmt.Sprint(fields["LockToDefault"]) == "true" {
			return name, fmt.Sprint(fields["Default"])
		}
		return name, "-"
	}
	return "", ""
}

// specsIn returns the fields of each FeatureSpec literal in an expression.
func specsIn(expr ast.Expr) []map[string]ast.Expr {
	var specs []map[string]ast.Expr
	for node := range ast.Preorder(expr) {
		literal, isLiteral := node.(*ast.CompositeLit)
		if !isLiteral {
			continue
		}

		fields := map[string]ast.Expr{}
		for _, element := range literal.Elts {
			if field, isField := element.(*ast.KeyValueExpr); isField {
				fields[fmt.Sprint(field.Key)] = field.Value
			}
		}
		if fields["Default"] != nil {
			specs = append(specs, fields)
		}
	}
	return specs
}
