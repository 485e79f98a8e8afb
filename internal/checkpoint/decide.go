package checkpoint

import (
	"maps"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// This file decides what each pass of the reset loop does. Nothing in it has side effects.

const (
	// maxPasses limits how often a reset undoes changes that Kubernetes' controllers keep making.
	maxPasses = 10
	// apiTimeout is how long the control plane gets to recover, for example from a fault.
	apiTimeout = 15 * time.Second
)

// goal is the state that a reset returns to.
type goal struct {
	*baseline
	savedVolumes
}

// phase says what a pass does, and what follows it.
type phase string

const (
	// undoing edits etcd, stops pods and deletes new volumes.
	undoing phase = "undoing"
	// restoringVolumes follows when no pod can write to those volumes anymore.
	restoringVolumes phase = "restoring volumes"
	// waiting and finished change nothing, except for details such as Events.
	waiting  phase = "waiting"
	finished phase = "finished"
	// needsHardReset and fighting end the loop without a change.
	needsHardReset phase = "needs a hard reset"
	fighting       phase = "fighting a controller"
)

// pass is one iteration of the reset loop.
type pass struct {
	phase phase
	// reason says what the pass waits for, or why it gives up.
	reason string

	// todo is recorded on the first control plane before the edits, because it is derived from the
	// changes that they undo. It lets the next reset complete one that was killed.
	todo []string
	plan
	cleanups map[string]cleanup // by node name

	// compared is false if etcd was unreadable.
	compared bool
	// touchesOperatorWork is true if the edits undo something that an operator may do again.
	touchesOperatorWork bool
}

// progress holds what a pass needs to know about the earlier ones.
type progress struct {
	// compared is true once a pass has compared the objects, and undone what is undone only once.
	compared bool
	// passes counts the passes that undid something, and edits counts the edits of each key.
	passes int
	edits  map[string]int
	// forgotten holds the pods that the kubelet has cleaned up and that can now start again.
	forgotten sets.Set[types.UID]
	// allVolumesStale is true until the restore that --volumes requests is done.
	allVolumesStale bool
	// newEndpoints is true if pods or Services were written, so that kube-proxy has work to do.
	newEndpoints bool
	// watchUntil is the time that operators have to redo what was undone.
	watchUntil time.Time
}

// after returns the progress once a pass is done.
func (done progress) after(p pass, now time.Time) progress {
	done.compared = done.compared || p.compared
	if p.phase == undoing || p.phase == restoringVolumes {
		done.passes++
	}
	if p.phase == restoringVolumes {
		done.allVolumesStale = false
	}
	if p.touchesOperatorWork {
		done.watchUntil = now.Add(operatorReactionTime)
	}
	done.forgotten = done.forgotten.Difference(uidsOf(p.rebound)).Union(uidsOf(p.parked))

	edits := map[string]int{}
	maps.Copy(edits, done.edits)
	for _, e := range p.edits {
		edits[e.key]++
		if e.value != nil && hasPrefix(e.key, pods, services) {
			done.newEndpoints = true
		}
	}
	done.edits = edits
	return done
}

// beforeHardReset returns the progress that still counts when etcd is replaced.
func (done progress) beforeHardReset() progress {
	return progress{compared: done.compared, allVolumesStale: done.allVolumesStale, newEndpoints: done.newEndpoints}
}

// decide returns the next pass. downFor is how long the control plane has not worked.
func (g goal) decide(seen *observation, done progress, downFor time.Duration) pass {
	for _, n := range seen.nodes {
		if n.halfRestored {
			return pass{phase: needsHardReset, reason: "an earlier reset was interrupted"}
		}
	}
	if downFor > apiTimeout {
		return pass{phase: needsHardReset, reason: seen.broken}
	}
	if seen.live == nil {
		return pass{phase: waiting, reason: seen.broken}
	}

	differences := xslices.Filter(g.compare(seen.live), func(d difference) bool { return !d.once || !done.compared })
	if why := fight(differences, done.edits); why != "" {
		return pass{phase: fighting, reason: why}
	}
	if done.passes >= maxPasses && len(differences) > 0 {
		return pass{phase: needsHardReset, reason: "controllers keep making changes: " + firstFew(differences)}
	}
	if why := g.whyHard(differences); why != "" {
		return pass{phase: needsHardReset, reason: why}
	}

	next := g.undo(seen, done, differences)
	restores := g.restores(seen, done)
	switch {
	case len(next.cleanups) > 0 || next.editsPods() || len(g.deletedVolumes(seen.live)) > 0:
		// A pod or a provisioner may still write to the volumes.
	case len(restores) > 0:
		next.phase = restoringVolumes
		next.cleanups = restores
	case len(changesOf(differences)) == 0:
		next.phase, next.reason = g.awaited(seen, done)
	}
	return next
}

// undo returns a pass that undoes the differences, and stops the pods whose volumes must be restored.
func (g goal) undo(seen *observation, done progress, differences []difference) pass {
	restores := g.restores(seen, done)
	restarts := restarts{
		keys:      g.toRestart(seen, done, differences, restores),
		forgotten: done.forgotten,
		holdsPods: len(restores) > 0,
	}
	next := pass{phase: undoing, compared: true, plan: g.plan(seen.live, differences, restarts)}
	if seen.live == nil { // MetalLB may be installed
		next.rearm = true
	}
	next.touchesOperatorWork = g.hasOperatorWork(differences)
	next.cleanups = g.cleanups(seen, next.plan)
	if g.hasData {
		next.todo = g.deletedVolumes(seen.live)
	}
	if next.rearm {
		next.todo = append(next.todo, todoRearm)
	}
	return next
}

// awaited returns what to wait for when the cluster equals the checkpoint.
func (g goal) awaited(seen *observation, done progress) (phase, string) {
	if seen.broken != "" {
		return waiting, seen.broken
	}
	if why := g.unready(seen.live); why != "" {
		return waiting, why
	}
	if seen.at.Before(done.watchUntil) {
		return waiting, "operators to react"
	}
	return finished, ""
}

// toRestart returns the keys of the pods to restart even if their API objects are unchanged.
func (g goal) toRestart(seen *observation, done progress, differences []difference, restores map[string]cleanup) sets.Set[string] {
	staleClaims := g.claimsOf(restores)
	staleConfigs := changedConfigs(differences)
	deletingVolumes := len(g.deletedVolumes(seen.live)) > 0
	return g.podsWhere(seen.live, func(saved, now *corev1.Pod) bool {
		switch {
		case done.allVolumesStale && usesClaim(saved), usesAny(saved, staleClaims):
			return true
		case deletingVolumes && isProvisioner(saved): // it would retry the delete on the restored volume
			return true
		case len(staleConfigs) > 0 && staleConfigs.HasAny(configsOf(saved)...):
			return true
		case !done.compared && backsOff(saved, now):
			return true
		}
		return hasExited(saved, now)
	})
}

// cleanup lists the pods to stop and the volumes to remove or restore on one node.
type cleanup struct {
	stop, forget    []string // UIDs of pods to stop; "forget" pods also lose containers and logs
	remove, restore []string // volume directories
	rearm           bool
}

// cleanups returns the pods to stop and the volumes to remove, by node name.
func (g goal) cleanups(seen *observation, p plan) map[string]cleanup {
	all := map[string]cleanup{}
	keep := g.podUIDs()
	for name, n := range seen.nodes {
		c := cleanup{
			rearm:  n.isControlPlane && (p.rearm || slices.Contains(seen.todo, todoRearm)),
			remove: xslices.Filter(n.volumes, func(dir string) bool { return g.isNew(name, dir) }),
			forget: uidsOn(name, p.parked),
		}
		// A new pod may have started since the node was inspected.
		for _, uid := range xslices.Distinct(slices.Concat(n.pods, g.podsOn(name, seen.live))) {
			if !keep.Has(uid) {
				c.stop = append(c.stop, string(uid))
			}
		}
		c.stop = append(c.stop, uidsOn(name, p.postponed)...)
		if len(c.stop)+len(c.forget)+len(c.remove) > 0 || c.rearm {
			all[name] = c
		}
	}
	return all
}

// whyHard explains why the reset must restart the control plane, or returns "". A restart is needed
// to restore a deleted namespace, CRD or owner object. Running controllers remember the deletion,
// and would delete the object's contents or dependents again.
func (b *baseline) whyHard(differences []difference) string {
	for _, d := range differences {
		if isGone(d) && (d.saved.is(namespaces, crds) || b.isOwner(d.saved)) {
			return describe(d.saved).name() + " was deleted, and controllers remember its UID"
		}
	}
	return ""
}

func firstFew(differences []difference) string {
	few := differences[:min(len(differences), 5)]
	return strings.Join(xslices.Map(few, func(d difference) string { return d.change().String() }), "; ")
}
