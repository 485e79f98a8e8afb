package reset

import (
	"fmt"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/store/snapshotfmt"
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
			w.seen.nodes["a"] = nodeState{volumes: []string{test.dir}}
			isReported := len(w.goal.changes(w.seen)) > 0
			results := w.goal.keptVolumes(w.seen)
			results = append(results, w.goal.volumeActions(w.seen, w.extend())...)

			var got VolumeAction
			if i := slices.IndexFunc(results, func(r VolumeResult) bool { return r.Path == test.dir }); i >= 0 {
				got = results[i].Action
			}
			exists := !slices.Contains(w.goal.newVolumes("a", w.seen), test.dir)
			if got != test.want || exists == (test.want == VolumeDeleted) || !exists && !isReported {
				t.Errorf("the result says %q, want %q; it still exists: %t; diff reports it: %t", got, test.want, exists, isReported)
			}
		})
	}
}

func TestMissingVolumesAreRestoredAndNewOnesDeleted(t *testing.T) {
	w := newWorld(t, objects{}, nil, volumeRoot+"saved", volumeRoot+"lost")
	w.seen.nodes["a"] = nodeState{volumes: []string{volumeRoot + "saved", volumeRoot + "new"}}
	const changes = "[deleted Volume a:" + volumeRoot + "lost added Volume a:" + volumeRoot + "new]"
	if got := fmt.Sprint(w.goal.changes(w.seen)); got != changes {
		t.Errorf("changes: %s", got)
	}
	want := []VolumeResult{
		{Action: VolumeDeleted, Node: "a", Path: volumeRoot + "new"},
		{Action: VolumeRestored, Node: "a", Path: volumeRoot + "lost"},
	}
	if got := w.goal.volumeActions(w.seen, w.extend()); !slices.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}

func TestDeletedVolumeIsReplacedAndItsPodsRestart(t *testing.T) {
	const claim = claims + "ns/c"
	terminatingClaim := objects{claim: manifest("PersistentVolumeClaim", "c", terminating, "")}
	volume := func(policy, status string) string {
		return typed("v1", "PersistentVolume", "pvc-c", "", "spec: {claimRef: {namespace: ns, name: c}, persistentVolumeReclaimPolicy: "+policy+"}, status: "+status)
	}
	released := objects{claim: "", volumes + "pvc-c": volume("Delete", "{phase: Released}")}
	for name, c := range map[string]struct {
		policy   string
		changes  objects
		todo     []string
		hasData  bool
		restarts string
		restores bool
	}{
		"unchanged":               {"Delete", nil, nil, true, "", false},
		"left by a killed reset":  {"Delete", nil, []string{"pvc-c"}, true, "user", true},
		"replaced claim":          {"Delete", objects{claim: manifest("PersistentVolumeClaim", "c", "uid: other", "")}, nil, true, "user", true},
		"terminating claim":       {"Delete", terminatingClaim, nil, true, "user", true},
		"terminating namespace":   {"Delete", objects{namespaces + "ns": manifest("Namespace", "ns", terminating, "")}, nil, true, "user", true},
		"released volume":         {"Delete", released, nil, true, "provisioner user", true},
		"retained volume":         {"Retain", terminatingClaim, nil, true, "", false},
		"a snapshot without data": {"Delete", released, nil, false, "provisioner", false},
	} {
		w := newWorld(t, objects{
			namespaces + "ns": manifest("Namespace", "ns", "", ""),
			claim:             manifest("PersistentVolumeClaim", "c", "", "spec: {volumeName: pvc-c}"),
			volumes + "pvc-c": volume(c.policy, "{phase: Bound}"),
			"pods/ns/user":    podOnA("user", withClaim),
			"pods/ns/other":   podOnA("other", ""),
		}.with(operator("provisioner", "{apiGroups: [''], resources: [persistentvolumes], verbs: [delete]}")), c.changes, volumeRoot+"pvc-c_ns_c")
		w.seen.todo, w.goal.hasData = c.todo, c.hasData
		if got := w.restarts(); got != c.restarts || (len(w.plan.restores) > 0) != c.restores {
			t.Errorf("%s: restores %v, and restarts %q", name, w.plan.restores, got)
		}
	}
}

func TestDiffListsChangedData(t *testing.T) {
	for _, tt := range []struct {
		name   string
		change func(*nodeState)
		want   string
	}{
		{name: "nothing", change: func(*nodeState) {}, want: "[]"},
		{name: "a claim", change: func(n *nodeState) { n.listed[0].Fingerprint = "2" }, want: "[changed Volume a:" + dataDir + "]"},
		{name: "an emptyDir", change: func(n *nodeState) { n.listed[1].WithoutLogs = "2" }, want: "[changed Volume a:" + scratchDir + "]"},
		{name: "a log in an emptyDir", change: func(n *nodeState) { n.listed[1].Fingerprint = "2" }, want: "[]"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, n := application(t)
			tt.change(n)
			w.seen.nodes["a"] = *n
			w.seen.hasFingerprints = true

			if got := fmt.Sprint(w.goal.changes(w.seen)); got != tt.want {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

func TestASnapshotWithoutDataKeepsAndNamesItsVolumes(t *testing.T) {
	w, n := application(t)
	n.listed[0].Fingerprint = "2"
	w.seen.nodes["a"] = *n
	w.goal.hasData = false

	if restores := w.extend().restores; len(restores) > 0 {
		t.Errorf("restores %v, want nothing", restores)
	}
	want := []VolumeResult{{Action: VolumeKept, Node: "a", Path: dataDir}}
	if got := w.goal.volumesWithoutData(w.seen); !slices.Equal(got, want) {
		t.Errorf("names %v, want %v", got, want)
	}
}
