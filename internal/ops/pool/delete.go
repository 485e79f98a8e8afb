package pool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/provider"
)

// List returns the clusters of a pool, sorted by name. If pool is empty, it returns those of all shared
// pools and of this client's private pools. It removes the records of free clusters that no longer exist.
func (p *Pools) List(ctx context.Context, pool string) ([]Info, error) {
	p.expire(ctx)
	all, err := p.store.all(ctx)
	if err != nil {
		return nil, err
	}
	var infos []Info
	for _, r := range xslices.Filter(all, func(r record) bool { return p.store.me.mayUse(r) && (pool == "" || r.Pool == pool) }) {
		gone, err := p.forgetIfGone(ctx, r)
		if err != nil {
			return nil, err
		}
		if !gone {
			infos = append(infos, p.describe(r))
		}
	}
	return infos, nil
}

// SharedNames returns the names of the named pools.
func SharedNames(ctx context.Context, env *cluster.Env) ([]string, error) {
	p, err := Open(ctx, env)
	if err != nil {
		return nil, err
	}
	all, err := p.store.all(ctx)
	return sharedNames(all), err
}

func sharedNames(all []record) []string {
	shared := xslices.Filter(all, func(r record) bool { return r.Shared })
	return xslices.Distinct(xslices.Map(shared, func(r record) string { return r.Pool }))
}

func (p *Pools) forgetIfGone(ctx context.Context, r record) (gone bool, err error) {
	if !r.free() {
		return false, nil
	}
	found, err := p.presenceOf(ctx, r)
	if err != nil || found == owned {
		return false, err
	}
	return p.deleteIf(ctx, r, func(now record) bool { return now.free() && now.Creation == r.Creation }, p.destroy)
}

// DeleteOptions configures Delete.
type DeleteOptions struct {
	// Names are the clusters to delete, and Pool is the pool to delete. If both are empty, this client's
	// private pools are deleted.
	Names []string
	Pool  string
	// Force also deletes leased clusters.
	Force bool
}

// Delete deletes clusters from their pools and returns their names. One failure does not stop the rest.
func (p *Pools) Delete(ctx context.Context, opt DeleteOptions) ([]string, error) {
	selected, err := p.selectForDeletion(ctx, opt)
	if err != nil {
		return nil, err
	}
	allowed := func(r record) bool { return r.State != Leased || opt.Force }
	if i := slices.IndexFunc(selected, func(r record) bool { return !allowed(r) }); i >= 0 && len(opt.Names) > 0 {
		return nil, leasedError(selected[i], "kluster pool delete")
	}
	defer p.expire(ctx)
	type result struct {
		deleted bool
		err     error
	}
	results := xslices.ParallelMap(selected, func(r record) result {
		deleted, err := p.deleteIf(ctx, r, allowed, p.destroy)
		return result{deleted, err}
	})
	var deleted []string
	for i, r := range selected {
		err = errors.Join(err, results[i].err)
		if results[i].deleted {
			deleted = append(deleted, r.Name)
		} else if !allowed(r) {
			p.reporter.Note("keeping a leased cluster: %s", r.activity())
		}
	}
	return deleted, err
}

func (p *Pools) selectForDeletion(ctx context.Context, opt DeleteOptions) ([]record, error) {
	all, err := p.store.all(ctx)
	if err != nil {
		return nil, err
	}
	if len(opt.Names) > 0 {
		return named(all, opt.Names)
	}
	usable := xslices.Filter(all, p.store.me.mayUse)
	if opt.Pool != "" {
		return xslices.Filter(usable, func(r record) bool { return r.Pool == opt.Pool }), nil
	}
	for _, pool := range sharedNames(usable) {
		p.reporter.Note("keeping the named pool %[1]q; to delete it, run: kluster pool delete --pool %[1]s", pool)
	}
	return xslices.Filter(usable, func(r record) bool { return !r.Shared }), nil
}

func leasedError(r record, command string) error {
	return cluster.PreconditionError(fmt.Errorf("cannot delete a leased cluster: %s", r.activity()), "to delete it anyway, run: %s %s --force", command, r.Name)
}

// DeleteCluster is like cleanup.Delete, but also removes the cluster from its pool. It refuses a cluster
// that another process has leased, unless force is set.
func DeleteCluster(ctx context.Context, env *cluster.Env, name, kubeconfig string, force bool) (existed bool, err error) {
	remove := func(ctx context.Context, _ record) (err error) {
		existed, err = cleanup.Delete(ctx, env, name, kubeconfig)
		return err
	}
	if !naming.IsPooled(name) || env.Provider.Abilities().Records == nil {
		err = remove(ctx, record{})
		return existed, err
	}
	p, err := Open(ctx, env)
	if err != nil {
		return false, err
	}
	err = p.evict(ctx, name, force, remove)
	_, _ = p.tidy(ctx) // the next pool command tidies too
	return existed, err
}

