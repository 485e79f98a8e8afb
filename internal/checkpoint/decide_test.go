package checkpoint

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"
)

// world is a cluster with one node, "a", on which passes take effect at once.
type world struct {
	goal goal
	seen *observation
	done progress
}

// newWorld returns a cluster that has changed since a checkpoint. An empty change deletes an object.
func newWorld(t *testing.T, saved, changes objects, savedDirs ...string) *world {
	t.Helper()
	live := maps.Clone(saved)
	maps.Copy(live, changes)
	maps.DeleteFunc(live, func(_, text string) bool { return text == "" })
	info := Info{Nodes: []Node{{Name: "a", Volumes: savedDirs}}}
	return &world{
		goal: goal{newBaseline(saved.state(t)), info.savedVolumes()},
		seen: &observation{at: time.Unix(0, 0), live: live.state(t), nodes: map[string]nodeState{"a": {volumes: slices.Clone(savedDirs)}}},
	}
}

// step runs one pass, which takes a second.
func (w *world) step() pass {
	p := w.goal.decide(w.seen, w.done, 0)
	for _, e := range p.edits {
		delete(w.seen.live, e.key)
		if e.value != nil {
			w.seen.live.add(root+e.key, e.value)
		}
	}
	c, n := p.cleanups["a"], w.seen.nodes["a"]
	n.pods = slices.DeleteFunc(n.pods, func(uid types.UID) bool { return slices.Contains(c.stop, string(uid)) })
	n.volumes = sets.List(sets.New(n.volumes...).Delete(c.remove...).Insert(c.restore...))
	w.seen.nodes["a"] = n
	w.done = w.done.after(p, w.seen.at)
	w.seen.at = w.seen.at.Add(time.Second)
	return p
}

// run returns a summary of each pass until the loop ends. It calls react after each pass.
func (w *world) run(react func()) []string {
	var lines []string
	for range 2 * maxPasses {
		p := w.step()
		lines = append(lines, summary(p))
		if p.phase == finished || p.phase == fighting || p.phase == needsHardReset {
			break
		}
		if react != nil {
			react()
		}
	}
	return lines
}

func summary(p pass) string {
	var parts []string
	for _, e := range p.edits {
		switch {
		case e.value == nil:
			parts = append(parts, "delete "+e.key)
		case strings.Contains(string(e.value), parkedScheduler):
			parts = append(parts, "park "+e.key)
		case strings.Contains(string(e.value), `"holderIdentity":""`):
			parts = append(parts, "release "+e.key)
		default:
			parts = append(parts, "put "+e.key)
		}
	}
	c := p.cleanups["a"]
	for i, list := range [][]string{c.stop, c.remove, c.restore} {
		for _, name := range list {
			parts = append(parts, []string{"stop ", "remove ", "restore "}[i]+strings.TrimPrefix(name, volumeRoot))
		}
	}
	if p.reason != "" {
		parts = append(parts, p.reason)
	}
	return strings.TrimSuffix(fmt.Sprintf("%s: %s", p.phase, strings.Join(parts, ", ")), ": ")
}

func expectPasses(t *testing.T, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("passes (-want +got):\n%s", diff)
	}
}

func podOnA(name, spec string) string {
	return manifest("Pod", name, "uid: "+name, "spec: {nodeName: a, "+spec+"}")
}

func TestPhases(t *testing.T) {
	saved := objects{"namespaces/ns": manifest("Namespace", "ns", "uid: ns", ""), "pods/ns/p": podOnA("p", "")}
	for name, test := range map[string]struct {
		changes objects
		want    []string
	}{
		"no change":           {nil, []string{"finished"}},
		"only an Event":       {objects{"events/ns/e": "{}"}, []string{"finished: delete events/ns/e"}},
		"a new pod":           {objects{"pods/ns/new": podOnA("new", "")}, []string{"undoing: delete pods/ns/new, stop new", "finished"}},
		"a deleted pod":       {objects{"pods/ns/p": ""}, []string{"undoing: park pods/ns/p", "undoing: put pods/ns/p", "finished"}},
		"a deleted namespace": {objects{"namespaces/ns": ""}, []string{"needs a hard reset: Namespace ns/ns was deleted, and controllers remember its UID"}},
	} {
		t.Run(name, func(t *testing.T) { expectPasses(t, newWorld(t, saved, test.changes).run(nil), test.want...) })
	}
}

