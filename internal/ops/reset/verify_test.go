package reset

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/store/etcddb"
)

// verified resets a cluster, and then shows the verifier the changes of each second until it decides.
func verified(t *testing.T, saved, changes objects, at func(second int) objects) string {
	t.Helper()
	w := newWorld(t, saved, changes)
	v := newVerifier(w.goal, w.extend(), time.Unix(0, 0))
	var why string
	for second := range 100 {
		var err error
		why, err = v.next(&observation{at: time.Unix(int64(second), 0), live: saved.with(at(second)).state(t)})
		switch {
		case err != nil:
			return fmt.Sprintf("gives up after %ds: %v", second, err)
		case why == "":
			return strings.TrimSpace(fmt.Sprintf("done after %ds %s", second, v.busy))
		}
	}
	return "waits: " + why
}

func always(changes objects) func(int) objects { return func(int) objects { return changes } }

func bundle(ca string) objects {
	return objects{"configmaps/ns/ca": typed("v1", "ConfigMap", "ca", "managedFields: [{manager: hook}]", "data: {ca: x"+ca+"}")}
}

func TestOnlyTheWorkOfRestartedPodsMayDiffer(t *testing.T) {
	const redone = `gives up after 11s: the controller "hook" keeps making this change: changed ConfigMap ns/ca (data.ca)`
	counter := func(n int) objects {
		return objects{"example.com/w/ns/w": typed("example.com/v1", "W", "w", "", fmt.Sprintf("status: {syncs: %d}", n))}
	}
	deleted := objects{"pods/ns/hook": ""}
	for name, test := range map[string]struct {
		rule    string
		changes objects
		at      func(int) objects
		want    string
	}{
		"a pod that cannot write":          {"", deleted, always(nil), "done after 0s"},
		"a writer that writes nothing":     {everything, deleted, always(nil), "done after 2s"},
		"a writer that writes twice":       {everything, deleted, func(s int) objects { return bundle(fmt.Sprint(min(s, 1))) }, "done after 3s"},
		"a status that never rests":        {everything, deleted, counter, "done after 2s"},
		"a writer that never rests":        {everything, deleted, func(s int) objects { return bundle(fmt.Sprint(s)) }, "done after 31s changed ConfigMap ns/ca (data.ca)"},
		"a writer outside the cluster":     {"", bundle("1"), always(bundle("1")), redone},
		"the same, beside another writer":  {"{apiGroups: [''], resources: [secrets], verbs: ['*']}", deleted, always(bundle("1")), redone},
		"a dirty status":                   {"", counter(1), always(counter(1)), "gives up after 11s: something keeps making this change: changed W ns/w (status.syncs)"},
		"an operator that corrects itself": {"", counter(1), func(s int) objects { return counter(max(3-s, 0)) }, "done after 4s"},
	} {
		saved := operator("hook", test.rule).with(bundle("")).with(counter(0))
		if got := verified(t, saved, test.changes, test.at); got != test.want {
			t.Errorf("%s: got %q, want %q", name, got, test.want)
		}
	}
}

