package e2erun

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/create"
)

// newAhead returns a run of a Kubernetes suite on a temporary cluster "c".
func newAhead(r *Runner) *run {
	x := r.newRun(Options{Target: toCreate("c")})
	x.opt.Create[0].Image = "there"
	x.starts, x.suite.Program = true, plan.Stock
	return x
}

func TestClusterIsCreatedDuringPlanning(t *testing.T) {
	for name, test := range map[string]struct {
		set  func(x *run)
		want bool
	}{
		"a whole suite":     {func(*run) {}, true},
		"only a plan":       {func(x *run) { x.starts = false }, false},
		"somebody's focus":  {func(x *run) { x.opt.Filter = report.Filter{Focus: []string{"nowhere"}} }, false},
		"somebody's labels": {func(x *run) { x.opt.Filter = report.Filter{Labels: "nowhere"} }, false},
		"somebody's specs":  {func(x *run) { x.suite.Program = plan.Package }, false},
	} {
		t.Run(name, func(t *testing.T) {
			r, clusters := newRunner(t)
			x := newAhead(r)
			test.set(x)
			if err := x.createEarly(t.Context(), nil); err != nil {
				t.Fatal(err)
			}
			if x.earlyCreate != nil {
				_ = x.earlyCreate.Wait() // ensureClusters reports the error
			}
			if made := len(clusters.created) == 1; made != test.want {
				t.Errorf("made beside the plan: %t, want %t", made, test.want)
			}
			if err := x.ensureClusters(t.Context(), nil); err != nil || len(x.clusters) != 1 {
				t.Errorf("clusters %v, err %v", x.clusters, err)
			}
			x.clean()
			if !slices.Equal(clusters.created, []string{"c"}) || !slices.Equal(clusters.deleted, []string{"c"}) {
				t.Errorf("created %v, deleted %v", clusters.created, clusters.deleted)
			}
		})
	}
}

// endless is a Clusters whose Create blocks until it is canceled.
type endless struct{ *fakeClusters }

func (endless) Create(ctx context.Context, _ create.Options) (*cluster.Summary, error) {
	<-ctx.Done()
	return nil, context.Cause(ctx)
}

// TestEarlyCreateIsCanceled checks that ending a run cancels the background cluster creation.
func TestEarlyCreateIsCanceled(t *testing.T) {
	r, clusters := newRunner(t)
	r.Clusters = endless{clusters}
	x := newAhead(r)
	if err := x.createEarly(t.Context(), nil); err != nil {
		t.Fatal(err)
	}
	x.clean()
	if err := x.earlyCreate.Wait(); !errors.Is(err, context.Canceled) {
		t.Errorf("the create ended with %v", err)
	}
}

func TestClustersAreCreatedNearTheEndOfABuild(t *testing.T) {
	nearlyDone := 0
	b := &buildStep{Step: status.Discard, nearlyDone: func() { nearlyDone++ }}
	b.Progress(30_000, 290_000)
	if nearlyDone > 0 {
		t.Error("nearly done with minutes to go")
	}
	b.Progress(270_000, 290_000)
	b.Progress(290_000, 290_000)
	if nearlyDone != 1 {
		t.Errorf("nearly done %d times", nearlyDone)
	}
}
