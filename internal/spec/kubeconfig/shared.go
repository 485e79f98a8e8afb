package kubeconfig

import (
	"os"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/input"
)

// HasOthers reports whether the file at path is a kubeconfig with entries that do not belong to the
// given context. An entry belongs to the context if it is named CONTEXT or USER@CONTEXT.
func HasOthers(path, context string) bool {
	names, ok := entryNames(path)
	other := func(name string) bool { return clusterOf(name) != clusterOf(context) }
	return ok && (len(names) > entriesOfAContext || slices.ContainsFunc(names, other))
}

// Is reports whether the file at path is a kubeconfig.
func Is(path string) bool {
	_, ok := entryNames(path)
	return ok
}

func clusterOf(context string) string { return context[strings.LastIndex(context, "@")+1:] }

// entriesOfAContext counts the context itself, its cluster and its user.
const entriesOfAContext = 3

// entryNames returns the names of a kubeconfig's clusters, users and contexts.
func entryNames(path string) (names []string, isKubeconfig bool) {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return nil, false
	}
	data, err := input.Kubeconfig.ReadFile(path)
	if err != nil {
		return nil, false
	}
	var file struct {
		Kind                      string
		Clusters, Users, Contexts []struct{ Name string }
	}
	if yaml.Unmarshal(data, &file) != nil {
		return nil, false
	}
	for _, entry := range slices.Concat(file.Clusters, file.Users, file.Contexts) {
		names = append(names, entry.Name)
	}
	return names, file.Kind == "Config" || file.Kind == "" && len(file.Contexts) > 0
}
