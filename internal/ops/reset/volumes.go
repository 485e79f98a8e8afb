package reset

import (
	"maps"
	"path"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
)

// savedVolumes is what a checkpoint or snapshot knows about the nodes' volumes.
type savedVolumes struct {
	// dirs holds the saved volume directories, by node name.
	dirs map[string][]string
	// listed holds the nodes of which dirs has every volume.
	listed sets.Set[string]
	// hasData is false if the volumes were saved as empty directories.
	hasData bool
	mounts  localvolume.HostMounts
	// emptyDirs is keyed by directory. It is nil if no emptyDir volume could be saved.
	emptyDirs map[string]EmptyDir
	// lacksWriters is true if some of those may hold only the output of init containers.
	lacksWriters bool
}

func (i Info) savedVolumes() savedVolumes {
	saved := savedVolumes{dirs: map[string][]string{}, listed: sets.New[string](), hasData: true, mounts: i.Mounts}
	if i.EmptyDirLimit > 0 {
		saved.emptyDirs = map[string]EmptyDir{}
		saved.lacksWriters = !i.RecordsWriters
	}
	for _, n := range i.Nodes {
		for _, e := range n.EmptyDirs {
			saved.emptyDirs[e.Dir] = e
		}
		saved.dirs[n.Name] = n.Volumes
		saved.listed.Insert(n.Name)
	}
	return saved
}

// isNew reports whether the saved state proves that a volume did not exist yet. Only such a volume
// may be deleted.
func (g goal) isNew(node, dir string) bool {
	return g.isUnsaved(node, dir) && g.listed.Has(node) && !g.saved.refersTo(dir)
}

func (g goal) isUnsaved(node, dir string) bool {
	return !slices.Contains(g.dirs[node], dir) && !g.mounts.Overlap(dir)
}

// refersTo reports whether a saved PersistentVolume or VolumeSnapshotContent has its data in dir.
func (b *baseline) refersTo(dir string) bool {
	if b.state[volumes+volumeOf(dir)] != nil {
		return true
	}
	return slices.ContainsFunc(b.under(volumes, snapshotContents), func(o *object) bool { return hasDataIn(o, dir) })
}

// hasDataIn takes a PersistentVolume or a VolumeSnapshotContent.
func hasDataIn(o *object, dir string) bool {
	handles := []string{
		o.text("spec", "csi", "volumeHandle"),
		o.text("status", "snapshotHandle"),
		o.text("spec", "source", "snapshotHandle"),
	}
	for _, handle := range handles {
		if path.Base(handle) == path.Base(dir) {
			return true
		}
	}
	for _, at := range []string{o.text("spec", "hostPath", "path"), o.text("spec", "local", "path")} {
		if at != "" && (cluster.Within(at, dir) || cluster.Within(dir, at)) {
			return true
		}
	}
	return false
}

// mounts reports whether one of a pod's claims has its data in dir. If the claim or its volume is
// encrypted in etcd, any directory may be the one.
func (b *baseline) mounts(pod *corev1.Pod, dir string) bool {
	for _, name := range claimsOf(pod) {
		claim := b.state[claims+pod.Namespace+"/"+name]
		if claim == nil || claim.fields().Object == nil {
			return true
		}
		volume := b.state[volumes+claim.text("spec", "volumeName")]
		if volume == nil { // the claim is not bound
			continue
		}
		if volume.key == volumes+volumeOf(dir) || volume.fields().Object == nil || hasDataIn(volume, dir) {
			return true
		}
	}
	return false
}

// restartsAllThatMount is false for a volume that no pod mounts.
func (b *baseline) restartsAllThatMount(dir string, p plan) bool {
	if len(p.restarts) == 0 {
		return false
	}
	mounting := b.podsWhere(nil, func(saved, _ *corev1.Pod) bool { return b.mounts(saved, dir) })
	return len(mounting) > 0 && p.restarts.IsSuperset(mounting)
}

// restores returns the volume directories to restore, by node name. An existing volume is never
// replaced with an empty one.
func (g goal) restores(seen *observation, p plan) map[string][]string {
	all := map[string][]string{}
	stale := slices.Concat(g.deletedVolumes(seen.live), seen.todo)
	for node, dirs := range g.dirs {
		needed := xslices.Filter(dirs, func(dir string) bool {
			isMissing := !slices.Contains(seen.nodes[node].volumes, dir)
			isStale := g.hasChangedVolume(seen.nodes[node], dir, p) || slices.Contains(stale, volumeOf(dir))
			return isMissing || isStale && g.hasData
		})
		if len(needed) > 0 {
			all[node] = needed
		}
	}
	return all
}

func (g goal) newVolumes(node string, seen *observation) []string {
	return xslices.Filter(seen.nodes[node].volumes, func(dir string) bool { return g.isNew(node, dir) })
}

