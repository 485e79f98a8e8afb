package e2e

import (
	"context"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/internal/base/status"
)

// createTime is roughly how long it takes to create a cluster on two CPUs.
const createTime = 30 * time.Second

// ahead tracks clusters that are created in the background, before the run needs them.
type ahead struct {
	errgroup.Group
	cancel context.CancelFunc
}

// makeAhead starts creating the run's clusters while the last test binary is linked and the specs
// are planned, which uses only one CPU. Starting earlier would be slower than not overlapping at
// all: compiling and cluster creation each use every CPU, and even an idle cluster uses some.
func (r *run) makeAhead(ctx context.Context, _ status.Step) error {
	if r.ahead != nil || !r.starts || len(r.opt.Create) == 0 || r.mayBeRefused() {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	r.ahead = &ahead{cancel: cancel}
	r.ahead.Go(func() error { return r.createClusters(ctx) })
	return nil
}

// mayBeRefused reports whether planning could still reveal a usage error. If so, clusters are not
// created early.
func (r *run) mayBeRefused() bool {
	f := r.opt.Filter
	return r.suite.Program == plan.Package || r.record != nil || r.opt.Expectations != nil ||
		f.Labels != "" || len(f.Focus) > 0 || len(f.Skip) > 0
}

// makeClusters creates the run's temporary clusters, or waits for them if makeAhead has started.
func (r *run) makeClusters(ctx context.Context, _ status.Step) error {
	if r.ahead != nil {
		return r.ahead.Wait()
	}
	return r.createClusters(ctx)
}