func TestBrokenControlPlane(t *testing.T) {
	w := newWorld(t, objects{}, nil)
	w.seen.live, w.seen.broken = nil, "etcd does not respond"
	for downFor, want := range map[time.Duration]phase{apiTimeout: waiting, apiTimeout + 1: needsHardReset} {
		if p := w.goal.decide(w.seen, w.done, downFor); p.phase != want || p.reason != w.seen.broken || w.done.after(p, time.Time{}).compared {
			t.Errorf("after %s: %s", downFor, summary(p))
		}
	}
	w.seen.nodes["a"] = nodeState{halfRestored: true}
	expectPasses(t, w.run(nil), "needs a hard reset: an earlier reset was interrupted")
}

func TestPodsThatUseRestoredConfigurationRestart(t *testing.T) {
	const configMap, secret = "configmaps/ns/c", "secrets/ns/s"
	saved := objects{
		configMap: manifest("ConfigMap", "c", "", "data: {k: saved}"), secret: "k8s:enc:1",
		"pods/ns/mount":     podOnA("mount", "volumes: [{configMap: {name: c}}]"),
		"pods/ns/projected": podOnA("projected", "volumes: [{projected: {sources: [{secret: {name: s}}, {configMap: {name: optional}}]}}]"),
		"pods/ns/env":       podOnA("env", "initContainers: [{env: [{valueFrom: {secretKeyRef: {name: s}}}]}]"),
		"pods/ns/envfrom":   podOnA("envfrom", "containers: [{envFrom: [{configMapRef: {name: c}}]}]"),
		"pods/other/mount":  "{kind: Pod, metadata: {name: mount, namespace: other}, spec: {volumes: [{configMap: {name: c}}]}}",
	}
	for name, test := range map[string]struct {
		changes objects
		want    []types.UID
	}{
		"changed data":        {objects{configMap: manifest("ConfigMap", "c", "", "data: {k: changed}")}, []types.UID{"envfrom", "mount"}},
		"a deleted ConfigMap": {objects{configMap: ""}, []types.UID{"envfrom", "mount"}},
		"an encrypted Secret": {objects{secret: "k8s:enc:2"}, []types.UID{"env", "projected"}},
		"an optional one":     {objects{"configmaps/ns/optional": manifest("ConfigMap", "optional", "", "")}, []types.UID{"projected"}},
		"only a label":        {objects{configMap: manifest("ConfigMap", "c", "labels: {a: b}", "data: {k: saved}")}, []types.UID{}},
	} {
		if got := sets.List(uidsOf(newWorld(t, saved, test.changes).step().parked)); !slices.Equal(got, test.want) {
			t.Errorf("%s restarts %q, want %q", name, got, test.want)
		}
	}
}

func TestLeases(t *testing.T) {
	const key = "leases/ns/l"
	heldBy := func(holder, renewed string) string {
		return manifest("Lease", "l", "", "spec: {holderIdentity: "+holder+", renewTime: '"+renewed+"'}")
	}
	for name, test := range map[string]struct {
		holder  string
		changes objects
		want    []string
	}{
		"renewed":                  {"op-1_x", objects{key: heldBy("op-1_x", "2")}, []string{"finished"}},
		"another replica leads":    {"op-1_x", objects{key: heldBy("op-10_y", "2")}, []string{"finished"}},
		"the test took it":         {"op-1_x", objects{key: heldBy("test", "2")}, []string{"finished: release " + key}},
		"another replica restarts": {"op-10_x", objects{"pods/ns/op-1": ""}, []string{"undoing: park pods/ns/op-1", "undoing: put pods/ns/op-1", "finished"}},
		"the leader restarts": {
			"op-1_x",
			objects{"pods/ns/op-1": ""},
			[]string{"undoing: release " + key + ", park pods/ns/op-1", "undoing: put pods/ns/op-1", "finished"},
		},
		"a leader on the host network restarts": {
			"a_x",
			objects{"pods/ns/agent": ""},
			[]string{"undoing: release " + key + ", park pods/ns/agent", "undoing: put pods/ns/agent", "finished"},
		},
		"no pod holds it, and it is renewed": {"cron", objects{key: heldBy("cron", "2")}, []string{"finished"}},
		"no pod holds it, and it is changed": {"cron", objects{key: heldBy("test", "2")}, []string{"undoing: put " + key, "finished"}},
		"no pod holds it, and it is deleted": {"cron", objects{key: ""}, []string{"undoing: put " + key, "finished"}},
	} {
		t.Run(name, func(t *testing.T) {
			saved := objects{
				key: heldBy(test.holder, "1"), "pods/ns/op-1": podOnA("op-1", ""), "pods/ns/op-10": podOnA("op-10", ""),
				"pods/ns/agent": podOnA("agent", "hostNetwork: true"),
			}
			expectPasses(t, newWorld(t, saved, test.changes).run(nil), test.want...)
		})
	}
}

