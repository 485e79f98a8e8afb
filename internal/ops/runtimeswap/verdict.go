package runtimeswap

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/clusterimages"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/ops/workload/containerenv"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// inspect records the images, container settings and pulls before the first swap.
func (r *run) inspect(ctx context.Context, c *change.Change) error {
	if err := r.observe(ctx, c); err != nil {
		return err
	}

	r.findRecoveredRisks()
	for _, line := range runtimeNotes(xslices.Map(r.swaps, (*swap).result)) {
		c.Reporter.Note("%s", line)
	}
	r.noteSkew(c.Reporter)
	return r.pullBefore(ctx)
}

func (r *run) observe(ctx context.Context, c *change.Change) error {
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
	group.Go(func() error {
		r.metrics = readMetrics(ctx, c.Cluster, r.swaps)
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

// findRecoveredRisks gives the nodes that an interrupted run has swapped the risks that it had found.
func (r *run) findRecoveredRisks() {
	for _, s := range r.swaps {
		earlier, isRecovered := xslices.Find(r.recovered, s.isDoneBy)
		if !isRecovered {
			continue
		}
		if from, err := cri.Choose(earlier.From.Runtime, earlier.From.OCIRuntime, s.from.Versions.With(earlier.From.Versions)); err == nil {
			s.risks = r.survey.risksOn(s, from)
		}
	}
}

// noteSkew reports a new runtime whose version does not match the kubelets'.
func (r *run) noteSkew(to status.Reporter) {
	notes := xslices.Map(xslices.Filter(r.swaps, (*swap).isDue), func(s *swap) string {
		return cri.SkewNote(s.to.Name, s.to.Versions, cluster.KubeletOf(s.installed))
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
	quote := func(line string) string { return logs.Secrets(ctx, r.env, r.opt.Cluster).Quote(line) }
	err := errors.Join(findOldCRIClients(ctx, done, verdict, quote), r.pullAfter(ctx, done, verdict))
	if err != nil {
		verdict.Ready = false
		verdict.Error = err.Error()
	}
	r.explain(ctx, verdict)
	r.addDifferences(ctx, done, verdict)
	r.addRisks(done, verdict)

	for _, line := range slices.Concat(settingWarnings(xslices.Map(done, (*swap).result)), registryWarnings(done)) {
		r.env.Reporter.Note("%s", line)
	}
	checkSettings(ctx, r.env, done)

	if len(verdict.Broken) > 0 {
		swapped := xslices.Map(xslices.Filter(done, (*swap).isDue), func(s *swap) *change.NodeChange { return s.entry })
		verdict.Undo = r.undoCommands(slices.Concat(r.recovered, swapped))
	}
}

func isBroken(v *workload.Verdict, ref workload.Ref) bool {
	return slices.ContainsFunc(v.Broken, func(b workload.Broken) bool { return b.Ref == ref })
}

// addRisks puts what a dry run knows under each workload. Nothing has confirmed the risks of one that works.
func (r *run) addRisks(done []*swap, verdict *workload.Verdict) {
	for i, b := range verdict.Broken {
		verdict.Broken[i].Changes = append(risksOf(b.Ref, r.swaps), b.Changes...)
	}
	verdict.Warnings = slices.DeleteFunc(verdict.Warnings, func(w workload.Warning) bool { return isBroken(verdict, w.Ref) })
	for _, risk := range xslices.Distinct(xslices.FlatMap(done, func(s *swap) []Risk { return s.risks })) {
		if risk.kind == unconfirmed && !isBroken(verdict, risk.Ref) {
			verdict.Warnings = append(verdict.Warnings, workload.Warning{Ref: risk.Ref, Text: "it " + risk.Reason})
		}
	}

	for _, s := range r.survey.subjects {
		for _, name := range imagesOf(s.pod) {
			if reason := r.survey.images[name].Error; reason != "" {
				markNotChecked(verdict, workload.Warning{Ref: s.ref, Text: "the volumes and the user of " + name, Line: reason})
			}
		}
	}
}

// explain adds what the swap has changed for the containers that are broken, or log a new error.
func (r *run) explain(ctx context.Context, verdict *workload.Verdict) {
	if len(verdict.Broken)+len(verdict.Warnings) == 0 {
		return
	}
	swapped := xslices.Filter(r.swaps[:len(r.took)], (*swap).isDue)
	wasBroken := func(ref workload.Ref) bool {
		return slices.ContainsFunc(verdict.All, func(r workload.Result) bool { return r.Ref == ref && r.WasBroken })
	}

	step := r.env.Reporter.Step("Comparing the settings of containers", 0)
	ofBroken := xslices.ParallelMap(verdict.Broken, func(b workload.Broken) containerenv.Differences {
		if wasBroken(b.Ref) { // this swap's changes would mislead
			return containerenv.Differences{}
		}
		return r.before.differences(ctx, b.Ref, b.Pod, b.Line, swapped)
	})
	ofWarnings := xslices.ParallelMap(verdict.Warnings, func(w workload.Warning) containerenv.Differences {
		return r.before.differences(ctx, w.Ref, w.Pod, w.Line, swapped)
	})
	step.End(context.Cause(ctx))

	for i, found := range ofBroken {
		b := &verdict.Broken[i]
		if wasBroken(b.Ref) {
			b.Changes = append(b.Changes, "an earlier swap or upgrade broke it")
		}
		b.PossibleCauses = found.Possible
		b.Changes = append(b.Changes, found.Possible...)
	}
	for i, found := range ofWarnings {
		verdict.Warnings[i].PossibleCauses = found.Possible
	}
	verdict.Differences = otherDifferences(slices.Concat(ofBroken, ofWarnings))
}

// addDifferences adds what has changed around the workloads that still work.
func (r *run) addDifferences(ctx context.Context, done []*swap, verdict *workload.Verdict) {
	swapped := xslices.Filter(done, (*swap).isDue)
	if len(swapped) == 0 {
		return
	}
	c := swapped[0].cluster

	var metrics podMetrics
	var reading sync.WaitGroup
	reading.Go(func() { metrics = readMetrics(ctx, c.Cluster, swapped) })
	mounts := r.before.mountChanges(ctx, c, verdict, swapped)
	reading.Wait()
	verdict.Differences = slices.Concat(verdict.Differences, mounts, r.metrics.changesTo(metrics))
}

// otherDifferences returns those that are not a possible cause for any workload.
func otherDifferences(all []containerenv.Differences) []string {
	possible := xslices.FlatMap(all, func(d containerenv.Differences) []string { return d.Possible })
	others := xslices.FlatMap(all, func(d containerenv.Differences) []string { return d.Others })
	return xslices.Filter(xslices.Distinct(others), func(line string) bool { return !slices.Contains(possible, line) })
}

// undoCommands returns one command for each combination of runtimes that the nodes had.
func (r *run) undoCommands(changes []*change.NodeChange) []string {
	nodes := map[string][]string{}
	for i, n := range changes {
		if slices.ContainsFunc(changes[:i], func(other *change.NodeChange) bool { return other.Name == n.Name }) {
			continue
		}
		from := n.From.Choice()
		line := "kluster runtime swap --cluster " + r.opt.Cluster + " --to " + from.RuntimeText()
		if from.OCIText() != n.To.Choice().OCIText() {
			line += " --oci-runtime " + from.OCIText()
		}
		nodes[line] = append(nodes[line], n.Name)
	}

	var commands []string
	for _, line := range slices.Sorted(maps.Keys(nodes)) {
		if len(nodes[line]) == len(r.swaps[0].cluster.Nodes()) {
			commands = append(commands, line+" --all")
		} else {
			commands = append(commands, line+" --node "+strings.Join(nodes[line], ","))
		}
	}
	return commands
}
