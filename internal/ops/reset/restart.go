package reset

import (
	"context"
	"slices"

	"golang.org/x/sync/errgroup"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// This file starts the checkpoint's pods again.

// startPodsAndComponents starts what a plan has stopped.
func (r *reset) startPodsAndComponents(ctx context.Context, p plan) error {
	early := []string{networkAgent}
	if r.goal.saved.toleratesParkedPods() {
		early = append(early, controllerManager, scheduler)
	}
	group, each := errgroup.WithContext(ctx)
	group.Go(func() error { return r.startComponents(each, early...) })
	group.Go(func() error { return r.restartPods(each, p) })
	if err := group.Wait(); err != nil {
		return err
	}
	return r.startComponents(ctx, controllerManager, scheduler)
}

// restartPods kills the suspended pods, and starts the parked ones once the kubelet has forgotten them.
func (r *reset) restartPods(ctx context.Context, p plan) error {
	waves := r.goal.saved.waves(p)
	for i, wave := range waves {
		err := r.target.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
			var request agentapi.Request
			if suspended := r.stopped.pods[n.Name]; i == 0 && len(suspended) > 0 {
				request = append(request, agentapi.StepKill.With(suspended))
			}
			hasNewKubelet := p.path == hardPath && n.IsControlPlane()
			forget := agentapi.Forget{
				Pods:           uidsOn(n.Name, wave),
				RestartKubelet: i == 0 && !hasNewKubelet && r.goal.restartsKubelet(n.Name, r.target.kubernetes, p),
				HasPlugins:     r.goal.saved.needsPlugins(n.Name, p),
			}
			if len(forget.Pods) > 0 || forget.RestartKubelet {
				request = append(request, agentapi.StepForget.With(forget))
			}
			if seeds := r.seeding.begin(r.goal, n.Name, r.seen, wave); len(seeds) > 0 {
				request = append(request, agentapi.StepHold.With(seeds))
			}
			return request
		})
		if err == nil && i == len(waves)-1 {
			err = r.restoreVolumes(ctx, p)
		}
		if err != nil {
			return err
		}
		if err := r.target.write(ctx, xslices.Map(wave, r.goal.saved.unpark)); err != nil {
			return err
		}
		if err := r.fillSeeds(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (r *reset) restoreVolumes(ctx context.Context, p plan) error {
	return xslices.Parallel(ctx, r.target.nodes, func(ctx context.Context, n apiservers.Member) error {
		dirs := p.restores[n.Name]
		if len(dirs) == 0 {
			return nil
		}
		for _, dir := range dirs {
			if err := r.from.restoreVolume(ctx, localvolume.Volume{Node: n.Node, Dir: dir}); err != nil {
				return err
			}
		}
		record := agentapi.Record{ID: r.goal.id, Pristine: dirs}
		if err := r.target.onNode(ctx, n, agentapi.StepRecord.With(record)); err != nil {
			return err
		}
		return r.target.onNode(ctx, r.target.nodes[0], agentapi.StepDropTodo.With(xslices.Map(dirs, volumeOf)))
	})
}

// revive starts pods again that have failed during the reset, without their back-off. It leaves all
// other pods and objects alone.
func (r *reset) revive(ctx context.Context, keys sets.Set[string]) error {
	r.plan.raise(restartPath, "pods start again")
	r.plan.restarts, r.plan.revived = keys.Union(r.plan.restarts), keys.Union(r.plan.revived)

	saved := r.goal.saved
	p := plan{path: restartPath, restarts: keys}
	r.stopped = stopped{components: p.components(), pods: map[string][]types.UID{}}
	for _, pod := range saved.restarted(p) {
		node := pod.Spec.NodeName
		r.stopped.pods[node] = append(r.stopped.pods[node], pod.UID)
		p.backsOff = append(p.backsOff, node)
	}
	err := r.target.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
		suspend := agentapi.Suspend{Pods: r.stopped.pods[n.Name]}
		if n.IsControlPlane() {
			suspend.Components = sets.List(r.stopped.components)
		}
		return agentapi.Request{agentapi.StepSuspend.With(suspend)}
	})
	if err != nil {
		return err
	}
	edits := slices.Concat(saved.parkings(r.seen.live, p), saved.releases(r.seen.live, p), saved.controllerRestart())
	if err := r.target.write(ctx, edits); err != nil {
		return err
	}
	return r.startPodsAndComponents(ctx, p)
}