func TestOperatorThatRedoesItsWork(t *testing.T) {
	const work = "configmaps/ns/work"
	saved := objects{"example.com/databases/ns/db": manifest("Database", "db", "uid: db", "")}
	by := func(manager string) objects {
		return objects{work: manifest("ConfigMap", "work", "ownerReferences: [{uid: db}], managedFields: [{manager: "+manager+"}]", "")}
	}
	const undo, watch = "undoing: delete " + work, "waiting: operators to react"

	t.Run("is named, even if it is slow", func(t *testing.T) {
		w := newWorld(t, saved, by("operator"))
		got := w.run(func() {
			if w.seen.at.Unix()%2 == 0 {
				maps.Copy(w.seen.live, by("operator").state(t))
			}
		})
		expectPasses(t, got, undo, watch, undo, watch, undo, watch, `fighting a controller: the controller "operator" keeps making this change: added ConfigMap ns/work`)
	})
	t.Run("may not", func(t *testing.T) {
		expectPasses(t, newWorld(t, saved, by("operator")).run(nil), undo, watch, "finished")
	})
	t.Run("is not awaited if a test changed its resource", func(t *testing.T) {
		changes := by("operator")
		changes["example.com/databases/ns/db"] = manifest("Database", "db", "uid: db", "spec: {size: 2}")
		expectPasses(t, newWorld(t, saved, changes).run(nil), undo+", put example.com/databases/ns/db", "finished")
	})
	t.Run("is restarted if it is part of Kubernetes", func(t *testing.T) {
		w := newWorld(t, saved, by("kube-controller-manager"))
		got := w.run(func() { maps.Copy(w.seen.live, by("kube-controller-manager").state(t)) })
		expectPasses(t, got, append(slices.Repeat([]string{undo}, maxPasses), "needs a hard reset: controllers keep making changes: added ConfigMap ns/work")...)
	})
}

func TestStatusIsRestoredOnce(t *testing.T) {
	const key = "example.com/databases/ns/db"
	computed := objects{key: manifest("Database", "db", "", "status: {syncs: 2}")}
	w := newWorld(t, objects{key: manifest("Database", "db", "", "status: {syncs: 1}")}, computed)
	got := w.run(func() { maps.Copy(w.seen.live, computed.state(t)) })
	expectPasses(t, got, "undoing: put "+key, "waiting: operators to react", "finished")
}

func TestOnlyTheWrittenPartOfAStatusIsRestored(t *testing.T) {
	node := func(ready, custom, capacity string) objects {
		return objects{"minions/a": manifest("Node", "a", "",
			"status: {conditions: [{type: Ready, status: '"+ready+"'}, {type: Mine, status: '"+custom+"'}], capacity: {"+capacity+"}}")}
	}
	w := newWorld(t, node("False", "False", "cpu: '1', example.com/a: '1'"), node("True", "True", "cpu: '2', example.com/b: '1'"))
	const change = "changed Node ns/a (status.capacity.example.com/a, status.capacity.example.com/b, status.conditions)"
	if got := fmt.Sprint(w.goal.changes(w.seen)); got != "["+change+"]" {
		t.Errorf("changes: %s", got)
	}
	w.step()
	want := node("True", "False", "cpu: '2', example.com/a: '1'").state(t)["minions/a"].status()
	if diff := cmp.Diff(want, w.seen.live["minions/a"].status()); diff != "" {
		t.Errorf("status (-want +got):\n%s", diff)
	}
}

func TestRestartedPodKeepsTheConditionsThatClientsWrote(t *testing.T) {
	saved := objects{"pods/ns/p": manifest("Pod", "p", "uid: p", "spec: {nodeName: a}, status: {conditions: [{type: Initialized}, {type: Mine}]}")}
	w := newWorld(t, saved, objects{"pods/ns/p": ""})
	w.run(nil)
	if got := fmt.Sprint(w.seen.live["pods/ns/p"].status()["conditions"]); got != "[map[type:Mine]]" {
		t.Errorf("conditions: %s", got)
	}
}
