package pool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
)

// Release returns the cluster to its pool, even if ctx is canceled. It does nothing if the lease was
// released before, and returns ErrLost if it was lost.
func (l *Lease) Release(ctx context.Context) error { return l.release(ctx, false) }

// ReleaseFailed is like Release, but first saves the evidence that KeepEvidence asked for.
func (l *Lease) ReleaseFailed(ctx context.Context) error { return l.release(ctx, true) }

func (l *Lease) release(ctx context.Context, failed bool) error {
	l.stop()
	_, err := l.pools.Release(ctx, ReleaseOptions{Holder: l.holder, Lease: l.Lease, Failed: failed, outcome: l.Outcome})
	if cause := context.Cause(l.held); errors.Is(err, ErrLost) && errors.Is(cause, ErrLost) {
		return cause // it has the reason, even if the record is gone by now
	}
	return err
}

// Detach leaves the renewal of the lease to the background process.
func (l *Lease) Detach() { l.stop() }

// ReleaseOptions configures Release.
type ReleaseOptions struct {
	// Names are the clusters to release. If empty, all of Holder's leases are released.
	Names  []string
	Holder clusterlock.Creator
	// Lease, if set, selects only the lease with this ID.
	Lease string
	// Force frees the named clusters, whoever has reserved them.
	Force bool
	// Failed saves the evidence of each lease that has a directory for it.
	Failed bool

	outcome string
}

func (o ReleaseOptions) selects(name, lease string) bool {
	return (len(o.Names) == 0 || slices.Contains(o.Names, name)) && (o.Lease == "" || o.Lease == lease)
}

func (o ReleaseOptions) owns(r record) bool { return r.State == Leased && r.holder() == o.Holder }

// Release ends leases, even if ctx is canceled, and returns the names of their clusters. It skips
// clusters that are not leased. It returns ErrLost if the holder has lost a selected lease.
func (p *Pools) Release(ctx context.Context, opt ReleaseOptions) (released []string, err error) {
	files := p.files.all() // first, because a file is written after its record
	reading, cancel := writing(ctx)
	defer cancel()
	all, err := p.store.all(reading)
	if err != nil {
		return nil, err
	}
	ending := xslices.Filter(all, func(r record) bool {
		return opt.selects(r.Name, r.Claim) && (opt.owns(r) || opt.Force && !r.free())
	})
	lost := p.reportLost(files, all, ending, opt)
	if lost == nil && opt.Lease == "" {
		if err := opt.check(all); err != nil {
			return nil, err
		}
	}
	defer p.expire(ctx)
	for _, r := range ending {
		if err := p.endLease(ctx, r, opt); err != nil && (opt.owns(r) || !errors.Is(err, ErrLost)) {
			return released, errors.Join(lost, err)
		}
		released = append(released, r.Name)
	}
	return released, lost
}

// check returns an error if a named cluster is not in a pool, or is leased by another process.
func (o ReleaseOptions) check(all []record) error {
	records, err := named(all, o.Names)
	if r, ok := xslices.Find(records, func(r record) bool { return r.State == Leased && !o.owns(r) }); ok && !o.Force {
		return cluster.PreconditionError(fmt.Errorf("cluster %s, not by process %d", r.activity(), o.Holder.PID),
			"to release it anyway, run: kluster pool release %s --force", r.Name)
	}
	return err
}

// reportLost returns an error for each selected lease that the holder has lost, and forgets it. A lease
// does not count if the holder has leased the same cluster again.
func (p *Pools) reportLost(files []leaseFile, all, ending []record, opt ReleaseOptions) error {
	var errs []error
	for _, f := range files {
		if f.Holder != opt.Holder.String() || !opt.selects(f.Name, f.ID) {
			continue
		}
		r, held := xslices.Find(ending, func(r record) bool { return r.Name == f.Name })
		if r.Claim != f.ID {
			p.files.remove(f)
		}
		if !held && !opt.Force {
			errs = append(errs, lostError(f.Name, cmp.Or(whyLost(all, f.ID), f.Lost)))
		}
	}
	return errors.Join(errs...)
}

// endLease leaves the evidence to the background process if it is interrupted.
func (p *Pools) endLease(ctx context.Context, r record, opt ReleaseOptions) error {
	if opt.Failed {
		held, stop := p.store.keep(ctx, r)
		err := p.savePendingEvidence(held, r, opt.outcome)
		stop()
		if err != nil && ctx.Err() == nil {
			p.reporter.Note("could not save the diff and logs of cluster %q: %v", r.Name, err)
		}
	}
	file := p.files.of(r)
	if opt.owns(r) {
		file.Holder = ""
	} else {
		r = r.losing(p.store.me.String() + " ended it with --force")
	}
	if !opt.Failed {
		file.Evidence = ""
	}
	return errors.Join(p.files.end(file), p.release(ctx, r))
}

func (p *Pools) release(ctx context.Context, r record) error {
	err := p.store.update(ctx, r, r.freed(Idle))
	if err == nil {
		p.startMaintainer()
	}
	return err
}

// forgetAfter is how long a lost lease is remembered for a holder that this process cannot see.
const forgetAfter = 24 * time.Hour

// tidy removes the files of leases that have ended, as far as they are no longer needed. It returns
// all records.
func (p *Pools) tidy(ctx context.Context) ([]record, error) {
	files := p.files.all() // first, because a file is written after its record
	all, err := p.store.all(ctx)
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		r, _ := xslices.Find(all, func(r record) bool { return r.Name == f.Name })
		holder := reservation{Holder: f.Holder, User: p.store.me.user, Until: f.written.Add(forgetAfter)}
		switch {
		case r.Claim == f.ID || r.former != nil:
		case r.Lease == f.ID && f.isForNextUser(), !holder.free() && p.store.me.isValid(holder):
			p.files.removeKubeconfig(f)
			if reason := whyLost(all, f.ID); reason != "" && f.Lost == "" && r.State == Deleting {
				f.Lost = reason
				_ = p.files.save(f) // it only improves a message
			}
		default:
			p.files.remove(f)
		}
	}
	return all, nil
}

// named returns the records of the named clusters.
func named(all []record, names []string) ([]record, error) {
	for _, name := range names {
		if !slices.ContainsFunc(all, func(r record) bool { return r.Name == name }) {
			return nil, failure.New(fmt.Sprintf("cluster %q is not in a pool", name),
				failure.Exit(failure.CodeUsage), failure.Hint("list the clusters in pools: kluster pool list"))
		}
	}
	return xslices.Filter(all, func(r record) bool { return slices.Contains(names, r.Name) }), nil
}
