package reset

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// This file has the steps that stop the writers, restore the objects and start the writers again.

const (
	// apiTimeout is how long the control plane gets to recover, for example from a fault.
	apiTimeout = 15 * time.Second
	// reactionTime is how long running controllers get to finish what they were writing.
	reactionTime = 200 * time.Millisecond
	// maxStops limits how often a reset looks for more writers. Only a client outside the cluster can
	// keep starting them.
	maxStops = 5
)

// The components that a reset can suspend on the control plane nodes.
const (
	controllerManager = agentapi.ControllerManager
	scheduler         = agentapi.Scheduler
	networkAgent      = agentapi.NetworkAgent
)

// stopped records what a reset has stopped.
type stopped struct {
	components sets.Set[string]
	// pods holds UIDs by node name.
	pods map[string][]types.UID
}

// stopWriters returns when r.seen shows a cluster in which nothing that the plan restarts or removes
// still runs. A writer can start another one just before it stops, so this looks again.
func (r *reset) stopWriters(ctx context.Context, step status.Step) error {
	if err := r.awaitControlPlane(ctx, step); err != nil {
		return err
	}
	r.noteChanges()
	for round := range maxStops {
		r.extendPlan()
		stoppedAny, err := r.stopProcesses(ctx)
		if err != nil {
			return err
		}
		if !stoppedAny && (round > 0 || len(r.goal.saved.reported(r.seen.live)) == 0) {
			return nil
		}
		if r.seen.live == nil {
			return nil
		}
		r.edit(ctx, r.goal.saved.removals(r.seen.live, r.plan))
		if r.plan.path == livePath {
			wait.For(ctx, reactionTime)
		}
		if err := r.look(ctx); err != nil {
			return err
		}
	}
	r.extendPlan()
	_, err := r.stopProcesses(ctx)
	return err
}

// awaitControlPlane chooses a hard reset if the control plane does not work, and does not recover.
func (r *reset) awaitControlPlane(ctx context.Context, step status.Step) error {
	for began := time.Now(); r.seen.broken != "" && r.plan.path != hardPath; {
		if time.Since(began) > apiTimeout {
			r.plan.raise(hardPath, r.seen.broken)
			break
		}
		step.Detail(r.seen.broken)
		wait.For(ctx, apicall.PollEvery)
		if err := r.look(ctx); err != nil {
			return err
		}
	}
	return nil
}

// extendPlan makes the plan cover r.seen.
func (r *reset) extendPlan() {
	r.plan = r.goal.extend(r.plan, r.seen)
	if len(r.work) > 0 && slices.ContainsFunc(r.goal.saved.restarted(r.plan), r.goal.saved.isWorker) {
		// Adding their next work to the last one would let the cluster drift away from the checkpoint.
		r.dropWork()
		r.plan = r.goal.extend(r.plan, r.seen)
	}
	r.result.Restarted = xslices.Map(xslices.Filter(r.goal.saved.restarted(r.plan), r.plan.reloads), nameOf)
	slog.Debug("reset plan", "path", r.plan.path, "reason", r.plan.reason, "restarts", r.plan.restarts.UnsortedList())
}

// dropWork makes the reset undo what restarted pods wrote during earlier resets.
func (r *reset) dropWork() {
	r.goal, r.work, r.plan.rewinds = r.from.goal(nil), nil, true
}

// stopProcesses suspends the controllers and pods of the plan, and reports whether any still ran.
func (r *reset) stopProcesses(ctx context.Context) (bool, error) {
	if r.opt.pooled {
		if err := checkRestored(r.goal.emptyDirActions(r.seen, r.plan, nil)); err != nil {
			return false, err
		}
	}
	components := r.plan.components().Difference(r.stopped.components)
	r.stopped.components = r.stopped.components.Union(components)
	stopsAny := false
	err := r.target.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
		suspend := agentapi.Suspend{}
		for _, pod := range r.goal.toKill(n.Name, r.seen, r.plan) {
			// The kubelet may have been starting a container of a pod that is already suspended.
			if !slices.Contains(r.stopped.pods[n.Name], pod) || slices.Contains(r.seen.nodes[n.Name].Active, pod) {
				suspend.Pods = append(suspend.Pods, pod)
			}
		}
		r.stopped.pods[n.Name] = xslices.Distinct(append(r.stopped.pods[n.Name], suspend.Pods...))
		if n.IsControlPlane() {
			suspend.Components = sets.List(components)
		}
		if len(suspend.Pods) == 0 && len(suspend.Components) == 0 {
			return nil
		}
		stopsAny = true
		return agentapi.Request{agentapi.StepSuspend.With(suspend)}
	})
	return stopsAny, err
}

// edit writes to the live etcd. If that fails, for example because etcd is full, it chooses a hard reset.
func (r *reset) edit(ctx context.Context, edits []edit) {
	if err := r.target.write(ctx, edits); err != nil && ctx.Err() == nil {
		r.plan.raise(hardPath, "etcd rejected the changes: "+err.Error())
	}
}

// restoreObjects undoes all differences with one write.
func (r *reset) restoreObjects(ctx context.Context) error {
	if err := r.recordRestores(ctx); err != nil {
		return err
	}
	r.edit(ctx, r.goal.saved.edits(r.seen.live, r.plan))
	if r.plan.path == livePath && len(r.goal.saved.reported(r.seen.live)) > 0 {
		wait.For(ctx, reactionTime)
	}
	return context.Cause(ctx)
}

// recordRestores lets the next reset complete this one, because restoring the objects removes the
// evidence that a volume was being deleted.
func (r *reset) recordRestores(ctx context.Context) error {
	var names []string
	for _, dirs := range r.plan.restores {
		names = append(names, xslices.Map(dirs, volumeOf)...)
	}
	if len(names) == 0 {
		return nil
	}
	return r.target.onNode(ctx, r.target.nodes[0], agentapi.StepAddTodo.With(names))
}

// startWriters starts the checkpoint's pods and the controllers again, and removes the new volumes.
func (r *reset) startWriters(ctx context.Context) error {
	if err := r.startPodsAndComponents(ctx, r.plan); err != nil {
		return err
	}
	// The kubelet releases the test's pods while the rest starts.
	restarted := uidsOf(r.goal.saved.restarted(r.plan))
	err := r.target.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
		gone := slices.DeleteFunc(slices.Clone(r.stopped.pods[n.Name]), restarted.Has)
		dirs := r.goal.newVolumes(n.Name, r.seen)
		if len(gone)+len(dirs) == 0 {
			return nil
		}
		return agentapi.Request{agentapi.StepRelease.With(agentapi.Release{Pods: gone, Dirs: dirs})}
	})
	r.result.Volumes = append(r.result.Volumes, r.goal.volumeActions(r.seen, r.plan)...)
	return err
}

// startComponents starts those of the named components that are stopped. It ignores cancellation, so
// that an interrupted reset leaves a working control plane.
func (r *reset) startComponents(ctx context.Context, names ...string) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), cluster.RollbackTimeout)
	defer cancel()
	names = xslices.Filter(names, r.stopped.components.Has)
	r.stopped.components.Delete(names...)
	restart := agentapi.Restart{AreSuspended: true}
	for _, name := range names {
		if name == agentapi.NetworkAgent {
			restart.Units = append(restart.Units, name)
		} else {
			restart.Containers = append(restart.Containers, name)
		}
	}

	return r.target.onNodes(ctx, func(n apiservers.Member) agentapi.Request {
		if len(names) == 0 || !n.IsControlPlane() {
			return nil
		}
		return agentapi.Request{agentapi.StepRestart.With(restart)}
	})
}
