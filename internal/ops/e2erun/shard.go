package e2erun

import (
	"context"
	"slices"
	"time"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/e2e/timings"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
)

// shardLongSpecs is the number of long specs that a shard is assumed to run at once. It must not
// depend on the machine, so it is that of a small one.
const shardLongSpecs = 12

// selectShard narrows the plan to the shard that Options.Shard names.
func (r *run) selectShard(context.Context, status.Step) error {
	if r.opt.Shard == nil || r.record != nil {
		return nil
	}
	builtin, err := timings.Builtin(r.version)
	if err != nil {
		return err
	}
	whole := runner.Plan{Specs: plannedSpecs(r.binaries)}
	shards := shardNames(whole, r.opt.Shard.Count, secondsOf(whole, builtin))
	shard := *r.opt.Shard
	shard.Plan = planDigest(r.version, shards)
	r.opt.Shard = &shard
	own := shards[r.opt.Shard.Index-1]
	for i := range r.binaries {
		p := &r.binaries[i].plan
		p.Specs = xslices.Filter(p.Specs, func(s runner.Spec) bool { return slices.Contains(own, s.Name) })
	}
	if r.opt.Shard.Index > 1 {
		r.leftOut = nil // the merged report must list them once
	}
	return nil
}

// shardNames returns the sorted names of each shard's specs. Long and Serial specs mostly wait, while
// the others need the CPUs, so each kind is balanced by itself. The long ones all wait in one shard.
func shardNames(whole runner.Plan, count int, seconds map[string]float64) [][]string {
	long := longSpecs(whole, seconds, shardLongSpecs)
	var waiting, busy runner.Plan
	for _, spec := range whole.Specs {
		if spec.Serial && spec.Group == "" || slices.Contains(long, spec.Name) {
			waiting.Specs = append(waiting.Specs, spec)
		} else {
			busy.Specs = append(busy.Specs, spec)
		}
	}
	equal := slices.Repeat([]int{1}, count)
	waitingShards, busyShards := waiting.Split(equal, long, seconds), busy.Split(equal, nil, seconds)
	names := make([][]string, count)
	for i := range names {
		names[i] = slices.Concat(waitingShards[i].Names(), busyShards[i].Names())
		slices.Sort(names[i])
	}
	return names
}

func planDigest(kubernetes string, shards [][]string) string {
	return digest(encode.JSON(struct {
		Kubernetes string
		Shards     [][]string
	}{kubernetes, shards}))
}

// finishIfEmpty ends a run that has no specs left, such as a shard that got none. It still needs a report.
func (r *run) finishIfEmpty(context.Context, status.Step) error {
	if len(plannedSpecs(r.binaries)) > 0 {
		return nil
	}
	r.runner.Reporter.Note("no specs to run")
	now := time.Now()
	r.report = &report.Report{Suite: r.suite.Name, Filter: r.filter, Started: now, Ended: now, Specs: r.leftOut}
	r.ended = true
	return nil
}
