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
	const dir = "/var/local-path-provisioner/pvc-c_ns_c"
	both := []string{provisioner, user}
	for name, c := range map[string]struct {
		policy     string
		changes    objects
		todo, want []string
	}{
		"unchanged":               {"Delete", nil, nil, nil},
		"left by an earlier pass": {"Delete", nil, []string{"pvc-c"}, []string{user}},
		"replaced claim":          {"Delete", objects{claim: manifest("PersistentVolumeClaim", "c", "uid: other", "")}, nil, both},
		"terminating claim":       {"Delete", objects{claim: manifest("PersistentVolumeClaim", "c", terminating, "")}, nil, both},
		"terminating namespace":   {"Delete", objects{namespaces + "ns": manifest("Namespace", "ns", terminating, "")}, nil, both},
		"retained volume":         {"Retain", objects{claim: manifest("PersistentVolumeClaim", "c", terminating, "")}, nil, nil},
	} {
		saved := objects{
			namespaces + "ns": manifest("Namespace", "ns", "", ""),
			claim:             manifest("PersistentVolumeClaim", "c", "", ""),
			volumes + "pvc-c": manifest("PersistentVolume", "pvc-c", "", "spec: {claimRef: {namespace: ns, name: c}, persistentVolumeReclaimPolicy: "+c.policy+"}"),
			user:              manifest("Pod", "user", "", "spec: {"+withClaim+"}"),
			provisioner:       "{kind: Pod, metadata: {namespace: local-path-storage}}",
			"pods/ns/other":   manifest("Pod", "other", "", ""),
		}
		live := saved.state(t)
		maps.Copy(live, c.changes.state(t))
		r := &reset{planner: planner{baseline: newBaseline(saved.state(t))}, from: &source{Info: Info{Nodes: []Node{{Name: "a", Volumes: []string{dir}}}}}}
		seen := &observation{live: live, todo: c.todo, nodes: map[string]nodeState{"a": {volumes: []string{dir}}}}
		restores := r.restores(seen)
		if got := sets.List(r.toRestart(seen, restores)); !slices.Equal(got, c.want) || len(restores) != min(len(c.want), 1) {
			t.Errorf("%s: restores %v and restarts %q, want %q", name, restores, got, c.want)
		}
	}
}
