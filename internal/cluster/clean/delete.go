package clean

import (
	"context"
	"errors"
	"maps"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/images"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/wait"
	"github.com/kluster-project/kluster/provider"
)

// Delete removes a cluster, whole or in parts, and its kubeconfig entry: from
// kubeconfigPath, or the usual files when that is "", and from the file that the
// create was told. existed is false when there was nothing to remove, which is
// not an error. A cluster whose nodes are being added, removed or swapped stays as it is,
// and so does one of the same name that another process begins to make meanwhile.
func (m *Manager) Delete(ctx context.Context, name, kubeconfigPath string) (existed bool, err error) {
	if name == "" { // would select every cluster
		return false, &cluster.NotFoundError{Kind: "cluster"}
	}
	// Read first: an entry that is written later is of a create that began later, or
	// of one whose nodes are found below.
	paths := cluster.UsualKubeconfigs(kubeconfigPath)
	ids := m.EntryCreations(paths, name)
	sel := provider.Selector{nodespec.LabelCluster: name}
	left, err := m.Provider.Leftovers(ctx, sel)
	if err != nil {
		return false, err
	}
	nodes, err := m.Provider.Nodes(ctx, sel)
	if err != nil {
		return len(left) > 0, err
	}
	if err := m.checkUnlocked(ctx, nodes); err != nil {
		return len(left) > 0, err
	}
	made, err := m.creationIDs(ctx, sel)
	if err != nil {
		return len(left) > 0, err
	}
	ids = append(ids, made...)
	// Both, whatever becomes of the other: with the nodes goes what they know of
	// the file.
	err = errors.Join(m.removeMade(ctx, sel, made), m.RemoveEntry(ctx, cluster.WithToldKubeconfig(paths, nodes), name, ids))
	if facts, _ := cluster.FactsOf(nodes); len(facts.Unpacked) > 0 { // the helper of a killed restore may hold them
		err = errors.Join(err, images.New(m.Manager).SweepBuilds(ctx), m.ReleaseUnpacked(ctx, facts))
	}
	return len(left) > 0, err
}

// checkUnlocked fails while another process changes the cluster. A CI job's cleanup must get rid
// of a killed job's cluster, so it waits until a lease is renewed or expires.
func (m *Manager) checkUnlocked(ctx context.Context, nodes []provider.Node) error {
	first, err := m.Underway(ctx, nodes)
	if first == nil || first.Work.Yields {
		return err
	}
	if time.Until(first.By.Until) > 2*cluster.LeaseTime { // an older kluster's lock, which is never renewed
		return nil
	}
	if !first.By.Until.IsZero() {
		m.Reporter.Note("cluster %q is locked by %s; checking whether that process is alive", first.Cluster, first.By)
	}
	for now := first; now != nil; {
		if now.By.Until.IsZero() || now.By != first.By {
			return now
		}
		if !wait.For(ctx, time.Second) {
			return context.Cause(ctx)
		}
		if now, err = m.SweepLocks(ctx, first.Cluster); err != nil {
			return err
		}
	}
	return nil
}

// removeMade removes what the creates of these IDs have made of a cluster and, unless
// another has begun meanwhile, all else that there is of it: volumes alone, say.
func (m *Manager) removeMade(ctx context.Context, sel provider.Selector, ids []string) error {
	var errs []error
	for _, id := range ids {
		errs = append(errs, m.Provider.Remove(ctx, ofCreation(sel, id)))
	}
	if err := errors.Join(errs...); err != nil {
		return err
	}
	left, err := m.Provider.Leftovers(ctx, sel)
	if err != nil || len(left) == 0 {
		return err
	}
	if begun, err := m.creationIDs(ctx, sel); err != nil || len(begun) > 0 {
		return err
	}
	return m.Provider.Remove(ctx, sel)
}

// ofCreation selects what one create has made of what sel selects.
func ofCreation(sel provider.Selector, id string) provider.Selector {
	own := maps.Clone(sel)
	own[nodespec.LabelCreation] = id
	return own
}

// creationIDs are those of the creates that have made what there is, volumes aside.
func (m *Manager) creationIDs(ctx context.Context, sel provider.Selector) ([]string, error) {
	return m.ValuesOf(ctx, sel, nodespec.LabelCreation)
}

// DeleteAll removes every cluster and names those it removed. It goes on when
// one cannot be removed.
func (m *Manager) DeleteAll(ctx context.Context, kubeconfigPath string) ([]string, error) {
	names, err := m.Names(ctx)
	if err != nil {
		return nil, err
	}
	var gone []string
	var errs []error
	for _, name := range names {
		if _, err := m.Delete(ctx, name, kubeconfigPath); err != nil {
			errs = append(errs, err)
			continue
		}
		gone = append(gone, name)
	}
	errs = append(errs, images.New(m.Manager).SweepBuilds(ctx))
	err = errors.Join(errs...)
	if now := (*cluster.UnderwayError)(nil); errors.As(err, &now) {
		return gone, err
	}
	// Volumes alone, of clusters of which there is nothing else.
	return gone, errors.Join(err, m.removeMade(ctx, provider.Selector{nodespec.LabelCluster: ""}, nil))
}
