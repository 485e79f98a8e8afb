package e2erun

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/e2e/watch"
)

// watchShard monitors a shard's cluster, because cluster problems often explain spec failures. It stops
// once the specs have cleaned up, and aborts the run if the API server stays unreachable.
func watchShard(runs *Runner, suite plan.Suite, display Shown, part *runner.Options, t *target) {
	part.Beside = func(ctx context.Context, tell func(report.Incident), lose func(error)) {
		lost := func(err error) {
			if display != nil {
				display.Incident(t.name, err.Error())
			}
			lose(err)
		}
		o := watch.Options{
			Cluster: t.name, Config: t.config, Tell: tell,
			Lost: lost, LostAfter: runs.LostAfter, AllNodes: suite.Program != plan.Package,
		}
		if err := watch.Cluster(ctx, o); err != nil && ctx.Err() == nil {
			tell(report.Incident{Time: time.Now(), Text: fmt.Sprintf("cannot monitor cluster %s: %v", t.name, err)})
		}
	}
}
