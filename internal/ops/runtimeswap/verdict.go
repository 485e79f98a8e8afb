package runtimeswap

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/clusterimages"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/ops/workload/containerenv"
)

// inspect records the images, container settings and pulls before the first swap, and warns of the risks.
func (r *run) inspect(ctx context.Context, c *change.Cluster) error {
	if err := r.observe(ctx, c); err != nil {
		return err
	}

	for _, line := range Warnings(xslices.Map(r.swaps, (*swap).result)) {
		c.Reporter.Note("%s", line)
	}
	r.noteSkew(c.Reporter)
	return r.pullBefore(ctx)
}

func (r *run) observe(ctx context.Context, c *change.Cluster) error {
	ctx, cancel := c.Limit(ctx)
	defer cancel()

	var group errgroup.Group
	group.Go(func() error {
		if !slices.ContainsFunc(r.swaps, (*swap).isDue) {
			return nil
		}
		images, err := clusterimages.Survey(ctx, c.Env, c.Client, c.Nodes())
		for _, s := range r.swaps {
			s.images = images
		}
		return err
	})
	group.Go(func() error {
		r.before = measureAll(ctx, c.Workloads.Before(), r.swaps)
		return nil
	})
	group.Go(func() (err error) {
		r.survey, err = takeSurvey(ctx, c, c.Workloads.Before(), r.swaps)
		return err
	})
	if err := group.Wait(); err != nil {
		return err
	}
	return context.Cause(ctx)
}

// noteSkew reports a new runtime whose version does not match the kubelets'.
func (r *run) noteSkew(to status.Reporter) {
	notes := xslices.Map(xslices.Filter(r.swaps, (*swap).isDue), func(s *swap) string {
		return nodeimages.SkewNote(s.to.Name, s.to.Versions, cluster.KubeletOf(s.holds))
	})
	for _, note := range xslices.Distinct(notes) {
		if note != "" {
			to.Note("%s", note)
		}
	}
}

// amend completes the verdict with what only a swap knows.
func (r *run) amend(ctx context.Context, verdict *workload.Verdict) {
	if verdict.Error != "" {
		return
	}
	done := r.swaps[:len(r.took)]
	checkSettings(ctx, r.env, done)

	if err := errors.Join(findOldCRIClients(ctx, done, verdict), r.pullAfter(ctx, done, verdict)); err != nil {
		verdict.Ready = false
		verdict.Error = err.Error()
	}
	if len(verdict.Broken) > 0 {
		r.explain(ctx, verdict)
	}
}

// explain adds what the swap has changed for the broken workloads, and how to go back.
func (r *run) explain(ctx context.Context, verdict *workload.Verdict) {
	swapped := xslices.Filter(r.swaps[:len(r.took)], (*swap).isDue)
	step := r.env.Reporter.Step("Comparing the settings of containers", 0)
	found := xslices.ParallelMap(verdict.Broken, func(b workload.Broken) containerenv.Differences {
		if result, _ := xslices.Find(verdict.All, func(r workload.Result) bool { return r.Ref == b.Ref }); result.WasBroken {
			// This swap's changes would mislead.
			return containerenv.Differences{Fitting: []string{"an earlier swap or upgrade broke it"}}
		}
		return r.before.differences(ctx, b, swapped)
	})
	step.End(context.Cause(ctx))

	for i, differences := range found {
		b := &verdict.Broken[i]
		b.Changes = slices.Concat(b.Changes, risksOf(b.Ref, r.swaps), differences.Fitting)
		verdict.Differences = xslices.Distinct(append(verdict.Differences, differences.Others...))
	}
	printed := xslices.FlatMap(verdict.Broken, func(b workload.Broken) []string { return b.Changes })
	verdict.Differences = xslices.Filter(verdict.Differences, func(line string) bool { return !slices.Contains(printed, line) })

	changes := slices.Concat(r.recovered, xslices.Map(swapped, func(s *swap) *change.NodeChange { return s.entry }))
	verdict.Undo = r.undoCommands(changes)
}

// undoCommands returns one command for each combination of runtimes that the nodes had.
func (r *run) undoCommands(changes []*change.NodeChange) []string {
	nodes := map[string][]string{}
	for i, n := range changes {
		if slices.ContainsFunc(changes[:i], func(other *change.NodeChange) bool { return other.Name == n.Name }) {
			continue
		}
		line := "kluster runtime swap --cluster " + r.opt.Cluster + " --to " + runtimeText(n.From)
		if ociText(n.From) != ociText(n.To) {
			line += " --oci-runtime " + ociText(n.From)
		}
		nodes[line] = append(nodes[line], n.Name)
	}

	var commands []string
	for _, line := range slices.Sorted(maps.Keys(nodes)) {
		if len(nodes[line]) == len(r.swaps[0].node.Cluster) {
			commands = append(commands, line+" --all")
		} else {
			commands = append(commands, line+" --node "+strings.Join(nodes[line], ","))
		}
	}
	return commands
}
