package create

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/provision"
)

// Check is the dry run with which Run begins. It does not create, build or download anything.
func Check(ctx context.Context, env *cluster.Env, opt Options) error {
	cfg := *opt.Config
	b := provision.New(env, &cfg)
	result, err := dryRun(ctx, b, opt)
	if err != nil {
		return err
	}

	for _, note := range slices.Concat(result.unchecked, b.Notes) {
		env.Reporter.Note("%s", note)
	}
	return nil
}

// dryRunResult is what a dry run has found.
type dryRunResult struct {
	site *site
	// hasLeftovers is true if a killed create of the same name still holds its ports and subnets.
	hasLeftovers bool
	// unchecked describes what only a real create can check.
	unchecked []string
}

// dryRun has every check that needs no download, build or node.
func dryRun(ctx context.Context, b *provision.Batch, opt Options) (dryRunResult, error) {
	site, err := preflight(ctx, b, opt)
	if err != nil {
		return dryRunResult{}, err
	}
	result := dryRunResult{site: site}

	dead, err := clusterstate.DeadCreations(ctx, b.Env, b.Cfg.Name)
	if err != nil {
		return result, err
	}
	result.hasLeftovers = len(dead) > 0
	if !result.hasLeftovers {
		if err := checkFree(ctx, b, site); err != nil {
			return result, err
		}
	}

	if result.unchecked, err = rehearseImages(ctx, b, opt.From); err != nil {
		return result, err
	}
	if err := rehearseFiles(ctx, b, site, opt.From); err != nil {
		return result, err
	}
	if site.preparation == nil {
		return result, nil
	}

	unchecked, err := site.preparation.Rehearse(ctx, b.Cfg.KubernetesVersion)
	result.unchecked = append(result.unchecked, unchecked...)
	return result, err
}

// checkHost runs the dry run, and then removes what a killed create of the same name has left.
func (c *creation) checkHost(ctx context.Context) (*site, error) {
	b := c.batch
	return steps.Get(ctx, b.Reporter, "host", "Running preflight checks", func(ctx context.Context, _ status.Step) (*site, error) {
		result, err := dryRun(ctx, b, c.opt)
		if err != nil || !result.hasLeftovers {
			return result.site, err
		}

		if err := clusterstate.ClearName(ctx, b.Env, b.Cfg.Name); err != nil {
			return nil, err
		}
		return result.site, checkFree(ctx, b, result.site)
	})
}
