package kubeversion

import (
	"os"
	"path/filepath"
	"regexp"
)

// Package is the Go package in which Kubernetes declares its minor version, since v1.31.
const Package = "k8s.io/component-base/version"

var declaration = regexp.MustCompile(`(?m)^\s*DefaultKubeBinaryVersion = "(1\.\d+)"`)

// DeclaredIn returns the minor version, such as "v1.34", that the source of Package in dir declares, or "".
func DeclaredIn(dir string) string {
	source, _ := os.ReadFile(filepath.Join(dir, "base.go")) // a missing file declares nothing
	match := declaration.FindSubmatch(source)
	if match == nil {
		return ""
	}
	return "v" + string(match[1])
}
