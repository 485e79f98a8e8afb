package reset

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestOnlyListedChangesTakeTheLivePath(t *testing.T) {
	saved := objects{
		"namespaces/ns":       manifest("Namespace", "ns", "uid: ns", ""),
		"pods/ns/p":           podOnA("p", ""),
		"configmaps/ns/c":     manifest("ConfigMap", "c", "", ""),
		"deployments/ns/d":    manifest("Deployment", "d", "", "status: {replicas: 1}"),
		"resourcequotas/ns/q": manifest("ResourceQuota", "q", "", "status: {used: {secrets: '1'}}"),
		services + "ns/s":     manifest("Service", "s", "", ""),
		crds + "w":            manifest("CustomResourceDefinition", "w", "", ""),
	}
	for name, test := range map[string]struct {
		changes objects
		want    resetPath
	}{
		"nothing":                  {nil, livePath},
		"an Event":                 {objects{"events/ns/e": "{}"}, livePath},
		"new data":                 {objects{"namespaces/n": "{}", "secrets/n/s": "{}", crds + "x": "{}", "example.com/x/n/x": "{}"}, livePath},
		"a new group's APIService": {objects{apiServices + "x": "{spec: {group: x}}"}, livePath},
		"an aggregated API":        {objects{apiServices + "x": "{spec: {service: {name: s}}}"}, restartPath},
		"a status that follows":    {objects{"deployments/ns/d": manifest("Deployment", "d", "", "status: {replicas: 2}")}, livePath},
		"a quota's count":          {objects{"resourcequotas/ns/q": manifest("ResourceQuota", "q", "", "status: {used: {secrets: '3'}}")}, restartPath},
		"a new autoscaler":         {objects{"horizontalpodautoscalers/ns/h": "{}"}, restartPath},
		"a kind of the future":     {objects{"gizmos/ns/g": "{}"}, restartPath},
		"a changed ConfigMap":      {objects{"configmaps/ns/c": manifest("ConfigMap", "c", "", "data: {a: b}")}, restartPath},
		"a deleted pod":            {objects{"pods/ns/p": ""}, restartPath},
		"a deleted owner":          {objects{"deployments/ns/d": ""}, restartPath},
		"a terminating namespace":  {objects{"namespaces/ns": manifest("Namespace", "ns", "uid: ns, "+terminating, "")}, hardPath},
		"a deleted CRD":            {objects{crds + "w": ""}, hardPath},
		"a deleted Service":        {objects{services + "ns/s": ""}, hardPath},
	} {
		if got := newWorld(t, saved, test.changes).extend(); got.path != test.want {
			t.Errorf("%s takes the %s path (%s), want %s", name, got.path, got.reason, test.want)
		}
	}
}

func TestNodesDecideThePathToo(t *testing.T) {
	const file = "/etc/crictl.yaml"
	saved := agentapi.Checksums{file: "1"}
	for name, c := range map[string]struct {
		node     agentapi.Node
		files    agentapi.Checksums
		want     string
		restarts bool
	}{
		"unchanged":             {want: "live, idle: []"},
		"half restored":         {node: agentapi.Node{HalfRestored: true}, want: "hard, busy: []"},
		"suspended controllers": {node: agentapi.Node{ControllersSuspended: true}, want: "restart, busy: []"},
		"a suspended pod":       {node: agentapi.Node{Suspended: []types.UID{"p"}}, want: "restart, busy: []", restarts: true},
		"a new pod":             {node: agentapi.Node{Pods: []types.UID{"p", "new"}}, want: "live, busy: []"},
		"a stopped unit": {
			node: agentapi.Node{StoppedUnits: []string{"kubelet.service"}},
			want: "live, busy: [changed Unit a:kubelet.service (not running)]",
		},
		"a deleted file": {files: agentapi.Checksums{}, want: "hard, busy: [deleted File a:" + file + "]", restarts: true},
		"a changed file": {files: agentapi.Checksums{file: "2"}, want: "hard, busy: [changed File a:" + file + "]", restarts: true},
		"a mounted file": {files: agentapi.Checksums{file: "1", "/etc/mounted/file": "1"}, want: "live, idle: []"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, objects{"pods/ns/p": podOnA("p", "")}, nil)
			w.goal.mounts = localvolume.HostMounts{"/etc/mounted"}
			config := agentapi.Config{Current: saved, Saved: map[string]agentapi.SavedConfig{"ID": {Files: saved}}}
			if c.files != nil {
				config.Current = c.files
			}
			w.seen.nodes["a"] = nodeState{Node: c.node, config: config}
			p := w.extend()
			idle := map[bool]string{true: "idle", false: "busy"}[w.goal.isIdle(p, w.seen)]
			if got := fmt.Sprintf("%s, %s: %v", p.path, idle, w.goal.changes(w.seen)); got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			if got := p.restarts.Has("pods/ns/p"); got != c.restarts {
				t.Errorf("the pod restarts: got %t, want %t", got, c.restarts)
			}
		})
	}
}

