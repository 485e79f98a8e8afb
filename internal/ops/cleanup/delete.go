// Package cleanup deletes clusters and prunes unused images and cache entries.
package cleanup

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/imagevolume"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Delete removes a cluster, even a partially created one. It removes the cluster's kubeconfig entry
// from kubeconfigPath (or the default files if that is empty) and from the file given at creation.
// If there is nothing to remove, existed is false and err is nil.
//
// Delete fails while nodes are being added, removed or switched to another container runtime. If
// another process starts creating a cluster of the same name meanwhile, that cluster is kept.
func Delete(ctx context.Context, env *cluster.Env, name, kubeconfigPath string) (existed bool, err error) {
	if name == "" { // an empty name would select every cluster
		return false, &cluster.NotFoundError{Kind: "cluster"}
	}
	// Read the kubeconfig entries before listing the nodes. Otherwise, Delete could remove the entry
	// of a new cluster with the same name that was created between the two steps.
	paths := cluster.CandidateKubeconfigs(kubeconfigPath)
	ids := cluster.EntryCreations(env, paths, name)
	sel := provider.Selector{nodespec.LabelCluster: name}
	left, err := env.Provider.Leftovers(ctx, sel)
	if err != nil {
		return false, err
	}
	nodes, err := env.Select(ctx, sel)
	if err != nil {
		return len(left) > 0, err
	}
	if err := checkUnlocked(ctx, env, nodes); err != nil {
		return len(left) > 0, err
	}
	created, err := cluster.ValuesOf(ctx, env, sel, nodespec.LabelCreation)
	if err != nil {
		return len(left) > 0, err
	}
	ids = append(ids, created...)
	// Remove the kubeconfig entry even if some resources cannot be removed. Only the nodes store
	// the kubeconfig's path, and they may be gone when the user retries.
	err = errors.Join(removeCreated(ctx, env, sel, created), cluster.RemoveEntry(ctx, env, cluster.WithRecordedKubeconfig(paths, nodes), name, ids))
	if facts, _ := cluster.FactsOf(nodes); len(facts.Unpacked) > 0 { // an interrupted restore may have left a container using the snapshot's volumes
		err = errors.Join(err, nodeimages.SweepBuilds(ctx, env), imagevolume.Release(ctx, env.Provider, facts))
	}
	return len(left) > 0, err
}

// checkUnlocked fails if a live process is changing the cluster. To tell a live process from a
// killed one, it waits to see whether the cluster's lock is renewed or expires.
func checkUnlocked(ctx context.Context, env *cluster.Env, nodes []cluster.Node) error {
	first, err := clusterlock.Underway(ctx, nodes)
	if first == nil || first.Work.Yields {
		return err
	}
	if !first.By.Until.IsZero() {
		env.Reporter.Note("cluster %q is locked by %s; checking whether that process is alive", first.Cluster, first.By)
	}
	for now := first; now != nil; {
		if now.By.Until.IsZero() || now.By != first.By {
			return now
		}
		if !wait.For(ctx, time.Second) {
			return context.Cause(ctx)
		}
		if now, err = clusterlock.Sweep(ctx, env, first.Cluster); err != nil {
			return err
		}
	}
	return nil
}

// removeCreated removes the resources labeled with the given cluster creation IDs. It then removes
// anything else that matches sel, such as orphaned volumes, unless a new cluster has appeared.
func removeCreated(ctx context.Context, env *cluster.Env, sel provider.Selector, ids []string) error {
	remove := func(id string) error { return env.Provider.Remove(ctx, withCreation(sel, id)) }
	if err := errors.Join(xslices.Map(ids, remove)...); err != nil {
		return err
	}
	left, err := env.Provider.Leftovers(ctx, sel)
	if err != nil || len(left) == 0 {
		return err
	}
	if begun, err := cluster.ValuesOf(ctx, env, sel, nodespec.LabelCreation); err != nil || len(begun) > 0 {
		return err
	}
	return env.Provider.Remove(ctx, sel)
}

func withCreation(sel provider.Selector, id string) provider.Selector {
	own := maps.Clone(sel)
	own[nodespec.LabelCreation] = id
	return own
}

// DeleteAll calls remove, which works like Delete, for every cluster. It returns the names of those it
// removed, and continues after an error.
func DeleteAll(ctx context.Context, env *cluster.Env, remove func(name string) (existed bool, err error)) ([]string, error) {
	names, err := cluster.Names(ctx, env)
	if err != nil {
		return nil, err
	}
	var gone []string
	var errs []error
	for _, name := range names {
		if _, err := remove(name); err != nil {
			errs = append(errs, err)
			continue
		}
		gone = append(gone, name)
	}
	errs = append(errs, nodeimages.SweepBuilds(ctx, env))
	err = errors.Join(errs...)
	if now := (*clusterlock.LockedError)(nil); errors.As(err, &now) {
		return gone, err
	}
	// Remove orphaned volumes of clusters that no longer exist.
	return gone, errors.Join(err, removeCreated(ctx, env, provider.Selector{nodespec.LabelCluster: ""}, nil))
}
