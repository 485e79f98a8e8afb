package reset

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

// world is a cluster with one node, "a", on which edits take effect at once.
type world struct {
	goal goal
	seen *observation
	plan plan
}

// newWorld returns a cluster that has changed since a checkpoint. An empty change deletes an object.
func newWorld(t *testing.T, saved, changes objects, savedDirs ...string) *world {
	t.Helper()
	info := Info{Nodes: []Node{{Name: "a", Volumes: savedDirs}}}
	return &world{
		goal: goal{newBaseline(saved.state(t)), info.savedVolumes(), "ID"},
		seen: &observation{at: time.Unix(0, 0), live: saved.with(changes).state(t), nodes: map[string]nodeState{"a": {volumes: slices.Clone(savedDirs)}}},
		plan: plan{policy: RestartNone},
	}
}

// with returns a changed copy. An empty change deletes an object.
func (o objects) with(changes objects) objects {
	changed := objects{}
	maps.Copy(changed, o)
	maps.Copy(changed, changes)
	maps.DeleteFunc(changed, func(_, text string) bool { return text == "" })
	return changed
}

func (w *world) extend() plan {
	w.plan = w.goal.extend(w.plan, w.seen)
	return w.plan
}

// restarts returns the names of the pods that a reset would start again.
func (w *world) restarts() string {
	return strings.Join(xslices.Map(sets.List(w.extend().restarts), func(key string) string { return key[strings.LastIndex(key, "/")+1:] }), " ")
}

// ofKluster is the metadata of a pod that is not the user's.
const ofKluster = "managedFields: [{manager: kluster, operation: Apply}]"

func systemPod(name, spec string) string { return podWith(name, ofKluster, spec, "{}") }

// reset plans and writes as a reset does, and returns one line for each write that is not empty.
func (w *world) reset() []string {
	w.extend()
	lines := []string{w.write(w.goal.saved.removals(w.seen.live, w.plan))}
	w.extend()
	lines = append(lines, w.write(w.goal.saved.edits(w.seen.live, w.plan)))
	for _, wave := range w.goal.saved.waves(w.plan) {
		lines = append(lines, w.write(xslices.Map(wave, w.goal.saved.unpark)))
	}
	return slices.DeleteFunc(lines, func(line string) bool { return line == "" })
}

func (w *world) write(edits []edit) string {
	var parts []string
	for _, e := range edits {
		delete(w.seen.live, e.key)
		verb := "put"
		switch {
		case slices.Contains(controllerLeases, e.key):
			continue
		case e.value == nil:
			verb = "delete"
		case strings.Contains(string(e.value), parkedScheduler):
			verb = "park"
		case strings.Contains(string(e.value), `"holderIdentity":""`):
			verb = "release"
		}
		if e.value != nil {
			w.seen.live.add(root+e.key, e.value)
		}
		parts = append(parts, verb+" "+e.key)
	}
	return strings.Join(parts, ", ")
}

func expectWrites(t *testing.T, got []string, want ...string) {
	t.Helper()
	if diff := cmp.Diff(strings.Join(want, "\n"), strings.Join(got, "\n")); diff != "" {
		t.Errorf("writes (-want +got):\n%s", diff)
	}
}

const readyStatus = "{phase: Running, conditions: [{type: Ready, status: 'True'}]}"

func podOnA(name, spec string) string {
	return manifest("Pod", name, "uid: "+name, "spec: {nodeName: a, "+spec+"}")
}

func podWith(name, metadata, spec, status string) string {
	return manifest("Pod", name, "uid: "+name+", "+metadata, "spec: {nodeName: a, "+spec+"}, status: "+status)
}

// typed returns an object in namespace ns with an apiVersion.
func typed(apiVersion, kind, name, metadata, fields string) string {
	return manifest(kind, name, metadata, "apiVersion: "+apiVersion+", "+fields)
}

// operator returns a pod whose ServiceAccount has one rule in all namespaces.
func operator(name, rule string) objects {
	return objects{
		pods + "ns/" + name:        podWith(name, "", "serviceAccountName: "+name, readyStatus),
		clusterRoles + name:        fmt.Sprintf("{rules: [%s]}", rule),
		clusterRoleBindings + name: fmt.Sprintf("{roleRef: {kind: ClusterRole, name: %s}, subjects: [{kind: ServiceAccount, name: %[1]s, namespace: ns}]}", name),
	}
}

const everything = "{apiGroups: ['*'], resources: ['*'], verbs: ['*']}"
