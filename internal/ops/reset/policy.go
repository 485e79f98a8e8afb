package reset

import (
	"path"
	"slices"
	"strconv"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// This file decides which of the user's pods start again although a test has not changed them.

// RestartPolicy selects those pods. A restart clears a pod's memory and scratch files.
type RestartPolicy int

const (
	// RestartSafely restarts each pod, unless that could lose files of the checkpoint.
	RestartSafely RestartPolicy = iota
	// RestartAll restarts those pods too.
	RestartAll
	// RestartNone keeps every pod that is proven unchanged.
	RestartNone
)

// KeptPod is a pod that has kept its memory, because a restart could lose files.
type KeptPod struct {
	// Pod is "NAMESPACE/NAME".
	Pod    string `json:"pod"`
	Reason string `json:"reason"`
}

func (k KeptPod) String() string {
	return "pod " + k.Pod + " keeps running with its memory, because " + k.Reason
}

func (g goal) restartsUnchanged(pod *corev1.Pod, seen *observation, p plan) bool {
	if p.isSecondTry && (!g.saved.isUsers(pod) || g.whyKept(pod, seen.nodes[pod.Spec.NodeName]) == "") {
		return true
	}
	if p.isUnused || p.policy == RestartNone {
		return false
	}
	if p.policy == RestartAll {
		return g.saved.isApplication(pod)
	}
	return g.hasMemory(pod, seen) && g.whyKept(pod, seen.nodes[pod.Spec.NodeName]) == ""
}

// hasMemory reports whether a pod is one of the user's applications, and ran on a real node at the checkpoint.
func (g goal) hasMemory(pod *corev1.Pod, seen *observation) bool {
	_, isReal := seen.nodes[pod.Spec.NodeName]
	wasRunning := slices.ContainsFunc(statusesOf(pod), func(c corev1.ContainerStatus) bool { return c.State.Running != nil })
	return isReal && wasRunning && g.saved.isApplication(pod)
}

// whyKept says which files a restart of a pod could lose, or returns "".
func (g goal) whyKept(pod *corev1.Pod, n nodeState) string {
	saved, isRecorded := n.Proofs[g.id].Pods[pod.UID]
	if !isRecorded {
		return "kluster has no record of its files"
	}
	if slices.ContainsFunc(n.containersOf(pod), func(c agentapi.Container) bool { return c.HidesFiles }) {
		return "kluster cannot list its files"
	}
	for _, dir := range emptyDirsOf(pod) {
		isCompared := slices.Contains(saved.Unsaved, dir)
		if g.isUnsavedEmptyDir(n, pod.UID, dir) && (saved.HasFiles || !isCompared) {
			return "its emptyDir " + strconv.Quote(path.Base(dir)) + " was not saved"
		}
	}
	// Its init containers could publish a new CA, which the saved files would not match.
	isSaved := func(run agentapi.InitRun) bool { return g.emptyDirs[run.Dir].Dir != "" }
	if g.lacksWriters && slices.ContainsFunc(agentapi.InitRuns(pod), isSaved) && g.saved.isWorker(pod) {
		return "the checkpoint does not record who wrote its emptyDir"
	}
	if saved.HasFiles {
		return "it has files outside its volumes"
	}
	return ""
}

// keptPods returns the pods that a plan would restart if their files had been saved.
func (g goal) keptPods(seen *observation, p plan) []KeptPod {
	if p.policy != RestartSafely {
		return nil
	}
	var kept []KeptPod
	for _, pod := range g.saved.userPods() {
		why := g.whyKept(pod, seen.nodes[pod.Spec.NodeName])
		if why != "" && g.hasMemory(pod, seen) && !p.restarts.Has(keyOf(pod)) {
			kept = append(kept, KeptPod{Pod: nameOf(pod), Reason: why})
		}
	}
	return kept
}
