package runtimeswap

import (
	"cmp"
	"context"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/workload"
)

// dryRun returns what is known about each swap. If the cluster's state rules out the swaps, it returns
// that error with the results.
func dryRun(ctx context.Context, env *cluster.Env, how change.Options, opt Options, to target) ([]Swapped, error) {
	c, err := change.Open(ctx, env, how)
	if err != nil {
		return nil, err
	}
	if c.HasUnfinishedNodes(ctx) {
		env.Reporter.Note("warning: an earlier command has left a node half changed, so this dry run may be wrong")
	}

	swaps, err := planSwaps(ctx, c, opt, to)
	if err != nil {
		return nil, err
	}

	refusal := checkSwaps(ctx, swaps)
	if refusal == nil {
		refusal = checkConfigs(ctx, swaps)
	}
	if refusal != nil && failure.Code(refusal) != failure.CodeHost {
		return nil, refusal
	}
	if refusal != nil { // the API may be down
		c.Timeout = min(c.Timeout, apicall.RequestTimeout)
	}

	if err := findRisks(ctx, c, swaps); err != nil {
		return nil, cmp.Or(refusal, err)
	}
	return xslices.Map(swaps, (*swap).result), refusal
}

func findRisks(ctx context.Context, c *change.Change, swaps []*swap) error {
	ctx, cancel := c.Limit(ctx)
	defer cancel()

	now, err := workload.Read(ctx, c.Client)
	if err != nil {
		return err
	}
	if _, err := takeSurvey(ctx, c, now, swaps); err != nil {
		return err
	}

	for _, s := range xslices.Filter(swaps, (*swap).isDue) {
		s.drain.WarnOfEmptyDirs(ctx)
	}
	return nil
}
