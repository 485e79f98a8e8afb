package reset

import (
	"context"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// A pod that starts again loses its emptyDir volumes, so a checkpoint saves those of the user's pods.

const emptyDirLimit = 256 << 20

// EmptyDir is an emptyDir volume at the time of a checkpoint.
type EmptyDir struct {
	// Pod is "NAMESPACE/NAME".
	Pod string `json:"pod"`
	Dir string `json:"dir"`
	// TmpfsSize is 0 for a volume on disk.
	TmpfsSize int64 `json:"tmpfsSize,omitempty"`
	// TooLarge is true if the data was not saved.
	TooLarge bool `json:"tooLarge,omitempty"`
}

// emptyDirsOf returns the directories of a pod's emptyDir volumes. Huge pages hold no files.
func emptyDirsOf(pod *corev1.Pod) []string {
	var dirs []string
	for _, v := range pod.Spec.Volumes {
		if v.EmptyDir != nil && !strings.HasPrefix(string(v.EmptyDir.Medium), string(corev1.StorageMediumHugePages)) {
			dirs = append(dirs, agentapi.EmptyDir(pod.UID, v.Name))
		}
	}
	return dirs
}

func (b *baseline) emptyDirsOn(node string) []string {
	var dirs []string
	for _, pod := range b.userPods() {
		if pod.Spec.NodeName == node {
			dirs = append(dirs, emptyDirsOf(pod)...)
		}
	}
	return dirs
}

func (n nodeState) volume(dir string) (agentapi.Volume, bool) {
	return xslices.Find(n.listed, func(v agentapi.Volume) bool { return v.Dir == dir })
}

// usedEmptyDirs returns the volumes that hold more than their init containers write again, by node name.
func (t *target) usedEmptyDirs(ctx context.Context, running *baseline, seen *observation) (map[string][]EmptyDir, error) {
	runs := map[string][]agentapi.InitRun{}
	for _, pod := range running.userPods() {
		runs[pod.Spec.NodeName] = append(runs[pod.Spec.NodeName], agentapi.InitRuns(pod)...)
	}
	replies, err := t.callNodes(ctx, func(n apiservers.Member) agentapi.Request {
		if len(runs[n.Name]) == 0 {
			return nil
		}
		return agentapi.Request{agentapi.StepFindInitOnly.With(runs[n.Name])}
	})
	initOnly := xslices.FlatMap(replies, func(reply agentapi.Reply) []string { return reply.InitOnly })
	return running.emptyDirsWithData(seen, initOnly), err
}

func (b *baseline) emptyDirsWithData(seen *observation, initOnly []string) map[string][]EmptyDir {
	all := map[string][]EmptyDir{}
	for _, pod := range b.userPods() {
		node := pod.Spec.NodeName
		for _, dir := range emptyDirsOf(pod) {
			v, exists := seen.nodes[node].volume(dir)
			// A main container may have deleted all that the init containers wrote.
			wasPrepared := slices.ContainsFunc(agentapi.InitRuns(pod), func(run agentapi.InitRun) bool { return run.Dir == dir })
			if exists && (v.Files > 0 || wasPrepared) && isWritableAfterInit(pod, path.Base(dir)) && !slices.Contains(initOnly, dir) {
				all[node] = append(all[node], EmptyDir{nameOf(pod), dir, v.TmpfsSize, v.Bytes > emptyDirLimit})
			}
		}
	}
	return all
}

// isWritableAfterInit reports whether a pod has started a container that can write to a volume.
func isWritableAfterInit(pod *corev1.Pod, volume string) bool {
	hasRun := slices.ContainsFunc(pod.Status.ContainerStatuses, func(c corev1.ContainerStatus) bool { return c.ContainerID != "" })
	lasting := slices.Concat(xslices.Filter(pod.Spec.InitContainers, agentapi.IsSidecar), pod.Spec.Containers)
	return hasRun && slices.ContainsFunc(lasting, func(c corev1.Container) bool { return agentapi.CanWrite(c, volume) })
}

func volumesToCopy(members []apiservers.Member, seen *observation, emptyDirs map[string][]EmptyDir) []localvolume.Volume {
	all := []localvolume.Volume{}
	for _, n := range members {
		for _, v := range seen.nodes[n.Name].listed {
			isSaved := func(e EmptyDir) bool { return e.Dir == v.Dir && !e.TooLarge }
			if v.Pod == "" || slices.ContainsFunc(emptyDirs[n.Name], isSaved) {
				all = append(all, localvolume.Volume{Node: n.Node, Dir: v.Dir, Pod: v.Pod})
			}
		}
	}
	return all
}

func warnOfLargeEmptyDirs(reporter status.Reporter, info Info) {
	for _, n := range info.Nodes {
		for _, e := range n.EmptyDirs {
			if e.TooLarge {
				reporter.Note("warning: emptyDir %q of pod %s was not saved, because it is larger than %d MiB; use a PVC",
					path.Base(e.Dir), e.Pod, emptyDirLimit>>20)
			}
		}
	}
}

// isUnsavedEmptyDir reports whether an emptyDir volume had data that was not saved, or may have had.
func (g goal) isUnsavedEmptyDir(n nodeState, pod types.UID, dir string) bool {
	saved, isRecorded := n.Proofs[g.id].Pods[pod]
	return g.emptyDirs[dir].TooLarge || slices.Contains(saved.Unsaved, dir) || g.emptyDirs == nil && !isRecorded
}

// emptyDirActions returns what a plan does with the emptyDir volumes that have data. lost lists the unsaved ones
// whose files have not come back.
func (g goal) emptyDirActions(seen *observation, p plan, lost []string) []VolumeResult {
	var actions []VolumeResult
	for _, pod := range g.saved.userPods() {
		for _, dir := range emptyDirsOf(pod) {
			action := g.emptyDirAction(pod, seen.nodes[pod.Spec.NodeName], dir, p)
			if slices.Contains(lost, dir) {
				action = VolumeRestoredEmpty
			}
			if action != "" {
				actions = append(actions, VolumeResult{Action: action, Node: pod.Spec.NodeName, Path: dir, Pod: nameOf(pod)})
			}
		}
	}
	return actions
}

// emptyDirAction returns "" if there is nothing to report, or if the comparison of files decides.
func (g goal) emptyDirAction(pod *corev1.Pod, n nodeState, dir string, p plan) VolumeAction {
	isCompared := slices.Contains(n.Proofs[g.id].Pods[pod.UID].Unsaved, dir)
	if !p.restarts.Has(keyOf(pod)) {
		isLeftToComparison := isCompared && p.policy != RestartNone
		if g.emptyDirs[dir].TooLarge && !isLeftToComparison && g.hasChangedEmptyDir(pod, n, dir, p) {
			return VolumeKept
		}
		return ""
	}

	saved, hadData := g.emptyDirs[dir]
	switch {
	case isCompared:
		return ""
	case hadData && g.runsOtherBuild(pod, n):
		return VolumeEmptied
	case saved.TooLarge:
		return VolumeRestoredEmpty
	case hadData:
		return VolumeRestored
	case g.isUnsavedEmptyDir(n, pod.UID, dir):
		return VolumeUnrecorded
	}
	return ""
}

// seedOf returns the data that a restarted pod gets back, if any.
func (g goal) seedOf(pod *corev1.Pod, n nodeState) (seed agentapi.Seed, exists bool) {
	seed = agentapi.Seed{Pod: pod.UID, Namespace: pod.Namespace, Name: pod.Name, Archives: map[string]string{}}
	for _, dir := range emptyDirsOf(pod) {
		if e, isSaved := g.emptyDirs[dir]; isSaved && !e.TooLarge {
			seed.Archives[dir] = archiveOf(g.id, localvolume.Volume{Dir: dir})
		}
	}
	if len(seed.Archives) == 0 || g.runsOtherBuild(pod, n) {
		return seed, false
	}
	isSeeded := func(m corev1.VolumeMount) bool { return seed.Archives[agentapi.EmptyDir(pod.UID, m.Name)] != "" }
	for _, c := range pod.Spec.InitContainers {
		seed.Held = append(seed.Held, c.Name)
		if !agentapi.IsSidecar(c) && slices.ContainsFunc(c.VolumeMounts, isSeeded) {
			seed.After, seed.Held = c.Name, nil
		}
	}
	for _, c := range pod.Spec.Containers {
		seed.Held = append(seed.Held, c.Name)
	}
	for _, address := range pod.Status.PodIPs {
		seed.Addresses = append(seed.Addresses, address.IP)
	}
	return seed, true
}
