package checkpoint

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/condition"
	"github.com/kluster-project/kluster/internal/snapshot/relocate"
)

const (
	// maxPasses limits how often a reset undoes changes that controllers keep making.
	maxPasses = 10
	// reactionTime is how long to let controllers react to etcd edits before comparing again.
	reactionTime = 200 * time.Millisecond
	// apiTimeout is how long the control plane gets to recover, for example from a fault.
	apiTimeout = 15 * time.Second
)

// observation is the state of a cluster at one moment.
type observation struct {
	live  state // nil if etcd is unreadable
	nodes map[string]nodeState
	todo  []string // see recordTodo
	// broken says why the control plane does not work, or is empty if it does.
	broken string
}

func (t *target) look(ctx context.Context) (*observation, error) {
	seen := &observation{}
	var group errgroup.Group
	group.Go(func() (err error) { seen.nodes, err = t.inspectNodes(ctx); return err })
	live, unreadable := t.read(ctx)
	if err := group.Wait(); err != nil {
		return nil, err
	}
	seen.todo = seen.nodes[t.nodes[0].Name].todo
	for name, n := range seen.nodes {
		if n.down != "" {
			seen.broken = n.down + " on " + name + " is not ready"
		}
	}
	if seen.live = live; unreadable != nil {
		seen.broken = "etcd does not respond"
	}
	return seen, context.Cause(ctx)
}

// observe returns the cluster's current state. The first time that etcd is readable, it also stores
// the differences from the checkpoint in r.result.Changes.
func (r *reset) observe(ctx context.Context) (seen *observation, err error) {
	if seen, r.early = r.early, nil; seen == nil {
		if seen, err = r.look(ctx); err != nil {
			return nil, err
		}
	}
	if seen.live != nil && r.result.Changes == nil {
		r.result.Changes = changesOf(r.compare(seen.live))
	}
	return seen, nil
}

// converge is the reset loop. It undoes differences from the checkpoint until none remain and the
// cluster is ready. If it gives up, it returns the reason.
func (r *reset) converge(ctx context.Context, step status.Step) (whyNot string, err error) {
	lastWorked, waitingFor := time.Now(), "etcd"
	for passes := 0; ; {
		seen, err := r.observe(ctx)
		if err != nil {
			return "", fmt.Errorf("waiting for %s: %w", waitingFor, err)
		}
		if seen.broken == "" {
			lastWorked = time.Now()
		}
		differences := xslices.Filter(r.compare(seen.live), func(d difference) bool { return r.fresh || !d.minor })
		if why := r.whyStop(seen, differences, passes, time.Since(lastWorked)); why != "" {
			return why, nil
		}
		if waitingFor = seen.broken; seen.live != nil {
			if next, work := r.nextPass(seen, differences); len(next.edits)+len(work) > 0 {
				passes++
				slog.Debug("undoing changes", "pass", passes, "edits", len(next.edits), "nodes", work)
				if why, err := r.pass(ctx, seen, next, work); why != "" || err != nil {
					return why, err
				}
				if len(changesOf(differences))+len(work) > 0 {
					wait.For(ctx, reactionTime-time.Since(r.written))
					continue
				}
			}
			if r.fresh = false; waitingFor == "" {
				waitingFor = r.unready(seen.live)
			}
		}
		if waitingFor == "" {
			return "", nil
		}
		step.Detail(waitingFor)
		wait.For(ctx, cluster.PollEvery)
	}
}

// whyStop returns the reason to give up on the reset loop, or "" to continue.
func (r *reset) whyStop(seen *observation, differences []difference, passes int, downFor time.Duration) string {
	for _, n := range seen.nodes {
		if n.halfRestored {
			return "an earlier reset was interrupted"
		}
	}
	switch {
	case downFor > apiTimeout:
		return seen.broken
	case seen.live == nil:
		return ""
	case passes >= maxPasses && len(differences) > 0:
		lines := xslices.Map(differences[:min(len(differences), 5)], func(d difference) string { return d.change().String() })
		return "controllers keep making changes: " + strings.Join(lines, "; ")
	}
	return r.whyHard(differences)
}

