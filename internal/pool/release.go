package pool

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
)

// Release returns the cluster to its pool, even if ctx is canceled. It does nothing if the lease has
// already ended.
func (l *Lease) Release(ctx context.Context) error {
	defer l.pools.expire(ctx)
	l.record.Evidence = ""
	return l.pools.release(ctx, l.record)
}

// ReleaseFailed is like Release, but first saves the evidence that KeepEvidence asked for.
func (l *Lease) ReleaseFailed(ctx context.Context) error {
	defer l.pools.expire(ctx)
	return l.pools.releaseFailed(ctx, l.record)
}

// ReleaseOptions configures Release.
type ReleaseOptions struct {
	// Names are the clusters to release. If empty, all of Holder's leases are released.
	Names  []string
	Holder clusterlock.Creator
	// Force releases the named clusters even if another process leased them.
	Force bool
	// Failed saves the evidence of each lease that has a directory for it.
	Failed bool
}

// Release ends leases and returns the names of their clusters. It skips clusters that are not leased.
func (p *Pools) Release(ctx context.Context, opt ReleaseOptions) (released []string, err error) {
	records, err := p.named(ctx, opt.Names)
	if err != nil {
		return nil, err
	}
	records = xslices.Filter(records, func(r record) bool { return r.State == Leased })
	others := func(r record) bool { return r.holder() != opt.Holder }
	if len(opt.Names) == 0 {
		records = slices.DeleteFunc(records, others)
	} else if r, ok := xslices.Find(records, others); ok && !opt.Force {
		return nil, cluster.PreconditionError(fmt.Errorf("cluster %q is leased by process %d, not by process %d", r.Name, r.holder().PID, opt.Holder.PID),
			"to release it anyway, run: kluster pool release %s --force", r.Name)
	}
	defer p.expire(ctx)
	for _, r := range records {
		if !opt.Failed {
			r.Evidence = ""
		}
		if err := p.releaseFailed(ctx, r); err != nil {
			return released, err
		}
		released = append(released, r.Name)
	}
	return released, nil
}

// releaseFailed leaves the evidence to the background process if it cannot save it.
func (p *Pools) releaseFailed(ctx context.Context, r record) error {
	err := p.savePendingEvidence(ctx, &r)
	if errors.Is(err, errClaimLost) || ctx.Err() != nil {
		return p.release(ctx, r)
	}
	return errors.Join(err, p.release(ctx, r))
}

func (p *Pools) release(ctx context.Context, r record) error {
	err := p.store.update(ctx, r, r.freed(Idle))
	if err == nil {
		if err := p.startMaintainer(); err != nil {
			p.reporter.Note("idle clusters will not be reset or paused: %v", err)
		}
	}
	if errors.Is(err, errClaimLost) {
		return nil
	}
	return err
}

// named returns the records of the named clusters, or all records if names is empty.
func (p *Pools) named(ctx context.Context, names []string) ([]record, error) {
	records, err := p.store.all(ctx)
	if err != nil || len(names) == 0 {
		return records, err
	}
	for _, name := range names {
		if !slices.ContainsFunc(records, func(r record) bool { return r.Name == name }) {
			return nil, failure.New(fmt.Sprintf("cluster %q is not in a pool", name),
				failure.Exit(failure.CodeUsage), failure.Hint("list the clusters in pools: kluster pool list"))
		}
	}
	return xslices.Filter(records, func(r record) bool { return slices.Contains(names, r.Name) }), nil
}
