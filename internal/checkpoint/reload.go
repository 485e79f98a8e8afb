package checkpoint

import (
	"context"
	"fmt"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/load"
	"github.com/kluster-project/kluster/internal/load/imagestream"
	"github.com/kluster-project/kluster/provider"
)

// This file has the steps that follow a reset with ResetOptions.Load. restart.go makes their
// decisions.

const (
	// electionTime limits the wait for a restarted leader. Its new image may not hold elections.
	electionTime = 10 * time.Second
	// restartPoll leaves the CPU to the starting pods, because each poll reads all of etcd.
	restartPoll = 200 * time.Millisecond
)

func openImages(ctx context.Context, env *cluster.Env, all []load.Options) ([]imagestream.Source, error) {
	var sources []imagestream.Source
	for _, opt := range all {
		source, err := load.Open(ctx, env, opt)
		if err != nil {
			return nil, err
		}
		sources = append(sources, source)
	}
	return sources, nil
}

// checkReplaceable refuses to replace a checkpoint's volume data with the current data.
func (r *reset) checkReplaceable() error {
	if !r.loads() || r.opt.Volumes || !r.from.hasVolumes() {
		return nil
	}
	return failure.New(fmt.Sprintf("%s has volumes, and saving it again would replace their saved data", r.from.title),
		failure.Exit(failure.CodeUsage), failure.Hint("add --volumes to restore that data first"))
}

func (r *reset) loads() bool { return len(r.images) > 0 }

func (r *reset) hasRestarted() bool { return len(r.result.Restarted) > 0 }

func (r *reset) loadImages(ctx context.Context, step status.Step) error {
	for _, source := range r.images {
		if err := load.SendToMembers(ctx, r.target.Env, r.target.nodes, source, step); err != nil {
			return err
		}
		load.WarnOfLatest(step, source)
	}
	return nil
}

// restartPods replaces the pods that use the loaded images, and waits until their successors have
// finished their work.
func (r *reset) restartPods(ctx context.Context, step status.Step) error {
	live, err := r.target.read(ctx)
	if err != nil {
		return err
	}
	var names []string
	for _, source := range r.images {
		names = append(names, xslices.FlatMap(source.Images(), func(img *imagestream.Image) []string { return img.Names })...)
	}
	plan := r.goal.planRestart(live, names)
	r.result.Restarted, r.result.Finished = namesOf(plan.running), namesOf(plan.finished)
	if len(plan.running) == 0 {
		return status.Skip("no running pod uses the images")
	}
	// Kill the pods first, or an old leader could take its released Lease again.
	err = xslices.Parallel(ctx, r.target.nodes, func(ctx context.Context, n apiservers.Member) error {
		return r.target.onNode(ctx, n, provider.Command{Args: append([]string{"kill_now"}, uidsOn(n.Name, plan.running)...)})
	})
	if err != nil {
		return err
	}
	if err := r.target.write(ctx, plan.edits); err != nil {
		return err
	}
	return r.awaitWork(ctx, plan, step)
}

// awaitWork waits until the new pods have done their work.
func (r *reset) awaitWork(ctx context.Context, plan restartPlan, step status.Step) error {
	live, err := r.awaitReady(ctx, plan, step)
	if err != nil {
		return err
	}
	if r.opt.AwaitLoad != nil {
		if err := r.opt.AwaitLoad(ctx, step); err != nil {
			return err
		}
	}
	live, err = r.target.awaitOperators(ctx, live, r.from.Name)
	if err != nil || plan.unready(live) == "" {
		return err
	}
	// The new operator has found a custom resource not to be ready after all.
	return r.awaitWork(ctx, plan, step)
}

// awaitReady returns a state in which the new pods and the custom resources are ready, and the leaders
// are elected.
func (r *reset) awaitReady(ctx context.Context, plan restartPlan, step status.Step) (state, error) {
	why, lastUnready := "the new pods", time.Now()
	for wait.For(ctx, restartPoll) {
		live, err := r.target.read(ctx)
		if err != nil {
			return nil, err
		}
		if err := plan.crashLoop(live); err != nil {
			return nil, failure.With(err, failure.Hint("see why: kluster export logs --cluster %s", r.target.name))
		}
		why = plan.unready(live)
		switch {
		case why != "":
			lastUnready = time.Now()
		case time.Since(lastUnready) < electionTime:
			why = plan.unelected(live)
		}
		if why == "" {
			return live, nil
		}
		step.Detail(why)
	}
	return nil, fmt.Errorf("waiting for %s: %w", why, context.Cause(ctx))
}

// saveAgain replaces the checkpoint with the state that the new pods have reached.
func (r *reset) saveAgain(ctx context.Context) error {
	replaced := r.from.Name == Created && !r.opt.pooled
	if _, err := r.target.saveWithMounts(ctx, Info{Name: r.from.Name, Replaced: replaced, Mounts: r.from.Mounts}); err != nil {
		return err
	}
	if !r.from.hasVolumes() {
		return nil
	}
	return r.target.collectGarbage(ctx)
}
