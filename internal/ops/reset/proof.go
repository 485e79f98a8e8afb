package reset

import (
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/readiness"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// This file has the first rule for pods: one keeps running only if it is proven unchanged. policy.go has the
// second.

// isProven reports whether a pod runs its saved containers and images, is as ready as it was, and uses
// nothing that the reset restores. now is nil if the pod no longer exists.
func (g goal) isProven(saved, now *corev1.Pod, seen *observation, p plan, undone []difference) bool {
	n := seen.nodes[saved.Spec.NodeName]
	return g.runsSavedContainers(saved, seen) && !anyImage(imagesOf(saved), g.changedImages(n)) &&
		isAsReady(saved, now, n) &&
		!g.saved.usesObjects(saved, undone, p) && !g.usesRestoredData(saved, n, p)
}

// runsSavedContainers asks the runtime, because a pod's status lags behind it.
func (g goal) runsSavedContainers(saved *corev1.Pod, seen *observation) bool {
	n, isReal := seen.nodes[saved.Spec.NodeName]
	if !isReal { // the pod is pending, or its node is simulated
		return true
	}
	if slices.Contains(n.Suspended, saved.UID) {
		return false
	}
	if !readiness.PodReady(saved) {
		// It was starting, and may have more containers by now. If it was crashing, it has no state to prove.
		return wasCrashing(saved) || !n.hasExits(saved) && n.missingContainer(saved) == ""
	}
	for _, was := range statusesOf(saved) {
		isSaved := func(c agentapi.Container) bool {
			_, isRecorded := n.Proofs[g.id].Containers[c.ID]
			return c.Name == was.Name && isAlive(c, saved) && (isRecorded || c.ID == idOf(was))
		}
		if was.State.Running != nil && !slices.ContainsFunc(n.containersOf(saved), isSaved) {
			return false
		}
	}
	return true
}

// missingContainer names a container that ran at the checkpoint and does not run now, or returns "".
func (n nodeState) missingContainer(saved *corev1.Pod) string {
	for _, was := range saved.Status.ContainerStatuses {
		runs := func(c agentapi.Container) bool { return c.Name == was.Name && isAlive(c, saved) }
		if was.State.Running != nil && !slices.ContainsFunc(n.containersOf(saved), runs) {
			return was.Name
		}
	}
	return ""
}

// isAlive trusts the runtime alone for a RuntimeClass, whose sandbox may hide the container's processes.
func isAlive(c agentapi.Container, pod *corev1.Pod) bool {
	return c.Running && (c.HasProcess || pod.Spec.RuntimeClassName != nil)
}

func idOf(c corev1.ContainerStatus) string {
	_, id, _ := strings.Cut(c.ContainerID, "://")
	return id
}

func (n nodeState) containersOf(pod *corev1.Pod) []agentapi.Container {
	return xslices.Filter(n.Containers, func(c agentapi.Container) bool { return c.Pod == pod.UID })
}

// mainContainersOf leaves out the init containers.
func (n nodeState) mainContainersOf(pod *corev1.Pod) []agentapi.Container {
	return xslices.Filter(n.containersOf(pod), func(c agentapi.Container) bool {
		return slices.ContainsFunc(pod.Spec.Containers, func(spec corev1.Container) bool { return spec.Name == c.Name })
	})
}

func (n nodeState) hasExits(pod *corev1.Pod) bool {
	return slices.ContainsFunc(n.mainContainersOf(pod), func(c agentapi.Container) bool { return c.Attempt > 0 || c.Exited })
}

// changedImages returns the checkpoint's tags that now name another image on a node, or none.
func (g goal) changedImages(n nodeState) []string {
	var tags []string
	for tag, id := range n.Proofs[g.id].Images {
		if n.Images != nil && n.Images[tag] != id {
			tags = append(tags, tag)
		}
	}
	return tags
}

func isAsReady(saved, now *corev1.Pod, n nodeState) bool {
	if now == nil || hasFinished(now) {
		return false
	}
	failsProbe := func(c agentapi.Container) bool { return slices.Contains(n.Unready, c.ID) }
	return !readiness.PodReady(saved) || readiness.PodReady(now) && !slices.ContainsFunc(n.containersOf(saved), failsProbe)
}

// usesObjects reports whether a pod may depend on one of the differences: its own spec, a ConfigMap or
// Secret that it refers to, or an object to which it has access. Any client expects deletions, and
// Kubernetes' own pods follow every object that they only read.
func (b *baseline) usesObjects(pod *corev1.Pod, undone []difference, p plan) bool {
	isOwnSpec := func(d difference) bool {
		return d.object().key == keyOf(pod) && (isGone(d) || slices.ContainsFunc(d.fields, isSpec))
	}
	if slices.ContainsFunc(undone, isOwnSpec) || changedConfigs(undone).HasAny(configsOf(pod)...) {
		return true
	}
	return p.rewinds && (b.mayWrite(pod, undone) || b.isApplication(pod) && b.mayRead(pod, undone))
}

// usesRestoredData reports whether the reset changes a pod's image, its volumes or its node's files.
func (g goal) usesRestoredData(pod *corev1.Pod, n nodeState, p plan) bool {
	node := pod.Spec.NodeName
	isMounted := func(dir string) bool { return g.saved.mounts(pod, dir) }
	if p.reloads(pod) || slices.Contains(p.distrusted, node) || slices.ContainsFunc(p.restores[node], isMounted) {
		return true
	}
	isStale := func(dir string) bool {
		return !g.isUnsavedEmptyDir(n, pod.UID, dir) && g.hasChangedEmptyDir(pod, n, dir, p)
	}
	return slices.ContainsFunc(emptyDirsOf(pod), isStale) && g.saved.isUsers(pod)
}

// hasChangedVolume reports whether a plan compares volumes, and a persistent one is not proven unchanged.
// What its pods wrote while they started counts as a change only if they all start again.
func (g goal) hasChangedVolume(n nodeState, dir string, p plan) bool {
	v, exists := n.volume(dir)
	if !exists || !p.allVolumes {
		return false
	}
	if g.saved.restartsAllThatMount(dir, p) {
		return differs(v.Fingerprint, n.Proofs[g.id].Pristine[dir])
	}
	return !p.isUnused && differs(v.Fingerprint, n.Proofs[g.id].Started[dir])
}

// hasChangedEmptyDir is like hasChangedVolume. A pod does not lose its other files merely for a log.
func (g goal) hasChangedEmptyDir(pod *corev1.Pod, n nodeState, dir string, p plan) bool {
	v, exists := n.volume(dir)
	if !exists || !p.allVolumes || p.isUnused {
		return false
	}
	proof := n.Proofs[g.id]
	if proof.Pods[pod.UID].HasFiles {
		return differs(v.WithoutLogs, proof.WithoutLogs[dir])
	}
	return differs(v.Fingerprint, proof.Started[dir])
}

// differs is also true for an unknown fingerprint.
func differs(fingerprint, recorded string) bool { return recorded == "" || fingerprint != recorded }

// builds returns the IDs of the images that wrote the checkpoint's data on a node. An older release did
// not record them, but its proof has the same IDs until a swap changes them.
func (g goal) builds(n nodeState) map[string]string {
	switch proof := n.Proofs[g.id]; {
	case proof.Builds != nil:
		return proof.Builds
	case proof.Images != nil && len(n.config.Saved[g.id].Swaps) == 0:
		return proof.Images
	}
	return n.Images
}

// runsOtherBuild reports whether one of a pod's tags names another image than at the checkpoint.
func (g goal) runsOtherBuild(pod *corev1.Pod, n nodeState) bool {
	var rebuilt []string
	for tag, id := range g.builds(n) {
		if now := n.Images[tag]; now != "" && id != "" && now != id {
			rebuilt = append(rebuilt, tag)
		}
	}
	return anyImage(imagesOf(pod), rebuilt)
}

// record returns what proves a node's pods and images unchanged from now on.
func (g goal) record(node string, seen *observation) *agentapi.Record {
	n := seen.nodes[node]
	record := &agentapi.Record{ID: g.id, Containers: map[string]*agentapi.Probe{}, Images: n.Images, Builds: g.builds(n)}
	if known := n.Proofs[g.id].Images; known != nil { // later tags are not the checkpoint's
		record.Images = map[string]string{}
		for tag := range known {
			record.Images[tag] = n.Images[tag]
		}
	}
	for _, o := range seen.live.under(pods) {
		pod := as[corev1.Pod](o)
		for _, c := range n.containersOf(pod) {
			switch {
			case !c.Running:
			case g.saved.isApplication(pod) && readiness.PodReady(pod):
				record.Containers[c.ID] = agentapi.ReadinessProbe(pod, c.Name)
			default:
				record.Containers[c.ID] = nil
			}
		}
	}
	return record
}

// firstRecord is like record, for a checkpoint or snapshot that is being saved. copied lists the directories of the
// persistent volumes that it has, and unsaved the emptyDir volumes whose data it lacks.
func (g goal) firstRecord(node string, seen *observation, copied []string, unsaved []EmptyDir) *agentapi.Record {
	record := g.record(node, seen)
	record.Pristine = slices.Concat(copied, g.saved.emptyDirsOn(node))
	record.Pods = []agentapi.NewPod{}
	for _, pod := range g.saved.userPods() {
		if pod.Spec.NodeName != node && pod.Spec.NodeName != "" {
			continue
		}
		newPod := agentapi.NewPod{UID: pod.UID, ReadySince: readySince(pod)}
		for _, e := range unsaved {
			if e.Pod == nameOf(pod) {
				newPod.Unsaved = append(newPod.Unsaved, e.Dir)
			}
		}
		record.Pods = append(record.Pods, newPod)
	}
	return record
}

// readySince returns the zero time for a pod that is not Ready.
func readySince(pod *corev1.Pod) time.Time {
	for _, c := range pod.Status.Conditions {
		if c.Type == corev1.ContainersReady && c.Status == corev1.ConditionTrue {
			return c.LastTransitionTime.Time
		}
	}
	return time.Time{}
}

// startedVolumes returns the volumes on a node that had their saved data when a plan's pods started.
func (g goal) startedVolumes(node string, seen *observation, p plan) []string {
	dirs := slices.Clone(p.restores[node])
	for _, dir := range g.dirs[node] {
		if p.allVolumes && g.saved.restartsAllThatMount(dir, p) {
			dirs = append(dirs, dir)
		}
	}
	kept := g.saved.podUIDs().Difference(uidsOf(g.saved.restarted(p)))
	n := seen.nodes[node]
	for _, v := range n.listed {
		// Nothing else would remember that a volume without a record of its files has lost them.
		isCompared := slices.Contains(n.Proofs[g.id].Pods[v.Pod].Unsaved, v.Dir)
		if v.Pod != "" && !kept.Has(v.Pod) && (isCompared || !g.isUnsavedEmptyDir(n, v.Pod, v.Dir)) {
			dirs = append(dirs, v.Dir)
		}
	}
	return dirs
}
