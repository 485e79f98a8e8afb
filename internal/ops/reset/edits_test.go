package reset

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/encoding/protowire"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

// objects maps keys to YAML. A value that starts with "k8s:enc:" is stored as it is.
type objects map[string]string

func (o objects) state(t *testing.T) state {
	t.Helper()
	s := state{}
	for key, text := range o {
		value, err := yaml.YAMLToJSON([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if strings.HasPrefix(text, "k8s:enc:") {
			value = []byte(text)
		}
		s.add(root+key, value)
	}
	return s
}

// manifest returns an object in namespace ns, with extra metadata and other fields.
func manifest(kind, name, metadata, fields string) string {
	return fmt.Sprintf("{kind: %s, metadata: {name: %s, namespace: ns, %s}, %s}", kind, name, metadata, fields)
}

const (
	ownedByJob = "ownerReferences: [{kind: Job, uid: j, controller: true}]"
	withClaim  = "volumes: [{name: v, persistentVolumeClaim: {claimName: c}}]"
)

func TestCompare(t *testing.T) {
	service := manifest("Service", "s", "", "spec: {selector: {a: b}}")
	slice := manifest("EndpointSlice", "s-1", "labels: {kubernetes.io/service-name: s, endpointslice.kubernetes.io/managed-by: endpointslice-controller.k8s.io}", "")
	for name, c := range map[string]struct {
		saved, live objects
		changes     []string
		edits       int
	}{
		"added, changed and deleted": {
			objects{"configmaps/ns/a": manifest("ConfigMap", "a", "", "data: {k: x}"), "configmaps/ns/b": manifest("ConfigMap", "b", "", "")},
			objects{"configmaps/ns/a": manifest("ConfigMap", "a", "labels: {l: v}", "data: {k: z}"), "configmaps/ns/c": manifest("ConfigMap", "c", "", "")},
			[]string{"changed ConfigMap ns/a (data.k, metadata.labels.l)", "deleted ConfigMap ns/b", "added ConfigMap ns/c"},
			3,
		},
		"recreated": {
			objects{"configmaps/ns/a": manifest("ConfigMap", "a", "uid: a", "")},
			objects{"configmaps/ns/a": manifest("ConfigMap", "a", "uid: b", "")},
			[]string{"changed ConfigMap ns/a (metadata.uid)"},
			1,
		},
		"encrypted": {objects{"secrets/ns/a": "k8s:enc:1"}, objects{"secrets/ns/a": "k8s:enc:2"}, []string{"changed Secret ns/a (encrypted content)"}, 1},
		"the status of a custom resource": {
			objects{"example.com/w/ns/a": manifest("W", "a", "", "status: {a: 1}")},
			objects{"example.com/w/ns/a": manifest("W", "a", "", "status: {a: 2}")},
			[]string{"changed W ns/a (status.a)"},
			1,
		},
		"a timestamp in a status is restored, but not reported": {
			objects{"example.com/w/ns/a": manifest("W", "a", "", "status: {c: [{at: '2026-01-01T00:00:00Z'}]}")},
			objects{"example.com/w/ns/a": manifest("W", "a", "", "status: {c: [{at: '2026-01-01T00:00:09Z'}]}")},
			nil, 1,
		},
		"the status of a pod is left alone": {
			objects{"pods/ns/a": manifest("Pod", "a", "", "status: {phase: Pending}")}, objects{"pods/ns/a": manifest("Pod", "a", "", "status: {phase: Running}")}, nil, 0,
		},
		"new events and leases are removed, but not reported": {
			nil, objects{"events/ns/a": "{}", "leases/ns/a": "{}", "leases/kube-node-lease/a": "{}"}, nil, 2,
		},
		"condition taints": {
			objects{"minions/a": manifest("Node", "a", "", "spec: {}")},
			objects{"minions/a": manifest("Node", "a", "", "spec: {taints: [{key: node.kubernetes.io/not-ready}]}")},
			nil, 0,
		},
		"other taints": {
			objects{"minions/a": manifest("Node", "a", "", "spec: {}")},
			objects{"minions/a": manifest("Node", "a", "", "spec: {taints: [{key: mine}]}")},
			[]string{"changed Node ns/a (spec.taints)"},
			1,
		},
		"endpoints of a saved Service": {objects{"services/specs/ns/s": service}, objects{"services/specs/ns/s": service, "endpointslices/ns/s-1": slice}, nil, 0},
		"endpoints of a new Service":   {nil, objects{"endpointslices/ns/s-1": slice}, []string{"added EndpointSlice ns/s-1"}, 1},
		"an unfinished Job with a TTL": {
			objects{"jobs/ns/j": manifest("Job", "j", "uid: j", "spec: {ttlSecondsAfterFinished: 1, suspend: true}")},
			objects{"jobs/ns/j": manifest("Job", "j", "uid: j", "spec: {ttlSecondsAfterFinished: 1}")},
			[]string{"changed Job ns/j (spec.suspend)"},
			1,
		},
		"the runs of a saved CronJob are removed, but not reported": {
			objects{"cronjobs/ns/c": manifest("CronJob", "c", "uid: c", "")},
			objects{
				"cronjobs/ns/c": manifest("CronJob", "c", "uid: c", ""),
				"jobs/ns/j":     manifest("Job", "j", "ownerReferences: [{kind: CronJob, uid: c, controller: true}]", ""),
				"pods/ns/p":     manifest("Pod", "p", "ownerReferences: [{kind: Job, name: j, controller: true}]", ""),
			},
			nil, 2,
		},
		"expired Jobs and tokens": {
			objects{
				"jobs/ns/j": manifest("Job", "j", "uid: j", "spec: {ttlSecondsAfterFinished: 1}, status: {conditions: [{type: Complete}]}"), "pods/ns/p": manifest("Pod", "p", "uid: p, "+ownedByJob, ""),
				"secrets/kube-system/bootstrap-token-a": "{}",
			},
			objects{"pods/ns/p": manifest("Pod", "p", "uid: p, "+ownedByJob, "")},
			nil, 0,
		},
	} {
		t.Run(name, func(t *testing.T) {
			p, live := newBaseline(c.saved.state(t)), c.live.state(t)
			differences := p.compare(live)
			if diff := cmp.Diff(c.changes, xslices.Map(changesOf(differences), Change.String)); diff != "" {
				t.Error(diff)
			}
			if edits := p.edits(live, plan{}); len(edits) != c.edits {
				t.Errorf("got %d edits, want %d", len(edits), c.edits)
			}
		})
	}
}

func TestDeletedPodIsParkedAndThenStartsAsNew(t *testing.T) {
	const key = "pods/ns/p"
	w := newWorld(t, objects{key: podWith("p", "", "", "{phase: Running, podIP: 10.0.0.1}")}, objects{key: podWith("p", terminating, "", "{}")})
	park := w.goal.saved.removals(w.seen.live, w.extend())
	w.write(park)
	if pod := as[corev1.Pod](w.seen.live[key]); pod.Spec.NodeName != "" || pod.DeletionTimestamp != nil || !park[0].replace {
		t.Fatalf("stored %s, replace=%v", park[0].value, park[0].replace)
	}
	w.plan = plan{} // as after a killed reset
	expectWrites(t, w.reset(), "put "+key)
	if pod := as[corev1.Pod](w.seen.live[key]); pod.Spec.NodeName != "a" || pod.UID != "p" || pod.Status.Phase != corev1.PodPending || pod.Status.PodIP != "" {
		t.Fatalf("stored %s", w.seen.live[key].stored)
	}
}

func TestHardResetKeepsRestartedPodsParked(t *testing.T) {
	const key = "pods/ns/p"
	w := newWorld(t, objects{key: podOnA("p", "")}, objects{key: ""})
	w.write(w.goal.saved.removals(w.seen.live, w.extend()))
	if value := w.goal.saved.image(w.seen.live, w.extend())[key]; !isParked(&object{stored: value}) {
		t.Errorf("the pod would start before its volumes are restored: %s", value)
	}
}

func TestHardResetKeepsAFinishedJobUntilItExpires(t *testing.T) {
	saved := objects{"jobs/ns/j": manifest("Job", "j", "uid: j", "spec: {ttlSecondsAfterFinished: 9}, status: {conditions: [{type: Complete}]}")}
	b := newBaseline(saved.state(t))
	if kept, expired := b.image(saved.state(t), plan{}), b.image(state{}, plan{}); len(kept) != 1 || len(expired) != 0 {
		t.Errorf("restores %d objects before the Job expires, and %d afterwards", len(kept), len(expired))
	}
}

func TestUnsettled(t *testing.T) {
	for text, key := range map[string]string{
		manifest("Deployment", "a", "generation: 2", "status: {observedGeneration: 1}"): "deployments/ns/a",
		manifest("ReplicaSet", "a", "", "spec: {replicas: 2}, status: {replicas: 1}"):   "replicasets/ns/a",
		manifest("Pod", "a", "", "spec: {schedulerName: default-scheduler}"):            "pods/ns/a",
		manifest("Namespace", "a", "deletionTimestamp: '2026-01-01T00:00:00Z'", ""):     "namespaces/a",
	} {
		if (objects{key: text}).state(t).unsettled() == "" {
			t.Errorf("%s counts as settled", text)
		}
	}
	blocked := objects{
		"pods/ns/a":        manifest("Pod", "a", "", "spec: {schedulerName: default-scheduler}, status: {conditions: [{type: PodScheduled}]}"),
		"replicasets/ns/a": manifest("ReplicaSet", "a", "", "spec: {replicas: 2}, status: {conditions: [{type: ReplicaFailure}]}"),
	}
	if why := blocked.state(t).unsettled(); why != "" {
		t.Errorf("waits for an object that cannot progress: %s", why)
	}
}

func TestCSIDriverRunsAgainBeforeItsUsersAreForgotten(t *testing.T) {
	saved := objects{
		"csidrivers/d":   "{}",
		"pods/ns/app":    manifest("Pod", "app", "uid: app", "spec: {nodeName: a, containers: [], "+withClaim+"}"),
		"pods/ns/driver": manifest("Pod", "driver", "uid: driver", "spec: {nodeName: a, containers: []}"),
	}
	w := newWorld(t, saved, objects{"pods/ns/app": "", "pods/ns/driver": ""})
	expectWrites(t, w.reset(), "park pods/ns/app, park pods/ns/driver", "put pods/ns/driver", "put pods/ns/app")
}

func TestTransactions(t *testing.T) {
	keys := func(txn []agentapi.KeyValue) []string {
		return xslices.Map(txn, func(entry agentapi.KeyValue) string {
			if entry.Value == nil {
				return "delete " + entry.Key
			}
			return "put " + entry.Key
		})
	}
	value := []byte("{}")
	got := xslices.Map(transactions([]edit{{key: crds + "w"}, {key: "w/a"}, {key: "w/b", value: value}, {key: "pods/p", value: value, replace: true}, {key: "namespaces/n"}}), keys)
	want := [][]string{{"delete /registry/namespaces/n"}, {"delete /registry/w/a", "delete /registry/pods/p"}, {"put /registry/w/b", "put /registry/pods/p"}, {"delete " + root + crds + "w"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	for size, want := range map[int][]int{1: {64, 36}, 400 << 10: slices.Repeat([]int{2}, 50), 1200 << 10: slices.Repeat([]int{1}, 100)} {
		edits, value := make([]edit, 100), make([]byte, size)
		for i := range edits {
			edits[i] = edit{key: fmt.Sprint("resource", i, "/a"), value: value}
		}
		if got := xslices.Map(transactions(edits), func(txn []agentapi.KeyValue) int { return len(txn) }); !slices.Equal(got, want) {
			t.Errorf("values of %d bytes: got %d requests, want %d", size, len(got), len(want))
		}
	}
}

// storedPod returns a pod in etcd's protobuf encoding, with a field that no Kubernetes version has.
func storedPod(t *testing.T, unknown string) state {
	t.Helper()
	pod := corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "p", Namespace: "ns", UID: "p"}, Spec: corev1.PodSpec{NodeName: "a"}}
	raw, err := pod.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	raw = protowire.AppendString(protowire.AppendTag(raw, 999, protowire.BytesType), unknown)
	envelope, err := (&runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "v1", Kind: "Pod"}, Raw: raw}).Marshal()
	if err != nil {
		t.Fatal(err)
	}
	s := state{}
	s.add(root+"pods/ns/p", append([]byte("k8s\x00"), envelope...))
	return s
}

func TestUnknownFieldsAreComparedAndRestored(t *testing.T) {
	for want, live := range map[string]state{"changed Pod ns/p (fields that kluster does not know)": storedPod(t, "changed"), "deleted Pod ns/p": {}} {
		w := newWorld(t, objects{}, nil)
		w.goal.saved, w.seen.live = newBaseline(storedPod(t, "saved value")), live
		if got := fmt.Sprint(w.goal.changes(w.seen)); got != "["+want+"]" {
			t.Errorf("got %s, want %s", got, want)
		}
		writes := w.reset()
		if stored := string(live["pods/ns/p"].stored); len(w.goal.changes(w.seen)) > 0 || !strings.Contains(stored, "saved value") {
			t.Errorf("%s: after %q, etcd has %q", want, writes, stored)
		}
	}
}
