package reset

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/kubeversion"
)

// This file decides what a reset stops and starts again. Nothing in it has side effects.

// goal is the state that a reset returns to.
type goal struct {
	saved *baseline
	savedVolumes
	// id names the nodes' part of the checkpoint or snapshot.
	id string
}

// plan says what a reset restarts. It only grows while the reset stops the writers.
type plan struct {
	path   resetPath
	reason string
	// rewinds is true if the reset does more than delete new objects.
	rewinds bool
	// restarts holds the keys of the checkpoint's pods to start again.
	restarts sets.Set[string]
	// revived holds those of them that started again because they failed during the reset.
	revived sets.Set[string]
	// backsOff names the nodes whose kubelet remembers a crash of such a pod.
	backsOff []string
	// distrusted names the nodes whose pods all start again.
	distrusted []string
	// isSecondTry is true if something kept changing objects after the first try. Any pod may be the cause.
	isSecondTry bool
	// restores holds the volume directories to restore, by node name.
	restores map[string][]string
	// restartsAgent is true if the network agent, which installs MetalLB once per start, has done so.
	restartsAgent bool
	// watches is true if something may still react after the cluster is ready.
	watches bool

	// changedPods holds the keys of the pods whose unsaved files a test has changed.
	changedPods sets.Set[string]

	// allVolumes, policy and images are what --volumes, --restart-pods and --load request.
	allVolumes bool
	policy     RestartPolicy
	images     []string
	// isUnused is true if no test has run since the last reset, so files need no comparison.
	isUnused bool
	// isPooled is true if the cluster must end up like a new one.
	isPooled bool
}

// raise makes the plan take at least the given path.
func (p *plan) raise(to resetPath, reason string) {
	if to > p.path {
		p.path, p.reason = to, reason
	}
}

// components returns what the plan suspends on the control plane nodes.
func (p plan) components() sets.Set[string] {
	names := sets.New[string]()
	if p.path > livePath {
		names.Insert(controllerManager, scheduler)
	}
	if p.restartsAgent {
		names.Insert(networkAgent)
	}
	return names
}

// extend returns a plan that also covers what is seen now. If etcd is unreadable, every object counts
// as deleted.
func (g goal) extend(p plan, seen *observation) plan {
	g.extendForNodes(&p, seen)
	differences := g.saved.compare(seen.live)
	for _, d := range differences {
		if path := pathFor(d); path > p.path {
			p.raise(path, d.change().String())
		}
		p.rewinds = p.rewinds || g.saved.isRewind(d)
		p.watches = p.watches || g.saved.concernsOperator(d)
		p.restartsAgent = p.restartsAgent || affectsMetalLB(d)
	}
	p.rewinds = p.rewinds || p.path == hardPath
	g.extendForPods(&p, seen, xslices.Filter(differences, difference.isReported))
	if len(p.restarts) > 0 {
		p.raise(restartPath, "pods start again")
	}
	return p
}

func (g goal) extendForNodes(p *plan, seen *observation) {
	for name, n := range seen.nodes {
		if n.HalfRestored {
			p.raise(hardPath, "an earlier reset was interrupted")
		}
		if n.ControllersSuspended {
			p.raise(restartPath, "an earlier reset was interrupted")
		}
		// Under another configuration, the kubelet may have rejected or changed any pod, even etcd's.
		if files := g.changedFiles(n); len(files) > 0 {
			p.raise(hardPath, fileChange(name, files[0]).String())
			p.distrusted = append(p.distrusted, name)
		}
		if g.pullsToRestore(n, *p) != nil {
			p.raise(restartPath, "a test has pulled an image")
		}
		p.watches = p.watches || g.needsRepair(n) // a restarted kubelet reports its pods late
	}
}

func affectsMetalLB(d difference) bool {
	if d.object().key == namespaces+"metallb-system" {
		return true
	}
	return d.live != nil && d.live.is(services) && d.live.text("spec", "type") == string(corev1.ServiceTypeLoadBalancer)
}