func TestNewObjectsGoAndPodsStopBeforeAnythingIsRestored(t *testing.T) {
	w := newWorld(t,
		objects{"pods/ns/p": podOnA("p", ""), "pods/ns/stays": systemPod("stays", ""), "example.com/w/ns/w": manifest("W", "w", "", "")},
		objects{"pods/ns/p": "", "pods/ns/new": podOnA("new", ""), "example.com/w/ns/w": manifest("W", "w", "", "status: {phase: Dirty}")})
	if got := w.goal.toKill("a", w.seen, w.extend()); !slices.Equal(got, []types.UID{"new", "p"}) {
		t.Errorf("kills %q", got)
	}
	expectWrites(t, w.reset(), "delete pods/ns/new, park pods/ns/p", "put example.com/w/ns/w", "put pods/ns/p")
	if left := w.goal.changes(w.seen); len(left) > 0 {
		t.Errorf("still differs: %v", left)
	}
}

func TestPodsWithAccessToARestoredObjectAreNotProven(t *testing.T) {
	const key = "example.com/databases/ns/db"
	database := func(fields string) objects {
		return objects{key: typed("example.com/v1", "Database", "db", "uid: db", fields)}
	}
	secret := func(metadata string) objects {
		return objects{"secrets/ns/s": typed("v1", "Secret", "s", metadata, "")}
	}
	saved := database("").
		with(operator("admin", everything)).
		with(operator("reader", "{apiGroups: ['*'], resources: ['*'], verbs: [get, list, watch]}")).
		with(operator("events", "{apiGroups: ['*'], resources: [events, tokenreviews], verbs: [create]}")).
		with(operator("status", "{apiGroups: [example.com], resources: [databases/status], verbs: [patch]}")).
		with(operator("foreign", "{apiGroups: [example.org], resources: ['*'], verbs: ['*']}")).
		with(operator("named", "{apiGroups: [''], resources: [secrets], resourceNames: [other], verbs: [update]}")).
		with(operator("secrets", "{apiGroups: [''], resources: [secrets], verbs: [create]}"))
	for _, namespace := range []string{"ns", "other"} {
		saved[pods+namespace+"/in-"+namespace] = "{metadata: {name: in-" + namespace + ", namespace: " + namespace + "}}"
		saved[roles+namespace+"/r"] = "{rules: [" + everything + "]}"
		saved[roleBindings+namespace+"/r"] = "{metadata: {namespace: " + namespace + "}, roleRef: {kind: Role, name: r}, subjects: [{kind: ServiceAccount, name: default}]}"
	}
	for name, test := range map[string]struct {
		changes objects
		want    string
	}{
		"a new object":                       {secret(""), ""},
		"a new object that a saved one owns": {secret("ownerReferences: [{uid: db}]"), "admin in-ns reader secrets"},
		"a changed spec":                     {database("spec: {size: 2}"), "admin in-ns reader"},
		"a changed status":                   {database("status: {size: 2}"), "admin in-ns reader status"},
		"a change, and a new object":         {database("spec: {size: 2}").with(secret("")), "admin in-ns reader secrets"},
	} {
		if got := newWorld(t, saved, test.changes).restarts(); got != test.want {
			t.Errorf("%s restarts %q, want %q", name, got, test.want)
		}
	}
}

func TestAComputedStatusIsRestoredOnlyWhileItsControllerIsStopped(t *testing.T) {
	job := func(status string) objects { return objects{"jobs/ns/j": manifest("Job", "j", "", "status: "+status)} }
	expectWrites(t, newWorld(t, job("{}"), job("{failed: 1}")).reset())
	expectWrites(t, newWorld(t, job("{}"), job("{failed: 1}").with(objects{"pods/ns/p": "{}"})).reset(), "delete pods/ns/p", "put jobs/ns/j")
}

