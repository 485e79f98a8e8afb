package reset

import (
	"path"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"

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

// emptyDirsWithData returns the volumes to save, by node name.
func (b *baseline) emptyDirsWithData(seen *observation) map[string][]EmptyDir {
	all := map[string][]EmptyDir{}
	for _, pod := range b.userPods() {
		node := pod.Spec.NodeName
		for _, dir := range emptyDirsOf(pod) {
			v, _ := seen.nodes[node].volume(dir)
			if v.Files > 0 && mayHaveWritten(pod, path.Base(dir)) {
				all[node] = append(all[node], EmptyDir{nameOf(pod), dir, v.TmpfsSize, v.Bytes > emptyDirLimit})
			}
		}
	}
	return all
}

// mayHaveWritten reports whether a volume can hold more than the init containers write again.
func mayHaveWritten(pod *corev1.Pod, volume string) bool {
	if !slices.ContainsFunc(pod.Status.ContainerStatuses, hasRun) {
		return false
	}
	isWritable := func(m corev1.VolumeMount) bool { return m.Name == volume && !m.ReadOnly }
	for _, c := range slices.Concat(xslices.Filter(pod.Spec.InitContainers, isSidecar), pod.Spec.Containers) {
		if slices.ContainsFunc(c.VolumeMounts, isWritable) {
			return true
		}
	}
	return false
}

func hasRun(c corev1.ContainerStatus) bool { return c.ContainerID != "" }

func isSidecar(c corev1.Container) bool {
	return c.RestartPolicy != nil && *c.RestartPolicy == corev1.ContainerRestartPolicyAlways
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

// emptyDirActions returns what a plan does with the emptyDir volumes that have data.
func (g goal) emptyDirActions(seen *observation, p plan) []VolumeResult {
	var actions []VolumeResult
	for _, pod := range g.saved.userPods() {
		restarts, n := p.restarts.Has(keyOf(pod)), seen.nodes[pod.Spec.NodeName]
		for _, dir := range emptyDirsOf(pod) {
			result := VolumeResult{Node: pod.Spec.NodeName, Path: dir, Pod: nameOf(pod)}
			_, isSaved := g.emptyDirs[dir]
			switch {
			case restarts && isSaved && g.runsOtherBuild(pod, n):
				result.Action = VolumeEmptied
			case restarts && !g.canRestore(dir):
				result.Action = VolumeRestoredEmpty
			case restarts && isSaved:
				result.Action = VolumeRestored
			case !restarts && !g.canRestore(dir) && g.hasChangedEmptyDir(pod, n, dir, p):
				result.Action = VolumeKept
			default:
				continue
			}
			actions = append(actions, result)
		}
	}
	return actions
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
		if !isSidecar(c) && slices.ContainsFunc(c.VolumeMounts, isSeeded) {
			seed.After, seed.Held = c.Name, nil
		}
	}
	for _, c := range pod.Spec.Containers {
		seed.Held = append(seed.Held, c.Name)
	}
	for _, address := range pod.Status.PodIPs {
		seed.Addresses = append(seed.Addresses, address.IP)
	}
	seed.InitStarted, seed.InitEnded = initTimes(pod, seed.After)
	if len(g.saved.grantsOf(pod, writeVerbs)) > 0 {
		seed.Publication = agentapi.MayPublish
	}
	return seed, true
}

// initTimes returns when a pod's init containers have run, up to the named one. Both are zero if that is unknown.
func initTimes(pod *corev1.Pod, last string) (started, ended time.Time) {
	for _, c := range pod.Status.InitContainerStatuses {
		run := c.State.Terminated
		if run == nil {
			continue
		}
		if started.IsZero() {
			started = run.StartedAt.Time
		}
		if c.Name == last {
			return started, run.FinishedAt.Time
		}
	}
	return time.Time{}, time.Time{}
}