func TestAResetWaitsForWhatWasReady(t *testing.T) {
	pod := func(address string) string {
		return podWith("p", "", "restartPolicy: Always", "{podIPs: [{ip: "+address+"}], conditions: [{type: Ready, status: 'True'}]}")
	}
	slice := func(endpoints string) string {
		return manifest("EndpointSlice", "s", "labels: {kubernetes.io/service-name: s, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}", "endpoints: ["+endpoints+"]")
	}
	const endpoint = "{addresses: [10.0.0.1], targetRef: {kind: Pod, uid: p}}"
	replicas := func(status string) string {
		return typed("apps/v1", "ReplicaSet", "rs", "generation: 1", "spec: {replicas: 1}, status: {replicas: 1, fullyLabeledReplicas: 1, "+status+"}")
	}
	node := func(ready, capacity string) string {
		return manifest("Node", "a", "", "status: {capacity: {"+capacity+"}, conditions: [{type: Ready, status: '"+ready+"', message: why}]}")
	}
	saved := objects{
		"pods/ns/p": pod("10.0.0.1"), services + "ns/s": "{}", "endpointslices/ns/s": slice(endpoint), "minions/a": node("True", ""),
		"replicasets/ns/rs": replicas("observedGeneration: 1, readyReplicas: 1, availableReplicas: 1"),
		"leases/ns/l":       manifest("Lease", "l", "", "spec: {holderIdentity: p_1}"),
	}
	for _, test := range []struct {
		live objects
		want string
	}{
		{nil, "done after 0s"},
		{objects{"minions/a": node("False", "")}, "waits: Node ns/a"},
		{objects{"minions/a": node("True", "example.com/removed: '0'")}, "done after 0s"},
		{objects{"pods/ns/p": podWith("p", "", "restartPolicy: Always", "{phase: Pending}")}, "waits: Pod ns/p: pending"},
		{objects{"pods/ns/p": podWith("p", "", "restartPolicy: Always", "{phase: Failed}"), "endpointslices/ns/s": slice("")}, "gives up after 11s: Pod ns/p does not run"},
		{objects{"pods/ns/p": pod("10.0.0.2")}, "waits: EndpointSlice ns/s: has an outdated endpoint"},
		{objects{"endpointslices/ns/s": slice(endpoint + ", {targetRef: {kind: Pod, uid: gone}}")}, "waits: EndpointSlice ns/s: has an outdated endpoint"},
		{objects{"endpointslices/ns/s": slice("")}, "waits: Pod ns/p: not yet an endpoint"},
		{objects{"replicasets/ns/rs": replicas("readyReplicas: 1, availableReplicas: 1")}, "waits: the controller manager has not started yet"},
		{objects{"replicasets/ns/rs": replicas("observedGeneration: 1")}, "waits: ReplicaSet ns/rs: Available: 0/1"},
		{objects{"leases/ns/l": manifest("Lease", "l", "", "spec: {holderIdentity: ''}")}, "done after 10s"},
	} {
		if got := verified(t, saved, objects{"pods/ns/p": ""}, always(test.live)); !strings.HasPrefix(got, test.want) {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}

func TestAResetGivesUpOnAUnitThatDoesNotRun(t *testing.T) {
	w := newWorld(t, objects{}, nil)
	w.seen.nodes["a"] = nodeState{Node: agentapi.Node{StoppedUnits: []string{"kubelet.service"}}}
	v := newVerifier(w.goal, w.plan, w.seen.at)
	for _, wantsError := range []bool{false, true} {
		if why, err := v.next(w.seen); why != "kubelet.service on a is not running" || (err != nil) != wantsError {
			t.Errorf("got %q, %v", why, err)
		}
		w.seen.at = w.seen.at.Add(brokenTimeout + time.Second)
	}
}

// resetOf returns a reset to a checkpoint whose pods have done some work.
func resetOf(t *testing.T, saved objects, done work, live objects) *reset {
	t.Helper()
	from := &source{db: &etcddb.DB{}, work: done}
	for key, o := range saved.state(t) {
		from.db.Add(root+key, o.stored)
	}
	r := &reset{from: from, work: done, goal: from.goal(done), seen: &observation{live: live.state(t)}}
	r.extendPlan()
	return r
}

func TestWorkCountsUntilAWorkerStartsAgain(t *testing.T) {
	saved := operator("hook", "{apiGroups: [''], resources: [configmaps, secrets], verbs: ['*']}").with(objects{"pods/ns/plain": podWith("plain", ofKluster, "", readyStatus)}).with(bundle("saved"))
	worked := saved.with(bundle("new")).with(objects{"secrets/ns/random-1": typed("v1", "Secret", "random-1", "", "")})
	line := encode.JSON(workFile{Version, "ID", newBaseline(saved.state(t)).workIn(worked.state(t))})
	if other := decodeWork(line, "other"); other != nil {
		t.Errorf("the work applies to another checkpoint: %v", other)
	}
	for deleted, want := range map[string][]string{
		"":      nil,
		"plain": {"deleted Pod ns/plain"},
		"hook":  {"changed ConfigMap ns/ca (data.ca)", "deleted Pod ns/hook", "added Secret ns/random-1"},
	} {
		r := resetOf(t, saved, decodeWork(line, "ID"), worked.with(objects{"pods/ns/" + deleted: ""}))
		if got := Summarize(r.goal.changes(r.seen)); !slices.Equal(got, want) {
			t.Errorf("after deleting %q, a reset undoes %q, want %q", deleted, got, want)
		}
	}
}

// Later releases must keep reading this file.
func TestDecodeWorkVersion1(t *testing.T) {
	got := decodeWork([]byte(`{"version":1,"checkpoint":"X","objects":{"secrets/ns/new":"e30=","secrets/ns/gone":null}}`), "X")
	if saved := got.applyTo(objects{"secrets/ns/gone": "{}"}.state(t)); len(saved) != 1 || string(saved["secrets/ns/new"].stored) != "{}" {
		t.Errorf("got %v", got)
	}
}

func TestEachLeftoverNeedsItsOwnWriter(t *testing.T) {
	rule := func(resource string) string { return "{apiGroups: [''], resources: [" + resource + "], verbs: ['*']}" }
	saved := operator("hook", rule("configmaps")).with(operator("speaker", rule("secrets")))
	saved["pods/ns/speaker"] = podWith("speaker", ofKluster, "serviceAccountName: speaker", readyStatus)
	secret := objects{"secrets/ns/s": typed("v1", "Secret", "s", "", "")}
	widget := objects{"example.com/w/ns/w": typed("example.com/v1", "W", "w", "", "")}
	for name, c := range map[string]struct {
		ofTest, left objects
		want         string
	}{
		"the work of a restarted pod":         {left: bundle("1")},
		"a reaction to the restart":           {left: secret},
		"an object of the test that is back":  {ofTest: secret, left: secret, want: "added Secret ns/s"},
		"a foreign write beside allowed ones": {left: bundle("1").with(secret).with(widget), want: "added W ns/w"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, saved, objects{"pods/ns/hook": ""})
			v := newVerifier(w.goal, w.extend(), w.seen.at)
			v.found = saved.with(c.ofTest).state(t)
			var got []string
			for _, d := range v.withoutWork(w.goal.saved.reported(saved.with(c.left).state(t))) {
				got = append(got, d.change().String())
			}
			if strings.Join(got, ", ") != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}
