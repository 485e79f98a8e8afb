package checkpoint

import (
	"fmt"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/snapshot/snapshotfmt"
)

const (
	volumeRoot  = "/var/local-path-provisioner/"
	terminating = "deletionTimestamp: '2026-01-01T00:00:00Z'"
)

func TestOnlyAVolumeThatIsProvenNewIsDeleted(t *testing.T) {
	const dir, csiDir, snapshotDir = volumeRoot + "pvc-1_ns_c", "/var/lib/csi-local/volumes/data", "/var/lib/csi-local/snapshots/snapshot-1"
	checkpoint := func(mounts ...string) savedVolumes {
		return Info{Nodes: []Node{{Name: "a"}}, Mounts: mounts}.savedVolumes()
	}
	snapshot := func(data snapshotfmt.NodeData, dirs ...string) savedVolumes {
		return volumesOf(snapshotfmt.Content{Nodes: []snapshotfmt.Node{{Name: "a", Data: data}}}, Info{Nodes: []Node{{Name: "a", Volumes: dirs}}})
	}
	for name, test := range map[string]struct {
		dir     string
		volumes savedVolumes
		saved   objects
		want    VolumeAction
	}{
		"new since a checkpoint":        {dir, checkpoint(), objects{}, VolumeDeleted},
		"new since a snapshot":          {dir, snapshot(snapshotfmt.DataSaved), objects{}, VolumeDeleted},
		"saved":                         {dir, snapshot(snapshotfmt.DataSaved, dir), objects{}, ""},
		"inside a host mount":           {dir, checkpoint("/var/local-path-provisioner"), objects{}, ""},
		"around a host mount":           {dir, checkpoint(dir + "/inner"), objects{}, ""},
		"on a node that was stopped":    {dir, snapshot(snapshotfmt.DataMissing), objects{}, VolumeKept},
		"an older snapshot cannot tell": {dir, snapshot(""), objects{}, VolumeKept},
		"an older snapshot can tell":    {dir, snapshot("", volumeRoot+"other"), objects{}, VolumeDeleted},
		"provisioned during the save":   {dir, checkpoint(), objects{volumes + "pvc-1": "k8s:enc:1"}, VolumeKept},
		"in a static volume":            {dir, checkpoint(), objects{volumes + "v": "{spec: {local: {path: " + dir + "/sub}}}"}, VolumeKept},
		"another volume":                {dir, checkpoint(), objects{volumes + "v": "{spec: {hostPath: {path: " + dir + "2}}}"}, VolumeDeleted},
		"a CSI volume":                  {csiDir, checkpoint(), objects{volumes + "v": "{spec: {csi: {volumeHandle: a/data}}}"}, VolumeKept},
		"a CSI snapshot":                {snapshotDir, checkpoint(), objects{snapshotContents + "s": "{status: {snapshotHandle: a/snapshot-1}}"}, VolumeKept},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, test.saved, nil)
			w.goal.savedVolumes = test.volumes
			w.seen.nodes["a"] = parseNodeState("/etc\n" + test.dir + "\n")
			isReported := len(w.goal.changes(w.seen)) > 0
			results := w.goal.keptVolumes(w.seen)
			results = append(results, w.goal.volumeActions(w.step())...)

			var got VolumeAction
			if i := slices.IndexFunc(results, func(r VolumeResult) bool { return r.Path == test.dir }); i >= 0 {
				got = results[i].Action
			}
			exists := slices.Contains(w.seen.nodes["a"].volumes, test.dir)
			if got != test.want || exists == (test.want == VolumeDeleted) || !exists && !isReported {
				t.Errorf("the result says %q, want %q; it still exists: %t; diff reports it: %t", got, test.want, exists, isReported)
			}
		})
	}
}

func TestVolumeIsRestoredOnlyAfterNewPodsHaveStopped(t *testing.T) {
	w := newWorld(t, objects{"pods/ns/p": podOnA("p", "")}, nil, volumeRoot+"saved", volumeRoot+"lost")
	w.seen.nodes["a"] = parseNodeState("podp\npodnew\n" + volumeRoot + "saved\n" + volumeRoot + "new\n")
	const changes = "[deleted Volume a:" + volumeRoot + "lost added Volume a:" + volumeRoot + "new]"
	if got := fmt.Sprint(w.goal.changes(w.seen)); got != changes {
		t.Errorf("changes: %s", got)
	}
	expectPasses(t, w.run(nil), "undoing: stop new, remove new", "restoring volumes: restore lost", "finished")
}

func TestPodsStayParkedWhileTheirVolumesAreRestored(t *testing.T) {
	w := newWorld(t, objects{"pods/ns/p": podOnA("p", withClaim)}, nil, volumeRoot+"v")
	w.done.allVolumesStale = true
	expectPasses(t, w.run(nil), "undoing: park pods/ns/p", "restoring volumes: restore v", "undoing: put pods/ns/p", "finished")
}

func TestDeletedVolumeIsReplacedAndItsPodsRestart(t *testing.T) {
	const claim = claims + "ns/c"
	terminatingClaim := objects{claim: manifest("PersistentVolumeClaim", "c", terminating, "")}
	both := []types.UID{"provisioner", "user"}
	for name, c := range map[string]struct {
		policy   string
		changes  objects
		todo     []string
		hasData  bool
		restarts []types.UID
		restores bool
	}{
		"unchanged":               {"Delete", nil, nil, true, nil, false},
		"left by an earlier pass": {"Delete", nil, []string{"pvc-c"}, true, []types.UID{"user"}, true},
		"replaced claim":          {"Delete", objects{claim: manifest("PersistentVolumeClaim", "c", "uid: other", "")}, nil, true, both, true},
		"terminating claim":       {"Delete", terminatingClaim, nil, true, both, true},
		"terminating namespace":   {"Delete", objects{namespaces + "ns": manifest("Namespace", "ns", terminating, "")}, nil, true, both, true},
		"retained volume":         {"Retain", terminatingClaim, nil, true, nil, false},
		"a snapshot without data": {"Delete", terminatingClaim, nil, false, []types.UID{"provisioner"}, false},
	} {
		w := newWorld(t, objects{
			namespaces + "ns":           manifest("Namespace", "ns", "", ""),
			claim:                       manifest("PersistentVolumeClaim", "c", "", ""),
			volumes + "pvc-c":           manifest("PersistentVolume", "pvc-c", "", "spec: {claimRef: {namespace: ns, name: c}, persistentVolumeReclaimPolicy: "+c.policy+"}"),
			"pods/ns/user":              podOnA("user", withClaim),
			"pods/ns/other":             podOnA("other", ""),
			"pods/local-path-storage/p": "{kind: Pod, metadata: {namespace: local-path-storage, uid: provisioner}, spec: {}}",
		}, c.changes, volumeRoot+"pvc-c_ns_c")
		w.seen.todo, w.goal.hasData = c.todo, c.hasData
		p := w.goal.undo(w.seen, w.done, w.goal.compare(w.seen.live))
		restores := len(w.goal.restores(w.seen, w.done)) > 0
		recorded := slices.Contains(slices.Concat(p.todo, c.todo), "pvc-c")
		if got := sets.List(uidsOf(p.parked)); !slices.Equal(got, c.restarts) || restores != c.restores || recorded != c.restores {
			t.Errorf("%s: restores %t, records it %t, and restarts %q", name, restores, recorded, got)
		}
	}
}
