package e2erun

import (
	"context"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/internal/base/status"
)

// createTime is roughly how long it takes to create a cluster on two CPUs.
const createTime = 30 * time.Second

// earlyCreate tracks clusters that are created in the background, before the run needs them.
type earlyCreate struct {
	errgroup.Group
	cancel context.CancelFunc
}

// createEarly starts creating the run's clusters in the background. Creation overlaps with linking
// the last test binary and listing the specs, which use only one CPU. Starting earlier would be
// slower, because creation would compete with the compiler for CPUs.
func (r *run) createEarly(ctx context.Context, _ status.Step) error {
	if r.earlyCreate != nil || !r.starts || len(r.opt.Create) <= len(r.clusters) || mayFailPlanning(r.opt, r.suite, r.record) {
		return nil
	}
	ctx, cancel := context.WithCancel(ctx)
	r.earlyCreate = &earlyCreate{cancel: cancel}
	r.earlyCreate.Go(func() error { return r.createClusters(ctx) })
	return nil
}

// mayFailPlanning reports whether listing the specs could still reveal a usage error, such as a
// filter that matches nothing. If so, cluster creation waits until the specs are listed.
func mayFailPlanning(opt Options, suite plan.Suite, record *Record) bool {
	f := opt.Filter
	return suite.Program == plan.Package || record != nil || opt.Expectations != nil || opt.Shard != nil ||
		opt.Certification != nil || len(opt.CSIDrivers) > 0 ||
		f.Labels != "" || len(f.Focus) > 0 || len(f.Skip) > 0 || len(opt.Args) > 0 || opt.TestBinary.String() != ""
}

// ensureClusters creates the temporary clusters that createEarly did not, and waits for those that it did.
func (r *run) ensureClusters(ctx context.Context, _ status.Step) error {
	if err := r.awaitEarlyCreate(); err != nil || len(r.opt.Create) == 0 {
		return err
	}
	return r.createClusters(ctx)
}

func (r *run) awaitEarlyCreate() error {
	if r.earlyCreate == nil {
		return nil
	}
	return r.earlyCreate.Wait()
}

// buildStep tracks the progress of building the test binaries. It calls nearlyDone once, when the
// estimated time left drops to the time needed to create a cluster (createTime).
type buildStep struct {
	status.Step
	nearlyDone func()
	once       sync.Once
}

// Progress reports the build's progress. done and total are estimates in milliseconds.
func (b *buildStep) Progress(done, total int64) {
	b.Step.Progress(done, total)
	if time.Duration(total-done)*time.Millisecond <= createTime {
		b.once.Do(b.nearlyDone)
	}
}
