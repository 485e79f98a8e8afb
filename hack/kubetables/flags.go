package main

import (
	"context"
	"go/ast"
	"strings"
)

const (
	servingFlags  = "k8s.io/apiserver/pkg/server/options"
	electionFlags = "k8s.io/component-base/config/options"
	gateFlags     = "k8s.io/component-base/featuregate"
)

// flagPackages lists the packages that define each component's flags.
var flagPackages = map[string][]string{
	"apiServer": {
		"k8s.io/kubernetes/cmd/kube-apiserver/app/options", "k8s.io/kubernetes/pkg/kubeapiserver/options",
		"k8s.io/kubernetes/pkg/controlplane/apiserver/options", servingFlags, gateFlags,
	},
	"controllerManager": {
		"k8s.io/kubernetes/cmd/kube-controller-manager/app/options", "k8s.io/controller-manager/options",
		electionFlags, gateFlags,
	},
	"scheduler": {"k8s.io/kubernetes/cmd/kube-scheduler/app/options", electionFlags, gateFlags},
	"kubelet":   {"k8s.io/kubernetes/cmd/kubelet/app/options", "k8s.io/kubernetes/pkg/kubelet/config"},
	"etcd":      {etcdModule + "/etcdmain", etcdModule + "/embed"},
}

// flags returns each component's flags, except those whose names are computed.
func flags(ctx context.Context, s *source) ([]string, error) {
	var entries []string
	for component, packages := range flagPackages {
		for _, pkg := range packages {
			err := s.walk(ctx, pkg, func(node ast.Node, names constants) {
				if flag := flagOf(node, names); flag != "" {
					entries = append(entries, component+"\t"+flag)
				}
			})
			if err != nil {
				return nil, err
			}
		}
	}
	return entries, nil
}

// flagOf returns the flag that a call such as fs.BoolVar(&value, "name", ...) defines, or "".
func flagOf(node ast.Node, names constants) string {
	call, isCall := node.(*ast.CallExpr)
	if !isCall || len(call.Args) < 3 {
		return ""
	}
	method, isMethod := call.Fun.(*ast.SelectorExpr)
	if !isMethod || !strings.HasSuffix(strings.TrimSuffix(method.Sel.Name, "P"), "Var") {
		return ""
	}
	return names.valueOf(call.Args[1])
}