// nextPass plans the etcd edits and per-node cleanup for the next iteration of the reset loop. It
// delays restoring volumes until all pods that could write to them have stopped.
func (r *reset) nextPass(seen *observation, differences []difference) (plan, map[string]cleanup) {
	restores := r.restores(seen)
	r.holdsPods = len(restores) > 0
	next := r.plan(seen.live, differences, r.toRestart(seen, restores))
	work := r.cleanups(seen, next)
	if len(work) > 0 || slices.ContainsFunc(next.edits, func(e edit) bool { return strings.HasPrefix(e.key, pods) }) || len(r.deletedVolumes(seen.live)) > 0 {
		return next, work
	}
	r.staleVolumes = false
	return next, restores
}

// toRestart returns the keys of the pods to restart even if their API objects are unchanged.
func (r *reset) toRestart(seen *observation, restores map[string]cleanup) sets.Set[string] {
	staleClaims := r.claimsOf(restores)
	// Restart the volume provisioner too, or it would retry a pending delete on a restored volume.
	deleting := len(r.deletedVolumes(seen.live)) > 0
	return r.podsWhere(seen.live, func(saved, now *corev1.Pod) bool {
		return r.staleVolumes && usesClaim(saved) || usesAny(saved, staleClaims) || deleting && isProvisioner(saved) ||
			r.fresh && backsOff(saved, now) || hasExited(saved, now)
	})
}

// pass runs one iteration of the reset loop: it edits etcd, then cleans up the nodes.
func (r *reset) pass(ctx context.Context, seen *observation, next plan, work map[string]cleanup) (whyNot string, err error) {
	if err := r.recordTodo(ctx, seen, next); err != nil {
		return "", err
	}
	if err := r.write(ctx, next.edits); err != nil && ctx.Err() == nil {
		return "etcd rejected the changes: " + err.Error(), nil
	}
	r.written = time.Now()
	return "", r.finishPass(ctx, next, work)
}

func (r *reset) finishPass(ctx context.Context, done plan, work map[string]cleanup) error {
	if err := r.clean(ctx, work); err != nil {
		return err
	}
	for _, pod := range done.parked {
		r.forgotten.Insert(pod.UID)
	}
	for _, e := range done.edits {
		r.newEndpoints = r.newEndpoints || e.value != nil && (&object{key: e.key}).is(pods, services)
	}
	r.fresh = false
	return nil
}

// unready describes a node, pod or endpoint that was ready in the checkpoint and is not ready now. It
// returns "" if there is none.
func (b *baseline) unready(live state) string {
	for _, o := range b.under(nodes) {
		if why := cluster.NotReady(as[corev1.Node](live[o.key])); why != "" && cluster.NotReady(as[corev1.Node](o)) == "" {
			return describe(o).name() + ": " + why
		}
	}
	notReady := b.podsWhere(live, func(saved, now *corev1.Pod) bool { return condition.PodReady(saved) && !condition.PodReady(now) })
	if len(notReady) > 0 {
		o := live[sets.List(notReady)[0]]
		return describe(o).name() + ": " + cluster.PodState(as[corev1.Pod](o))
	}
	missing := servingIn(b.state).Difference(servingIn(live))
	for _, o := range b.under(pods) {
		if missing.Has(o.fields().GetUID()) {
			return describe(o).name() + ": not yet an endpoint of its Service"
		}
	}
	return ""
}

func servingIn(s state) sets.Set[types.UID] {
	return sets.New(xslices.FlatMap(s.under(endpointSlices), func(o *object) []types.UID { return relocate.ServingIn(as[discoveryv1.EndpointSlice](o)) })...)
}

func (r *reset) waitProxies(ctx context.Context) error {
	batch := provision.New(r.Env, &clusterconfig.Cluster{Name: r.name})
	for _, n := range r.nodes {
		batch.Nodes[n.Name] = n.Node
	}
	return batch.WaitProxies(ctx)
}