func TestControllersStartLateIfAParkedPodCouldLoseSomething(t *testing.T) {
	for key, text := range map[string]string{"pods/ns/pending": "{spec: {}}", "volumeattachments/v": "{}", "configmaps/ns/c": "{}"} {
		b := newBaseline(objects{"pods/ns/p": podOnA("p", ""), key: text}.state(t))
		if got := b.toleratesParkedPods(); got != strings.HasPrefix(key, configMaps) {
			t.Errorf("with %s: %t", key, got)
		}
	}
}

func TestPodsThatUseRestoredConfigurationRestart(t *testing.T) {
	const configMap, secret = "configmaps/ns/c", "secrets/ns/s"
	saved := objects{
		configMap: manifest("ConfigMap", "c", "", "data: {k: saved}"), secret: "k8s:enc:1",
		"pods/ns/mount":     systemPod("mount", "volumes: [{configMap: {name: c}}]"),
		"pods/ns/projected": systemPod("projected", "volumes: [{projected: {sources: [{secret: {name: s}}, {configMap: {name: optional}}]}}]"),
		"pods/ns/env":       systemPod("env", "initContainers: [{env: [{valueFrom: {secretKeyRef: {name: s}}}]}]"),
		"pods/ns/envfrom":   systemPod("envfrom", "containers: [{envFrom: [{configMapRef: {name: c}}]}]"),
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
		w := newWorld(t, saved, test.changes)
		if got := sets.List(uidsOf(w.goal.saved.restarted(w.extend()))); !slices.Equal(got, test.want) {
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
		"renewed":                               {"op-1_x", objects{key: heldBy("op-1_x", "2")}, nil},
		"another replica leads":                 {"op-1_x", objects{key: heldBy("op-10_y", "2")}, nil},
		"the test took it":                      {"op-1_x", objects{key: heldBy("test", "2")}, []string{"release " + key}},
		"another replica restarts":              {"op-10_x", objects{"pods/ns/op-1": ""}, []string{"park pods/ns/op-1", "put pods/ns/op-1"}},
		"the leader restarts":                   {"op-1_x", objects{"pods/ns/op-1": ""}, []string{"park pods/ns/op-1", "release " + key, "put pods/ns/op-1"}},
		"a leader on the host network restarts": {"a_x", objects{"pods/ns/agent": ""}, []string{"park pods/ns/agent", "release " + key, "put pods/ns/agent"}},
		"no pod holds it, and it is renewed":    {"cron", objects{key: heldBy("cron", "2")}, nil},
		"no pod holds it, and it is changed":    {"cron", objects{key: heldBy("test", "2")}, []string{"put " + key}},
		"no pod holds it, and it is deleted":    {"cron", objects{key: ""}, []string{"put " + key}},
	} {
		t.Run(name, func(t *testing.T) {
			saved := objects{
				key: heldBy(test.holder, "1"), "pods/ns/op-1": systemPod("op-1", ""), "pods/ns/op-10": systemPod("op-10", ""),
				"pods/ns/agent": systemPod("agent", "hostNetwork: true"),
			}
			expectWrites(t, newWorld(t, saved, test.changes).reset(), test.want...)
		})
	}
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
	w.reset()
	want := node("True", "False", "cpu: '2', example.com/a: '1'").state(t)["minions/a"].status()
	if diff := cmp.Diff(want, w.seen.live["minions/a"].status()); diff != "" {
		t.Errorf("status (-want +got):\n%s", diff)
	}
}

func TestRestartedPodKeepsTheConditionsThatClientsWrote(t *testing.T) {
	saved := objects{"pods/ns/p": manifest("Pod", "p", "uid: p", "spec: {nodeName: a}, status: {conditions: [{type: Initialized}, {type: Mine}]}")}
	w := newWorld(t, saved, objects{"pods/ns/p": ""})
	w.reset()
	if got := fmt.Sprint(w.seen.live["pods/ns/p"].status()["conditions"]); got != "[map[type:Mine]]" {
		t.Errorf("conditions: %s", got)
	}
}
