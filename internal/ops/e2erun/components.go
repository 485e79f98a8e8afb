package e2erun

import (
	"context"
	"fmt"
	"strings"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/component"
)

// openComponents builds or opens the binaries given with --component, before creating any cluster.
func (r *run) openComponents(ctx context.Context, _ status.Step) (err error) {
	if len(r.opt.Components) == 0 {
		return nil
	}
	if r.components, err = r.runner.Clusters.OpenComponents(ctx, r.opt.Components, r.version); err != nil {
		return err
	}
	r.cleanups.add(r.components.Close)
	return r.checkSameRun(ctx, status.Discard)
}

// describeComponents returns the names and digests of the binaries given with --component.
func describeComponents(components component.Binaries) string {
	return strings.Join(xslices.Map(components, func(b *component.Binary) string { return b.Name + "@" + short(b.Digest) }), ", ")
}

// recordReplaced notes in the report which cluster components run the user's own builds.
func (r *run) recordReplaced(ctx context.Context, _ status.Step) error {
	for _, t := range r.clusters {
		if t.exec == nil {
			continue
		}
		all, err := r.runner.Clusters.Replaced(ctx, t.name)
		if err != nil {
			return err
		}
		r.recordParts(xslices.Map(all, func(c component.Replaced) report.Part {
			return report.Part{Name: c.Name, Digest: c.Digest, StandIn: fmt.Sprintf("a local build from %s", c.Source)}
		})...)
	}
	return checkNoStandIns(r.opt, r.parts)
}
