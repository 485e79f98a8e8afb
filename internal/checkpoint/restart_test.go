package checkpoint

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/xslices"
)

const (
	ofReplicaSet = "ownerReferences: [{kind: ReplicaSet, name: rs, uid: rs, controller: true}]"
	readyStatus  = "{phase: Running, conditions: [{type: Ready, status: 'True'}]}"
)

func podWith(name, uid, owner, image, status string) string {
	return manifest("Pod", name, "uid: "+uid+", "+owner, fmt.Sprintf("spec: {containers: [{name: c, image: %q}]}, status: %s", image, status))
}

func widget(ready string) string {
	return manifest("Widget", "w", "", "status: {conditions: [{type: Ready, status: '"+ready+"', message: broken}]}")
}

var beforeRestart = objects{
	"pods/ns/op":         podWith("op", "op", ofReplicaSet, "op:dev", readyStatus),
	"pods/ns/bare":       podWith("bare", "bare", "", "docker.io/library/op:dev", readyStatus),
	"pods/ns/done":       podWith("done", "done", "", "op:dev", "{phase: Succeeded}"),
	"pods/ns/other":      podWith("other", "other", "", "op:v1", readyStatus),
	"leases/ns/op":       manifest("Lease", "op", "", "spec: {holderIdentity: op_1}"),
	"leases/ns/other":    manifest("Lease", "other", "", "spec: {holderIdentity: other_1}"),
	"example.com/w/ns/w": widget("True"),
}

func planned(t *testing.T) restartPlan {
	t.Helper()
	return newBaseline(beforeRestart.state(t)).planRestart(beforeRestart.state(t), []string{"docker.io/library/op:dev"})
}

func TestRestartReplacesOnlyThePodsOfTheImage(t *testing.T) {
	plan := planned(t)
	got := xslices.Map(plan.edits, func(e edit) string { return fmt.Sprint(e.key, " deleted=", e.value == nil) })
	want := []string{"pods/ns/bare deleted=false", "pods/ns/op deleted=true", "leases/ns/op deleted=false"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("(-want +got):\n%s", diff)
	}
	if successor := (&object{stored: plan.edits[0].value}); successor.fields().GetUID() == "bare" {
		t.Error("the kubelet would not restart a pod that keeps its UID")
	}
	if diff := cmp.Diff([]string{"ns/done"}, namesOf(plan.finished)); diff != "" {
		t.Error(diff)
	}
}

func TestRestartWaitsForTheSuccessors(t *testing.T) {
	plan := planned(t)
	restarted := maps.Clone(beforeRestart)
	delete(restarted, "pods/ns/op")
	restarted["pods/ns/op2"] = podWith("op2", "op2", ofReplicaSet, "op:dev", readyStatus)
	restarted["pods/ns/bare"] = podWith("bare", "bare2", "", "op:dev", readyStatus)

	for _, test := range []struct {
		change objects
		want   string
	}{
		{nil, ""},
		{objects{"pods/ns/bare": beforeRestart["pods/ns/bare"]}, "Pod ns/bare"},
		{objects{"pods/ns/op2": podWith("op2", "op2", ofReplicaSet, "op:dev", "{phase: Pending}")}, "ReplicaSet ns/rs: pending"},
		{objects{"example.com/w/ns/w": widget("False")}, "Widget ns/w: InProgress: broken"},
		{objects{"leases/ns/op": manifest("Lease", "op", "", "spec: {holderIdentity: ''}")}, "Lease ns/op: no holder yet"},
		{objects{"pods/ns/op2": podWith("op2", "op2", ofReplicaSet, "op:dev", "{containerStatuses: [{name: c, restartCount: 3}]}")}, "container c of pod ns/op2 keeps crashing"},
	} {
		changed := maps.Clone(restarted)
		maps.Copy(changed, test.change)
		live := changed.state(t)
		got := plan.unready(live) + plan.unelected(live)
		if err := plan.crashLoop(live); err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, test.want) || (got == "") != (test.want == "") {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}