// volumeChanges returns the volumes that were added or deleted on the nodes that were seen.
func (g goal) volumeChanges(seen *observation) []Change {
	var changes []Change
	for node, n := range seen.nodes {
		for _, dir := range g.newVolumes(node, seen) {
			changes = append(changes, Change{Type: Added, Kind: volumeKind, Name: node + ":" + dir})
		}
		for _, dir := range g.dirs[node] {
			if !slices.Contains(n.volumes, dir) {
				changes = append(changes, Change{Type: Deleted, Kind: volumeKind, Name: node + ":" + dir})
			}
		}
	}
	return changes
}

// dataChanges returns the volumes whose files have changed since their pods started. In an emptyDir volume, logs
// do not count.
func (g goal) dataChanges(seen *observation) []Change {
	if !seen.hasFingerprints {
		return nil
	}
	var changes []Change
	for node, n := range seen.nodes {
		proof, emptyDirs := n.Proofs[g.id], g.saved.emptyDirsOn(node)
		for _, v := range n.listed {
			recorded := proof.WithoutLogs[v.Dir]
			isChangedEmptyDir := slices.Contains(emptyDirs, v.Dir) && recorded != "" && recorded != v.WithoutLogs
			isChangedClaim := g.hasData && slices.Contains(g.dirs[node], v.Dir) && differs(v.Fingerprint, proof.Started[v.Dir])
			if isChangedEmptyDir || isChangedClaim {
				changes = append(changes, Change{Type: Changed, Kind: volumeKind, Name: node + ":" + v.Dir})
			}
		}
	}
	return changes
}

// volumesWithoutData returns the existing volumes that a snapshot has only as empty directories.
func (g goal) volumesWithoutData(seen *observation) []VolumeResult {
	if g.hasData {
		return nil
	}
	var kept []VolumeResult
	for _, node := range slices.Sorted(maps.Keys(seen.nodes)) {
		for _, dir := range seen.nodes[node].volumes {
			if slices.Contains(g.dirs[node], dir) {
				kept = append(kept, VolumeResult{Action: VolumeKept, Node: node, Path: dir})
			}
		}
	}
	return kept
}

// keptVolumes returns the volumes that the saved state lacks, but does not prove to be new.
func (g goal) keptVolumes(seen *observation) []VolumeResult {
	var kept []VolumeResult
	for _, node := range slices.Sorted(maps.Keys(seen.nodes)) {
		for _, dir := range seen.nodes[node].volumes {
			if g.isUnsaved(node, dir) && !g.isNew(node, dir) {
				kept = append(kept, VolumeResult{Action: VolumeKept, Node: node, Path: dir})
			}
		}
	}
	return kept
}

// volumeActions returns the persistent volumes that a plan deletes and restores.
func (g goal) volumeActions(seen *observation, p plan) []VolumeResult {
	restoreAction := VolumeRestored
	if !g.hasData {
		restoreAction = VolumeRestoredEmpty
	}
	var actions []VolumeResult
	for _, node := range slices.Sorted(maps.Keys(seen.nodes)) {
		for _, dir := range g.newVolumes(node, seen) {
			actions = append(actions, VolumeResult{Action: VolumeDeleted, Node: node, Path: dir})
		}
		for _, dir := range p.restores[node] {
			actions = append(actions, VolumeResult{Action: restoreAction, Node: node, Path: dir})
		}
	}
	return actions
}

// volumeOf returns the name of the PersistentVolume whose data is in dir.
func volumeOf(dir string) string {
	name, _, _ := strings.Cut(path.Base(dir), "_")
	return name
}

// claimKey returns the etcd key of the PVC that a PersistentVolume is bound to.
func claimKey(volume *object) string {
	return claims + volume.text("spec", "claimRef", "namespace") + "/" + volume.text("spec", "claimRef", "name")
}

// deletedVolumes returns the checkpoint's volumes whose data a provisioner may be deleting.
func (g goal) deletedVolumes(live state) []string {
	if live == nil {
		return nil
	}
	gone := func(key string) bool { return isGone(difference{saved: g.saved.state[key], live: live[key]}) }
	var names []string
	for _, dir := range slices.Concat(slices.Collect(maps.Values(g.dirs))...) {
		v := g.saved.state[volumes+volumeOf(dir)]
		if v == nil || v.text("spec", "persistentVolumeReclaimPolicy") != string(corev1.PersistentVolumeReclaimDelete) {
			continue
		}
		if gone(claimKey(v)) || gone(namespaces+v.text("spec", "claimRef", "namespace")) {
			names = append(names, volumeOf(dir))
		}
	}
	return names
}

func usesClaim(pod *corev1.Pod) bool { return len(claimsOf(pod)) > 0 }

func claimsOf(pod *corev1.Pod) []string {
	var names []string
	for _, v := range pod.Spec.Volumes {
		switch {
		case v.PersistentVolumeClaim != nil:
			names = append(names, v.PersistentVolumeClaim.ClaimName)
		case v.Ephemeral != nil:
			names = append(names, pod.Name+"-"+v.Name)
		}
	}
	return names
}
