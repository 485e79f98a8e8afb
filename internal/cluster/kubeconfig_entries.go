package cluster

import (
	"context"
	"errors"
	"path/filepath"
	"slices"

	"github.com/kluster-project/kluster/internal/base/input"
	"github.com/kluster-project/kluster/internal/spec/kubeconfig"
	"github.com/kluster-project/kluster/internal/spec/naming"
)

// RemoveEntry removes a cluster from the given kubeconfig files, skipping missing files. It removes
// only entries with one of the given creation IDs, so another cluster of the same name is kept.
func RemoveEntry(ctx context.Context, env *Env, paths []string, cluster string, creations []string) error {
	var errs []error
	for _, p := range paths {
		for _, entry := range entriesIn(env, p, cluster) {
			warning, err := kubeconfig.Remove(ctx, p, entry, creations)
			if warning != "" {
				env.Reporter.Note("%s", warning)
			}
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

// entriesIn returns the context names in a kubeconfig file that may belong to the cluster. A
// context with a kind-style name is assumed to belong to kind, unless it has a kluster creation ID.
func entriesIn(env *Env, path, cluster string) []string {
	conf, _ := input.Kubeconfig.ReadFile(path) // a missing file has no entries
	return slices.DeleteFunc(env.ContextsOf(cluster), func(entry string) bool {
		return entry == naming.Kind.Context(cluster) && kubeconfig.CreationIn(conf, entry) == ""
	})
}

// EntryCreations returns the creation IDs that the given kubeconfig files hold for a cluster name.
// These IDs distinguish clusters that have the same name.
func EntryCreations(env *Env, paths []string, cluster string) []string {
	var ids []string
	for _, p := range paths {
		conf, _ := input.Kubeconfig.ReadFile(p) // a missing file has no entries
		for _, entry := range env.ContextsOf(cluster) {
			if id := kubeconfig.CreationIn(conf, entry); id != "" {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

// WithRecordedKubeconfig returns the given paths plus the kubeconfig file that was updated when the
// cluster was created.
func WithRecordedKubeconfig(paths []string, nodes []Node) []string {
	f, err := FactsOf(nodes)
	if err != nil || f.Kubeconfig == "" || slices.ContainsFunc(paths, sameFile(f.Kubeconfig)) {
		return paths
	}
	return append(paths, f.Kubeconfig)
}

// sameFile returns a function that reports whether its argument resolves to the given absolute
// path.
func sameFile(abs string) func(path string) bool {
	return func(path string) bool {
		path, err := filepath.Abs(path)
		return err == nil && path == abs
	}
}