// extendForPods adds the volumes to restore, and the pods that are not proven unchanged.
func (g goal) extendForPods(p *plan, seen *observation, undone []difference) {
	p.restores = g.restores(seen, *p)
	p.restarts = g.saved.podsWhere(seen.live, func(saved, now *corev1.Pod) bool {
		isPlanned := p.restarts.Has(keyOf(saved)) || p.changedPods.Has(keyOf(saved))
		return isPlanned || g.restartsUnchanged(saved, seen, *p) || !g.isProven(saved, now, seen, *p, undone)
	})
	p.restores = g.restores(seen, *p) // again, for the volumes whose pods all restart
	for _, pod := range g.saved.restarted(*p) {
		n, live := seen.nodes[pod.Spec.NodeName], seen.live[keyOf(pod)]
		isMeantToRun := live != nil && !isParked(live) && !live.terminating()
		if slices.Contains(n.Crashed, pod.UID) || isMeantToRun && n.hasExits(pod) {
			p.backsOff = append(p.backsOff, pod.Spec.NodeName)
		}
	}
}

// restarted returns the pods that a plan starts again, as saved in the checkpoint.
func (b *baseline) restarted(p plan) []*corev1.Pod {
	return podsAt(b.state, p.restarts)
}

// toKill returns the UIDs of the pods on a node that are new, or must start again.
func (g goal) toKill(node string, seen *observation, p plan) []types.UID {
	restarted := g.saved.restarted(p)
	keep := g.saved.podUIDs().Difference(uidsOf(restarted))
	// A pod may have started since the node was inspected.
	all := sets.New(slices.Concat(seen.nodes[node].Pods, g.podsOn(node, seen.live), uidsOn(node, restarted))...)
	return sets.List(all.Difference(keep))
}

// restartsKubelet reports whether a node gets a new kubelet before its pods start again. The old one would remember
// their crashes, and withhold their statuses for up to ten seconds, because their UIDs stay. Before v1.35, a new one
// marks the other pods as not ready. It also ends their streams, so RestartNone avoids it.
func (g goal) restartsKubelet(node, kubernetes string, p plan) bool {
	if slices.Contains(p.backsOff, node) {
		return true
	}
	minor, _, _ := kubeversion.Parse(kubernetes)
	hasPods := slices.ContainsFunc(g.saved.restarted(p), func(pod *corev1.Pod) bool { return pod.Spec.NodeName == node })
	return hasPods && minor >= 35 && p.policy != RestartNone && !g.saved.needsPlugins(node, p)
}

// needsPlugins reports whether a restarted pod may need a CSI driver or a device plugin. The kubelet rejects a pod
// whose device plugin has not registered yet.
func (b *baseline) needsPlugins(node string, p plan) bool {
	for _, pod := range b.restarted(p) {
		if pod.Spec.NodeName != node {
			continue
		}
		for _, c := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			for name := range c.Resources.Limits {
				if strings.Contains(string(name), "/") {
					return true
				}
			}
		}
	}
	return len(b.under(csiDrivers)) > 0
}

// waves returns the restarted pods in the order in which they start again. Volumes are restored before
// the last wave. The kubelet cannot release a pod's CSI volumes while their driver is down.
func (b *baseline) waves(p plan) [][]*corev1.Pod {
	all := b.restarted(p)
	users := xslices.Filter(all, usesClaim)
	if len(b.under(csiDrivers)) == 0 || len(users) == 0 || len(users) == len(all) {
		return [][]*corev1.Pod{all}
	}
	return [][]*corev1.Pod{slices.DeleteFunc(all, usesClaim), users}
}

// toleratesParkedPods reports whether the controllers may start before the pods. Parked pods count as
// replicas, but their volumes would be detached, and a pending pod could take their room.
func (b *baseline) toleratesParkedPods() bool {
	isPending := func(pod *object) bool { return pod.text("spec", "nodeName") == "" }
	return len(b.under("volumeattachments/")) == 0 && !slices.ContainsFunc(b.under(pods), isPending)
}

// isIdle reports whether a plan leaves the cluster as it is.
func (g goal) isIdle(p plan, seen *observation) bool {
	for name, n := range seen.nodes {
		if g.needsRepair(n) || len(g.toKill(name, seen, p)) > 0 {
			return false
		}
	}
	return p.path == livePath && len(p.restores)+len(g.volumeChanges(seen))+len(g.saved.edits(seen.live, p)) == 0
}
