package pool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
)

// List returns the clusters of all pools, sorted by name. It removes the entries of free clusters
// that no longer exist, for example after "kluster delete".
func (p *Pools) List(ctx context.Context) ([]Info, error) {
	p.expire(ctx)
	records, err := p.store.all(ctx)
	if err != nil {
		return nil, err
	}
	var gone []string
	for _, r := range xslices.Filter(records, record.free) {
		found, err := p.presenceOf(ctx, r)
		if err != nil {
			return nil, err
		}
		if found != owned {
			gone = append(gone, r.Creation)
		}
	}
	if _, err := p.deleteWhere(ctx, func(r record) bool { return r.free() && slices.Contains(gone, r.Creation) }); err != nil {
		return nil, err
	}
	records, err = p.store.all(ctx)
	return xslices.Map(records, p.describe), err
}

// DeleteOptions configures Delete.
type DeleteOptions struct {
	// Names are the clusters to delete. If empty, all clusters that are not leased are deleted.
	Names []string
	// Force also deletes leased clusters.
	Force bool
}

// Delete deletes clusters from their pools and returns their names.
func (p *Pools) Delete(ctx context.Context, opt DeleteOptions) ([]string, error) {
	records, err := p.named(ctx, opt.Names)
	for ; err == nil && slices.ContainsFunc(records, soonFree); records, err = p.named(ctx, opt.Names) {
		if !wait.For(ctx, pollInterval) {
			return nil, context.Cause(ctx)
		}
	}
	if err != nil {
		return nil, err
	}
	for _, r := range xslices.Filter(records, func(r record) bool { return r.State == Leased && !opt.Force }) {
		if len(opt.Names) > 0 {
			return nil, cluster.PreconditionError(fmt.Errorf("cluster %q is leased by process %d", r.Name, r.holder().PID),
				"to delete it anyway, run: kluster pool delete %s --force", r.Name)
		}
		p.reporter.Note("keeping cluster %q, which is leased by process %d", r.Name, r.holder().PID)
	}
	defer p.expire(ctx)
	return p.deleteWhere(ctx, func(r record) bool {
		return (len(opt.Names) == 0 || slices.Contains(opt.Names, r.Name)) && (r.State != Leased || opt.Force)
	})
}

func (p *Pools) expire(ctx context.Context) {
	p.sweep(ctx, "was idle for over an hour", func(r record) bool { return time.Since(r.Since) > ExpireAfter })
}

// sweep deletes the free clusters that match. It prints errors instead of returning them, because
// this cleanup should not fail the calling command.
func (p *Pools) sweep(ctx context.Context, why string, match func(record) bool) {
	if ctx.Err() != nil {
		return
	}
	names, err := p.deleteWhere(ctx, func(r record) bool { return r.free() && match(r) })
	for _, name := range names {
		p.reporter.Note("deleted cluster %q, which %s", name, why)
	}
	if err != nil && ctx.Err() == nil {
		p.reporter.Note("could not delete idle clusters: %v", err)
	}
}

// deleteWhere reserves the matching clusters and deletes them. One failure does not stop the rest.
func (p *Pools) deleteWhere(ctx context.Context, match func(record) bool) (deleted []string, err error) {
	var claimed []record
	err = p.store.locked(ctx, func(all []record) error {
		for _, r := range xslices.Filter(all, match) {
			if r.State == Leased { // its test has not failed
				r.Evidence = ""
			}
			r = r.heldBy(p.store.self, Deleting)
			r.Complete, r.Clean = false, false
			if err := p.store.save(r); err != nil {
				return err
			}
			claimed = append(claimed, r)
		}
		return nil
	})
	errs := xslices.ParallelMap(claimed, func(r record) error { return p.discard(ctx, r) })
	for i, r := range claimed {
		if errs[i] == nil {
			deleted = append(deleted, r.Name)
		}
	}
	return deleted, errors.Join(append(errs, err)...)
}

// discard deletes a reserved cluster and its lease record. If the deletion fails, it keeps the
// record so that a later command can retry.
func (p *Pools) discard(ctx context.Context, r record) error {
	err := p.savePendingEvidence(ctx, &r)
	if err == nil {
		err = p.destroy(ctx, r)
	}
	if err != nil {
		return errors.Join(err, p.store.update(ctx, r, r.freed(Idle)))
	}
	if err := p.store.forget(ctx, r); !errors.Is(err, errClaimLost) {
		return err
	}
	return nil
}

// destroy deletes r's cluster. It leaves alone a same-named cluster that the pool did not create.
func (p *Pools) destroy(ctx context.Context, r record) error {
	found, err := p.presenceOf(ctx, r)
	if err == nil && found != foreign {
		err = p.clusters.delete(ctx, r.Name, p.store.kubeconfig(r))
	}
	if err != nil {
		return fmt.Errorf("deleting cluster %q: %w", r.Name, err)
	}
	return nil
}

// presence says whether a cluster exists, and if so, whether the pool created it.
type presence int

const (
	absent  presence = iota
	owned            // the cluster that the pool created
	foreign          // another cluster
)

func (p *Pools) presenceOf(ctx context.Context, r record) (presence, error) {
	ids, err := p.clusters.creations(ctx, r.Name)
	switch {
	case err != nil || len(ids) == 0:
		return absent, err
	case slices.Equal(ids, []string{r.Creation}):
		return owned, nil
	}
	return foreign, nil
}
