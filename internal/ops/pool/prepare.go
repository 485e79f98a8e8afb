package pool

import (
	"context"
	"crypto/rand"
	"errors"
	"slices"

	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/reset"
)

// useFunc takes over a reserved cluster that is clean.
type useFunc func(ctx context.Context, r record, kubeconfig []byte) error

var errForeign = errors.New("the pool did not create the cluster")

// acquire reserves a cluster, resets or creates it, and passes it to use. If that fails, it frees the
// cluster again.
func (q *request) acquire(ctx context.Context, use useFunc) (record, error) {
	for {
		r, before, err := q.await(ctx)
		if err != nil {
			return r, err
		}
		err = q.prepareAndUse(ctx, &r, q.isCleanEnough(before), use)
		if !errors.Is(err, errForeign) {
			return r, err
		}
		q.pools.reporter.Note("skipping cluster %q, which the pool did not create", r.Name)
		q.skipped = append(q.skipped, r.Name)
		if err := q.pools.store.forget(ctx, r); err != nil {
			return r, err
		}
	}
}

// isCleanEnough reports whether a free cluster was cleaned as thoroughly as the request demands.
func (q *request) isCleanEnough(r record) bool {
	if q.Recreate {
		return r.Clean && r.Recreate && len(q.changedImages(r)) == 0
	}
	return r.Clean && (r.RestartPods || r.Recreate || r.restartPolicy() == q.Restart)
}

func (q *request) prepareAndUse(ctx context.Context, r *record, wasClean bool, use useFunc) error {
	ctx, stop := q.pools.store.keep(ctx, *r)
	defer stop()
	if !r.Complete {
		q.pools.startMaintainer() // it deletes the new cluster if this process is killed
	}
	kubeconfig, err := q.prepare(ctx, r, wasClean)
	if err == nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		r.RestartPods = q.Restart == reset.RestartAll
		r.RestartsSafely = q.Restart == reset.RestartSafely
		r.Recreate = q.Recreate
		err = use(ctx, *r, kubeconfig)
	}
	switch {
	case err == nil:
		q.pools.startMaintainer()
		return nil
	case errors.Is(err, errForeign):
		return err
	}
	return errors.Join(wait.CauseOr(ctx, err), q.abandon(ctx, *r))
}

// prepare resets or creates the reserved cluster, and returns its kubeconfig.
func (q *request) prepare(ctx context.Context, r *record, wasClean bool) ([]byte, error) {
	found, err := q.pools.presenceOf(ctx, *r)
	if err != nil {
		return nil, err
	}
	if found == foreign {
		return nil, errForeign
	}
	if err := q.pools.savePendingEvidence(ctx, *r, ""); err != nil {
		return nil, err
	}
	isUsedUp := !wasClean && (q.Recreate || r.Recreate)
	// Another lease's restart has cleared what the preparation seeded into memory.
	lacksMemory := q.Restart == reset.RestartNone && r.restartPolicy() != reset.RestartNone && !r.Recreate
	if found == owned && r.Complete && !isUsedUp && !lacksMemory {
		kubeconfig, err := q.reuse(ctx, r, wasClean)
		if err == nil || ctx.Err() != nil {
			return kubeconfig, err
		}
		r.Problem = err.Error()
	}
	if found == owned && r.Problem != "" {
		q.pools.reporter.Note("replacing cluster %q, which could not be reset: %s", r.Name, r.Problem)
	}
	if err := q.recreate(ctx, r); err != nil {
		return nil, err
	}
	return q.pools.clusters.kubeconfig(ctx, r.Name, nil)
}

// changedImages returns the prepared images that differ from those in r's cluster.
func (q *request) changedImages(r record) (changed []string) {
	for i, image := range q.Config.Prepare.Images {
		if i >= len(r.Images) || r.Images[i] != q.key.images[i] {
			changed = append(changed, image)
		}
	}
	return changed
}

// reuse resets a cluster, brings its prepared images up to date, and returns its kubeconfig.
func (q *request) reuse(ctx context.Context, r *record, wasClean bool) ([]byte, error) {
	opt := resetOptions{timeout: q.Wait, clean: wasClean, images: q.changedImages(*r), waits: q.Config.Prepare.Wait}
	opt.prepared, opt.reuse, opt.mustBeNew = q.Config.Prepare.Images, q.Reuse, q.Recreate
	opt.otherBuild = len(opt.images) > 0 && !slices.Equal(r.baseline(), q.key.images)
	opt.restart = q.Restart
	if r.RestartPods && !wasClean {
		opt.restart = reset.RestartAll
	}
	if err := q.reset(ctx, r, opt); err != nil {
		return nil, err
	}
	var known []byte
	if wasClean {
		known = q.pools.files.of(*r).Kubeconfig
	}
	return q.pools.clusters.kubeconfig(ctx, r.Name, known)
}

func (q *request) reset(ctx context.Context, r *record, opt resetOptions) error {
	if len(opt.images) == 0 {
		return q.pools.clusters.reset(ctx, r.Name, opt)
	}
	// Until the reset is over, the cluster has neither the old images nor the new ones.
	r.Complete, r.Baseline = false, r.baseline()
	if err := q.pools.store.update(ctx, *r, *r); err != nil {
		return err
	}
	if err := q.pools.clusters.reset(ctx, r.Name, opt); err != nil {
		return err
	}
	q.complete(ctx, r)
	return nil
}

func (q *request) recreate(ctx context.Context, r *record) error {
	r.Complete, r.Problem, r.Baseline = false, "", nil
	if err := q.pools.store.update(ctx, *r, *r); err != nil {
		return err
	}
	if err := q.pools.destroy(ctx, *r); err != nil {
		return err
	}
	r.Creation = rand.Text()
	if err := q.pools.store.update(ctx, *r, *r); err != nil {
		return err
	}
	if err := q.pools.clusters.create(ctx, renamed(q.Config, r.Name), r.Creation, q.Wait); err != nil {
		return err
	}
	q.complete(ctx, r)
	return nil
}

// complete marks a cluster as reusable, unless its images or files changed while it was prepared.
func (q *request) complete(ctx context.Context, r *record) {
	key, err := q.pools.clusters.key(ctx, q.Config)
	r.Complete = err == nil && key.content == q.key.content && slices.Equal(key.images, q.key.images)
	r.source = q.source
}

// abandon releases the reserved cluster after a failure. If the cluster was only partly created,
// abandon deletes it instead.
func (q *request) abandon(ctx context.Context, r record) (err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	if r.Complete {
		err = q.pools.release(ctx, r)
	} else {
		err = q.pools.discard(ctx, r, q.pools.destroy)
	}
	if errors.Is(err, ErrLost) {
		return nil
	}
	return err
}
