package checkpoint

import (
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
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

func emptyDirsOn(b *baseline, node string) []string {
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

// emptyDirsWithData returns the volumes to save, by node name. It leaves out those that only init
// containers have written: they write them again, and may fail if they find their own output.
func emptyDirsWithData(b *baseline, seen *observation) map[string][]EmptyDir {
	all := map[string][]EmptyDir{}
	for _, pod := range b.userPods() {
		node := pod.Spec.NodeName
		for _, dir := range emptyDirsOf(pod) {
			v, _ := seen.nodes[node].volume(dir)
			if v.Files > 0 && !isFromInit(v, pod, seen.nodes[node]) {
				all[node] = append(all[node], EmptyDir{nameOf(pod), dir, v.TmpfsSize, v.Bytes > emptyDirLimit})
			}
		}
	}
	return all
}

// isFromInit reports whether a volume has not changed since the pod's containers first started.
func isFromInit(v agentapi.Volume, pod *corev1.Pod, n nodeState) bool {
	for _, c := range n.mainContainersOf(pod) {
		if c.Attempt > 0 || v.Changed.After(c.Created) {
			return false
		}
	}
	return len(pod.Spec.InitContainers) > 0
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

// canRestore reports whether an emptyDir volume has its saved data after its pod has started again.
func (g goal) canRestore(dir string) bool { return g.emptyDirs != nil && !g.emptyDirs[dir].TooLarge }

func (g goal) wouldLoseData(pod *corev1.Pod) bool {
	return slices.ContainsFunc(emptyDirsOf(pod), func(dir string) bool { return !g.canRestore(dir) })
}

// emptyDirActions returns the emptyDir volumes that a plan restores, and those that it cannot.
func (g goal) emptyDirActions(seen *observation, p plan) []VolumeResult {
	var actions []VolumeResult
	for _, pod := range g.saved.userPods() {
		restarts := p.restarts.Has(keyOf(pod))
		for _, dir := range emptyDirsOf(pod) {
			result := VolumeResult{Node: pod.Spec.NodeName, Path: dir, Pod: nameOf(pod)}
			_, isSaved := g.emptyDirs[dir]
			switch {
			case restarts && !g.canRestore(dir):
				result.Action = VolumeRestoredEmpty
			case restarts && isSaved:
				result.Action = VolumeRestored
			case !restarts && g.hasChanged(seen.nodes[result.Node], dir, p):
				result.Action = VolumeKept
			default:
				continue
			}
			actions = append(actions, result)
		}
	}
	return actions
}

// seedsOn returns the saved emptyDir volumes of those pods that run on a node.
func (g goal) seedsOn(node string, all []*corev1.Pod) []agentapi.Seed {
	var seeds []agentapi.Seed
	for _, pod := range all {
		for _, dir := range emptyDirsOf(pod) {
			if e, isSaved := g.emptyDirs[dir]; isSaved && !e.TooLarge && pod.Spec.NodeName == node {
				archive := archiveOf(g.id, localvolume.Volume{Dir: dir})
				seeds = append(seeds, agentapi.Seed{Dir: dir, Archive: archive, TmpfsSize: e.TmpfsSize})
			}
		}
	}
	return seeds
}
