package checkpoint

import (
	"maps"
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/util/sets"
)

func TestDeletedVolumeIsReplacedAndItsPodsRestart(t *testing.T) {
	const claim, user, provisioner = claims + "ns/c", "pods/ns/user", "pods/local-path-storage/p"
	const terminating = "deletionTimestamp: '2026-01-01T00:00:00Z'"
	for name, c := range map[string]struct {
		policy  string
		changes objects
		want    bool
	}{
		"unchanged":             {"Delete", nil, false},
		"replaced claim":        {"Delete", objects{claim: manifest("PersistentVolumeClaim", "c", "uid: other", "")}, true},
		"terminating claim":     {"Delete", objects{claim: manifest("PersistentVolumeClaim", "c", terminating, "")}, true},
		"terminating namespace": {"Delete", objects{namespaces + "ns": manifest("Namespace", "ns", terminating, "")}, true},
		"retained volume":       {"Retain", objects{claim: manifest("PersistentVolumeClaim", "c", terminating, "")}, false},
	} {
		saved := objects{
			namespaces + "ns": manifest("Namespace", "ns", "", ""),
			claim:             manifest("PersistentVolumeClaim", "c", "", ""),
			volumes + "pvc-c": manifest("PersistentVolume", "pvc-c", "", "spec: {claimRef: {namespace: ns, name: c}, persistentVolumeReclaimPolicy: "+c.policy+"}"),
			user:              manifest("Pod", "user", "", "spec: {"+withClaim+"}"),
			provisioner:       "{kind: Pod, metadata: {namespace: local-path-storage}}",
			"pods/ns/other":   manifest("Pod", "other", "", ""),
		}
		r, live := &reset{planner: planner{baseline: newBaseline(saved.state(t))}}, saved.state(t)
		maps.Copy(live, c.changes.state(t))
		var want []string
		if c.want {
			want = []string{provisioner, user}
		}
		if got := sets.List(r.toRestart(live)); !slices.Equal(got, want) {
			t.Errorf("%s: restarts %q, want %q", name, got, want)
		}
		if deleted := r.deletedVolumes(live); deleted.hasDir("/root/pvc-c_ns_c") != c.want || deleted.hasDir("/root/pvc-d") {
			t.Errorf("%s: deleted volumes are %v", name, deleted)
		}
	}
}
