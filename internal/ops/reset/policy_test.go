package reset

import (
	"fmt"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func TestAResetRestartsThePodsThatLoseNoFiles(t *testing.T) {
	withFiles := func(_ *world, n *nodeState) { n.Proofs["ID"].Pods["db"] = agentapi.SavedPod{HasFiles: true} }
	tooLarge := func(saved agentapi.SavedPod) func(*world, *nodeState) {
		return func(w *world, n *nodeState) {
			w.goal.emptyDirs[scratchDir] = EmptyDir{TooLarge: true}
			n.Proofs["ID"].Pods["db"] = saved
		}
	}
	const unsaved = `[{ns/db its emptyDir "scratch" was not saved}]`
	for _, tt := range []struct {
		name           string
		plan           plan
		change         func(*world, *nodeState)
		want, wantKept string
	}{
		{name: "no files", want: "client db"},
		{name: "no restarts", plan: plan{policy: RestartNone}},
		{name: "files outside volumes", change: withFiles, want: "client", wantKept: "[{ns/db it has files outside its volumes}]"},
		{name: "files, and an explicit restart", plan: plan{policy: RestartAll}, change: withFiles, want: "client db"},
		{name: "files that a test has changed", plan: plan{changedPods: keysOf("db")}, change: withFiles, want: "client db"},
		{name: "a second try", plan: plan{isSecondTry: true, policy: RestartNone}, change: withFiles, want: "client dns"},
		{name: "files, and no test", plan: plan{isUnused: true}, change: withFiles, wantKept: "[{ns/db it has files outside its volumes}]"},
		{
			name: "hidden files", change: func(_ *world, n *nodeState) { n.Containers[1].HidesFiles = true },
			want: "client", wantKept: "[{ns/db kluster cannot list its files}]",
		},
		{
			name: "no record", change: func(_ *world, n *nodeState) { delete(n.Proofs["ID"].Pods, "db") },
			want: "client", wantKept: "[{ns/db kluster has no record of its files}]",
		},
		{name: "a large emptyDir", change: tooLarge(agentapi.SavedPod{HasFiles: true, Unsaved: []string{scratchDir}}), want: "client", wantKept: unsaved},
		{name: "a large emptyDir of an older checkpoint", change: tooLarge(agentapi.SavedPod{}), want: "client", wantKept: unsaved},
		{name: "a large emptyDir that has come back", change: tooLarge(agentapi.SavedPod{Unsaved: []string{scratchDir}}), want: "client db"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, n := application(t)
			w.plan = tt.plan
			if tt.change != nil {
				tt.change(w, n)
			}
			w.seen.nodes["a"] = *n

			if got := w.restarts(); got != tt.want {
				t.Errorf("restarts %q, want %q", got, tt.want)
			}
			var gotKept string
			for _, kept := range w.goal.keptPods(w.seen, w.plan) {
				gotKept += fmt.Sprintf("[{%s %s}]", kept.Pod, kept.Reason)
			}
			if gotKept != tt.wantKept {
				t.Errorf("names %s, want %s", gotKept, tt.wantKept)
			}
		})
	}
}

func TestAnOlderCheckpointKeepsAPodThatMayPublishItsFiles(t *testing.T) {
	const spec = "serviceAccountName: db, volumes: [{name: scratch, emptyDir: {}}], initContainers: [{name: a, " + mountsScratch + "}]"
	const status = "{initContainerStatuses: [{name: a, containerID: 'cri://a', state: {terminated: {exitCode: 0}}}]}"
	for _, tt := range []struct {
		name, rule     string
		recordsWriters bool
		wantKept       bool
	}{
		{name: "older", rule: everything, wantKept: true},
		{name: "older, and the pod only reads", rule: "{apiGroups: ['*'], resources: ['*'], verbs: [get]}"},
		{name: "current", rule: everything, recordsWriters: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t, operator("db", tt.rule).with(objects{pods + "ns/db": podWith("db", "", spec, status)}), nil)
			info := Info{EmptyDirLimit: 1, RecordsWriters: tt.recordsWriters, Nodes: []Node{{EmptyDirs: []EmptyDir{{Dir: scratchDir}}}}}
			w.goal.savedVolumes = info.savedVolumes()
			_, n := application(t)

			if why := w.goal.whyKept(w.goal.saved.userPod("db"), *n); (why != "") != tt.wantKept {
				t.Errorf("got the reason %q, want one: %t", why, tt.wantKept)
			}
		})
	}
}

func TestAKubeletRestartsOnlyIfThatIsHarmlessOrNeeded(t *testing.T) {
	const device = "containers: [{resources: {limits: {example.com/gpu: '1'}}}]"
	for _, tt := range []struct {
		name, kubernetes, spec string
		others                 objects
		plan                   plan
		want                   bool
	}{
		{name: "an ordinary pod", kubernetes: "v1.35.0", want: true},
		{name: "an older kubelet", kubernetes: "v1.34.9"},
		{name: "an older kubelet that saw a crash", kubernetes: "v1.34.9", plan: plan{backsOff: []string{"a"}}, want: true},
		{name: "no restarts", kubernetes: "v1.35.0", plan: plan{policy: RestartNone}},
		{name: "a device", kubernetes: "v1.35.0", spec: device},
		{name: "a CSI driver", kubernetes: "v1.35.0", others: objects{csiDrivers + "d": "{}"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t, tt.others.with(objects{pods + "ns/p": podOnA("p", tt.spec)}), nil)
			tt.plan.restarts = keysOf("p")

			if got := w.goal.restartsKubelet("a", tt.kubernetes, tt.plan); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
			if w.goal.restartsKubelet("b", tt.kubernetes, tt.plan) {
				t.Error("the kubelet of another node restarts")
			}
		})
	}
}
