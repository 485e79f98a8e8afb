package archtest

import (
	"cmp"
	"path"
	"slices"
	"strings"
	"testing"
)

// layers lists the directories at the top of the repository and of internal, from the bottom up. A
// directory imports only from lower rows, so none is on a cycle. "." is the root package, and "internal"
// the package that embeds the agent's source.
var layers = [][]string{
	{"configs", "internal", "internal/base", "internal/testutil"},
	{"internal/spec", "internal/kube"},
	{"internal/nodeagent"},
	{"provider"},
	{"internal/evidence"},
	{"node-image", "e2e"},
	{"internal/store"},
	{"internal/cluster"},
	{"internal/ops", "internal/setup"},
	{"internal/cli", "."},
	{"cmd", "hack"},
	{"test"},
}

// directoryOf returns the entry of layers that should hold a package.
func directoryOf(pkg string) string {
	parts := strings.Split(pkg, "/")
	if parts[0] == "internal" && len(parts) > 1 {
		return "internal/" + parts[1]
	}
	return cmp.Or(parts[0], ".")
}

// layerOf returns a package's row in layers, or -1.
func layerOf(pkg string) int {
	return slices.IndexFunc(layers, func(row []string) bool { return slices.Contains(row, directoryOf(pkg)) })
}

// ownImports returns the relative paths of this module's packages that a package imports.
func ownImports(p listed) []string {
	var own []string
	for _, imported := range p.Imports {
		if within(imported, module) {
			own = append(own, strings.TrimPrefix(imported[len(module):], "/"))
		}
	}
	return own
}

func TestDirectoriesAreLayers(t *testing.T) {
	for pkg, p := range packages(t) {
		if layerOf(pkg) < 0 {
			t.Errorf("%s is not in layers", directoryOf(pkg))
			continue
		}
		for _, to := range ownImports(p) {
			if directoryOf(to) != directoryOf(pkg) && layerOf(to) >= layerOf(pkg) {
				t.Errorf("%s imports %s, but %s is not below %s", pkg, to, directoryOf(to), directoryOf(pkg))
			}
		}
	}
}

// Image builds and e2e runs work without a provider, although the layers would let them use one.
func TestBuildsAndRunsImportNoProvider(t *testing.T) {
	for pkg, p := range packages(t) {
		for _, to := range ownImports(p) {
			if withinAny(pkg, []string{"node-image", "e2e"}) && within(to, "provider") {
				t.Errorf("%s imports %s", pkg, to)
			}
		}
	}
}

// Every operation imports package cluster, so it must not depend on what only some of them need.
func TestClusterImportsNoFeature(t *testing.T) {
	allowed := []string{"internal/base", "internal/cluster", "internal/kube", "internal/spec", "provider"}
	features := []string{"addonspec", "changespec", "faultspec", "history", "imagestream"}
	for _, to := range ownImports(packages(t)["internal/cluster"]) {
		if !withinAny(to, allowed) || slices.Contains(features, path.Base(to)) {
			t.Errorf("internal/cluster imports %s", to)
		}
	}
}
