package e2erun

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	nodeimage "github.com/kluster-project/kluster/node-image"
)

// The steps in this file apply the entries of suites.yaml that depend on the run's images.

// plannedMatches returns the names of the planned specs that match a pattern of suites.yaml.
func (r *run) plannedMatches(pattern string) []string {
	return xslices.Filter(runner.Plan{Specs: plannedSpecs(r.binaries)}.Names(), regexp.MustCompile(pattern).MatchString)
}

// leaveOut excludes specs from the suite, for this run.
func (r *run) leaveOut(specs plan.LeftOut) {
	r.suite.LeftOut = append(r.suite.LeftOut, specs)
	r.filter.Skip = append(r.filter.Skip, specs.Match)
	r.dropExcluded(&r.binaries[0])
}

// holdBack keeps specs from starting. Unlike excluded ones, they leave the run incomplete.
func (r *run) holdBack(specs []string, reason string) {
	r.runner.Reporter.Note("warning: %s will not run: %s", status.Count(len(specs), "spec"), reason)
	for _, spec := range specs {
		r.cannotRun[spec] = reason
	}
}

// holdBackForStandIns applies plan.Table.NeedUpstream.
func (r *run) holdBackForStandIns(context.Context, status.Step) error {
	for _, need := range plan.Load().NeedUpstream {
		isStandIn := func(p report.Part) bool { return strings.HasPrefix(p.Name, need.Image) && p.StandIn != "" }
		if specs := r.plannedMatches(need.Match); len(specs) > 0 && slices.ContainsFunc(r.parts, isStandIn) {
			r.holdBack(specs, need.Reason)
		}
	}
	return nil
}

// leaveOutForImages applies plan.Suite.NeedImage.
func (r *run) leaveOutForImages(ctx context.Context, _ status.Step) error {
	if r.record != nil {
		return nil
	}
	for _, need := range r.suite.NeedImage {
		if len(r.plannedMatches(need.Match)) == 0 {
			continue
		}
		reason, err := r.tryPull(ctx, need.Image)
		if err != nil {
			return err
		}
		if reason != "" {
			r.leaveOut(plan.LeftOut{Match: need.Match, Reason: reason})
		}
	}
	return nil
}

// holdBackForPulls applies plan.Table.NeedPull. Unless the user has turned downloads off, a registry may
// come back, so the specs wait for it as they do upstream.
func (r *run) holdBackForPulls(ctx context.Context, _ status.Step) error {
	for _, need := range plan.Load().NeedPull {
		specs := r.plannedMatches(need.Match)
		ref, found := xslices.Find(r.images, func(ref string) bool { return nodeimage.ShortName(ref) == need.Image })
		if len(specs) == 0 || !found {
			continue
		}
		reason, err := r.tryPull(ctx, ref)
		if err != nil {
			return err
		}
		if reason == "" {
			continue
		}

		opts, err := r.runner.Clusters.BuildOptions(ctx, status.Discard)
		if err != nil {
			return err
		}
		if opts.Offline || opts.Downloads.Disabled() != "" {
			r.holdBack(specs, reason)
			continue
		}
		r.runner.Reporter.Note("warning: %s will wait, because %s; on a host without internet access, set %s=off",
			status.Count(len(specs), "spec"), reason, download.UpstreamVariable)
	}
	return nil
}

// tryPull returns the reason why the specs' pods cannot get an image, or "" if they can or kluster cannot tell.
func (r *run) tryPull(ctx context.Context, ref string) (string, error) {
	podsPullDifferently := hasFlag(r.opt.Args, "e2e-docker-config-file") || redirection(r.opt.Args) != ""
	if r.clusters[0].exec == nil || podsPullDifferently {
		return "", nil
	}
	step := r.runner.Reporter.Step("Checking image "+ref, 0)
	message, err := r.runner.Clusters.TryPull(ctx, r.clusters[0].name, ref)
	step.End(err)
	if err != nil {
		return "", err
	}
	if message == "" {
		return "", nil
	}
	causes := strings.Split(message, ": ") // the last one says why
	return fmt.Sprintf("the nodes cannot pull %s (%s)", ref, strings.Trim(causes[len(causes)-1], "\" \n")), nil
}