// evict calls remove for a cluster, with a reservation if it is in a pool.
func (p *Pools) evict(ctx context.Context, name string, force bool, remove removeFunc) error {
	allowed := func(r record) bool { return force || r.State != Leased || r.holder() == p.store.me.process }
	for {
		all, err := p.store.all(ctx)
		if err != nil {
			return err
		}
		r, pooled := xslices.Find(all, func(r record) bool { return r.Name == name })
		if !pooled {
			return remove(ctx, record{Name: name})
		}
		if !allowed(r) {
			return leasedError(r, "kluster delete")
		}
		if deleted, err := p.deleteIf(ctx, r, allowed, remove); deleted || err != nil {
			return err
		}
	}
}

// expire deletes the clusters of all clients that have been idle for too long. It prints errors instead
// of returning them, because this cleanup should not fail the calling command.
func (p *Pools) expire(ctx context.Context) {
	if ctx.Err() != nil {
		return
	}
	all, _ := p.tidy(ctx) // the calling command reports a provider that fails
	for _, r := range xslices.Filter(all, record.free) {
		last := lastUse(r, all)
		limit := cmp.Or(settingsOf(r.Pool, all).Idle, DefaultIdle)
		if last.State == Leased || time.Since(last.Since) <= limit {
			continue
		}
		switch deleted, err := p.deleteIf(ctx, r, func(now record) bool { return now.free() && now.Since.Equal(r.Since) }, p.destroy); {
		case deleted:
			p.reporter.Note("deleted cluster %q, which was idle for over %v", r.Name, limit)
		case err != nil && ctx.Err() == nil:
			p.reporter.Note("could not delete an idle cluster: %v", err)
		}
	}
}

// lastUse returns the record whose use keeps r from expiring. A named pool keeps all clusters of a
// configuration while one is used, so that it stays filled.
func lastUse(r record, all []record) record {
	last := r
	for _, peer := range all {
		alike := r.Shared && peer.Shared && peer.Pool == r.Pool && peer.Key == r.Key && slices.Equal(peer.baseline(), r.baseline())
		if alike && last.State != Leased && (peer.State == Leased || peer.Since.After(last.Since)) {
			last = peer
		}
	}
	return last
}

// mayDelete reports whether no test needs a cluster: it is not leased, and no evidence is being saved.
func (p *Pools) mayDelete(r record) bool {
	return r.free() || r.inBackground() && !p.isSavingEvidence(r)
}

// removeFunc deletes the cluster of a reserved record.
type removeFunc func(context.Context, record) error

// deleteIf deletes r's cluster and record, provided that the record as it is now meets the condition.
func (p *Pools) deleteIf(ctx context.Context, r record, condition func(record) bool, remove removeFunc) (deleted bool, err error) {
	for noted := false; condition(r); {
		if p.isSavingEvidence(r) {
			if !noted {
				p.reporter.Note("waiting for the diff and logs of cluster %q", r.Name)
			}
			noted = true
			wait.For(ctx, pollInterval)
		} else if err := p.reserveAndDiscard(ctx, r, remove); !errors.Is(err, provider.ErrConflict) {
			return err == nil, err
		}
		all, err := p.store.all(ctx)
		if r, _ = xslices.Find(all, func(now record) bool { return now.Name == r.Name }); r.Name == "" {
			return false, err
		}
	}
	return false, nil
}

func (p *Pools) reserveAndDiscard(ctx context.Context, r record, remove removeFunc) error {
	file := p.files.of(r)
	wasLeased := r.State == Leased
	// A holder that deletes its own cluster has not lost its lease.
	ownLease := r.holder() == p.store.me.process || p.store.me.sees(r.reservation) && r.holder().PID == os.Getppid()
	r.Complete, r.Clean = false, false
	if wasLeased {
		file.Lost = p.store.me.String() + " deleted the cluster"
		r = r.losing(file.Lost)
	}
	r, err := p.store.reserve(ctx, r, Deleting)
	if err != nil {
		return err
	}
	if wasLeased {
		file.Evidence = "" // its test has not failed
		if ownLease {
			file.Holder = ""
		}
		if err := p.files.end(file); err != nil {
			p.reporter.Note("%v", err)
		}
	}
	held, stop := p.store.keep(ctx, r)
	defer stop()
	return p.discard(held, r, remove)
}

// discard deletes a reserved cluster and its record. If the deletion fails, it keeps the record so that
// a later command can retry.
func (p *Pools) discard(ctx context.Context, r record, remove removeFunc) error {
	_, err := p.store.current(ctx, r) // after a loss, the name may be that of a new cluster
	if err == nil {
		err = p.savePendingEvidence(ctx, r, "")
	}
	if err == nil {
		err = remove(ctx, r)
	}
	if err == nil {
		return p.store.forget(ctx, r)
	}
	failed := r.freed(Idle)
	failed.Problem = "its deletion failed"
	if updateErr := p.store.update(ctx, r, failed); !errors.Is(updateErr, ErrLost) {
		return errors.Join(err, updateErr)
	}
	return nil // another process has taken over
}

// destroy deletes r's cluster. It leaves alone a same-named cluster that the pool did not create.
func (p *Pools) destroy(ctx context.Context, r record) error {
	found, err := p.presenceOf(ctx, r)
	if err == nil && found != foreign {
		err = p.clusters.delete(ctx, r.Name, p.files.kubeconfig(r.Name, r.Claim))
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
