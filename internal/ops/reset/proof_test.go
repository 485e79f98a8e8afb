package reset

import (
	"maps"
	"net/http"
	"testing"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

const (
	appTag  = "docker.io/library/app:dev"
	dataDir = volumeRoot + "data"
)

var scratchDir = agentapi.EmptyDir("db", "scratch")

// application returns an unchanged cluster with a database, its client, and a pod of kluster.
func application(t *testing.T) (*world, *nodeState) {
	t.Helper()
	saved := objects{claims + "ns/c": "{spec: {volumeName: data}}", volumes + "data": "{spec: {}}"}
	n := &nodeState{volumes: []string{dataDir}}
	for _, pod := range []struct{ name, image, metadata, spec string }{
		{name: "client", image: "app:dev"},
		{name: "db", image: "db", spec: "volumes: [{name: scratch, emptyDir: {}}, {persistentVolumeClaim: {claimName: c}}]"},
		{name: "dns", image: "dns", metadata: ofKluster},
	} {
		status := "{conditions: [{type: Ready, status: 'True'}], " +
			"containerStatuses: [{name: c, containerID: 'cri://" + pod.name + "', state: {running: {}}}]}"
		spec := "containers: [{name: c, image: '" + pod.image + "'}], " + pod.spec
		saved["pods/ns/"+pod.name] = podWith(pod.name, pod.metadata, spec, status)
		container := agentapi.Container{ID: pod.name, Name: "c", Pod: types.UID(pod.name), Running: true, HasProcess: true}
		n.Containers = append(n.Containers, container)
	}
	n.listed = []agentapi.Volume{{Dir: dataDir, Fingerprint: "1"}, {Dir: scratchDir, Pod: "db", Fingerprint: "1", WithoutLogs: "1", Files: 1}}
	n.Images = map[string]string{appTag: "1"}
	fingerprints := map[string]string{dataDir: "1", scratchDir: "1"}
	n.Proofs = map[string]agentapi.Proof{"ID": {
		Containers:  map[string]*agentapi.Probe{"started-by-a-reset": nil},
		Images:      maps.Clone(n.Images),
		Pristine:    fingerprints,
		Started:     maps.Clone(fingerprints),
		WithoutLogs: maps.Clone(fingerprints),
		Builds:      maps.Clone(n.Images),
		Pods:        map[types.UID]agentapi.SavedPod{"client": {}, "db": {}},
	}}
	w := newWorld(t, saved, nil, dataDir)
	w.goal.emptyDirs = map[string]EmptyDir{scratchDir: {Dir: scratchDir}}
	w.plan.allVolumes = true
	return w, n
}

func TestAPodStaysOnlyIfItIsProven(t *testing.T) {
	writeAtStart := func(n *nodeState) { n.listed[0].Fingerprint, n.Proofs["ID"].Started[dataDir] = "2", "2" }
	logBesideFiles := func(n *nodeState) {
		n.listed[1].Fingerprint, n.Proofs["ID"].Pods["db"] = "2", agentapi.SavedPod{HasFiles: true}
	}
	for name, c := range map[string]struct {
		change             func(n *nodeState)
		want               string
		restores, backsOff bool
	}{
		"nothing": {change: func(*nodeState) {}},
		"a container of an earlier reset": {
			change: func(n *nodeState) { n.Containers[0].ID = "started-by-a-reset" },
		},
		"a new tag":                 {change: func(n *nodeState) { n.Images["other"] = "1" }},
		"a write at the last start": {change: writeAtStart},
		"another container":         {change: func(n *nodeState) { n.Containers[0].ID = "other" }, want: "client"},
		"an exit that only the kernel knows": {
			change: func(n *nodeState) { n.Containers[0].HasProcess = false }, want: "client",
		},
		"an exit in kluster's pod": {
			change: func(n *nodeState) { n.Containers[2].HasProcess = false }, want: "dns",
		},
		"a failing probe":        {change: func(n *nodeState) { n.Unready = []string{"client"} }, want: "client"},
		"another build":          {change: func(n *nodeState) { n.Images[appTag] = "2" }, want: "client"},
		"a write to an emptyDir": {change: func(n *nodeState) { n.listed[1].Fingerprint = "2" }, want: "db"},
		"a write to a claim": {
			change: func(n *nodeState) { n.listed[0].Fingerprint = "2" }, want: "db", restores: true,
		},
		"an older release's checkpoint": {
			change: func(n *nodeState) { n.Proofs = nil }, want: "db", restores: true,
		},
		"a log of a pod that has other files": {change: logBesideFiles},
		"a write beside that log": {
			change: func(n *nodeState) {
				logBesideFiles(n)
				n.listed[1].WithoutLogs = "2"
			},
			want: "db",
		},
		"another pod's crash after a write at the last start": {
			change: func(n *nodeState) {
				writeAtStart(n)
				n.Containers[0].ID, n.Containers[0].Attempt = "other", 1
			},
			want: "client", backsOff: true,
		},
		"a crash after a write at the last start": {
			change: func(n *nodeState) {
				writeAtStart(n)
				n.Containers[1].ID, n.Containers[1].Attempt = "other", 1
			},
			want: "db", restores: true, backsOff: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, n := application(t)
			c.change(n)
			w.seen.nodes["a"] = *n
			if got := w.restarts(); got != c.want {
				t.Errorf("restarts %q, want %q", got, c.want)
			}
			if got := len(w.plan.restores) > 0; got != c.restores {
				t.Errorf("restores the claim: got %t, want %t", got, c.restores)
			}
			if got := len(w.plan.backsOff) > 0; got != c.backsOff {
				t.Errorf("clears a back-off: got %t, want %t", got, c.backsOff)
			}
		})
	}
}

func TestAnEmptyDirIsNeverEmptiedSilently(t *testing.T) {
	for name, c := range map[string]struct {
		tooLarge, forced, written bool
		unready                   string
		want                      VolumeAction
	}{
		"saved":                         {unready: "db", want: VolumeRestored},
		"saved, and a client fails":     {unready: "client"},
		"too large, and a client fails": {tooLarge: true, unready: "client"},
		"too large, and all must restart": {
			tooLarge: true, forced: true, unready: "client", want: VolumeRestoredEmpty,
		},
		"too large, and its pod fails": {tooLarge: true, unready: "db", want: VolumeRestoredEmpty},
		"too large, and written":       {tooLarge: true, written: true, want: VolumeKept},
	} {
		t.Run(name, func(t *testing.T) {
			w, n := application(t)
			w.goal.emptyDirs[scratchDir] = EmptyDir{TooLarge: c.tooLarge}
			if c.forced {
				w.plan.policy = RestartAll
			}
			n.Unready = []string{c.unready}
			if c.written {
				n.listed[1].Fingerprint = "2"
			}
			w.seen.nodes["a"] = *n
			var got VolumeAction
			for _, result := range w.goal.emptyDirActions(w.seen, w.extend(), nil) {
				got = result.Action
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			wantError := c.want != "" && c.want != VolumeRestored
			if err := checkRestored(w.goal.emptyDirActions(w.seen, w.plan, nil)); (err != nil) != wantError {
				t.Errorf("a pool gets %v, want an error: %t", err, wantError)
			}
		})
	}
}

func TestAStandbyThatNeverStartedIsNotProven(t *testing.T) {
	standby := podWith("standby", "", "containers: [{name: c}]", "{containerStatuses: [{name: c, state: {running: {}}}]}")
	w := newWorld(t, objects{pods + "ns/standby": standby}, nil)
	if got, want := w.restarts(), "standby"; got != want {
		t.Errorf("restarts %q, want %q", got, want)
	}
}

func TestOnlyThePodsOfARestoredVolumeRestart(t *testing.T) {
	saved := objects{}
	for _, name := range []string{"one", "two"} {
		saved[claims+"ns/"+name] = "{spec: {volumeName: pvc-" + name + "}}"
		saved[volumes+"pvc-"+name] = "{spec: {}}"
		saved[pods+"ns/"+name] = podOnA(name, "volumes: [{persistentVolumeClaim: {claimName: "+name+"}}]")
	}
	saved[pods+"ns/sharer"] = podOnA("sharer", "volumes: [{persistentVolumeClaim: {claimName: one}}]")
	w := newWorld(t, saved, nil, volumeRoot+"pvc-one_ns_one", volumeRoot+"pvc-two_ns_two")
	w.seen.todo = []string{"pvc-one"}
	if got, want := w.restarts(), "one sharer"; got != want {
		t.Errorf("restarts %q, want %q", got, want)
	}
}

func TestProbeOf(t *testing.T) {
	for name, c := range map[string]struct {
		probe string
		want  *agentapi.Probe
	}{
		"HTTP on a named port": {
			probe: "httpGet: {scheme: HTTP, port: web, path: /ready}",
			want:  &agentapi.Probe{URL: "http://[fd00::1]:80/ready", Header: http.Header{}},
		},
		"TCP":                       {probe: "tcpSocket: {port: 1}", want: &agentapi.Probe{Address: "[fd00::1]:1"}},
		"a command":                 {probe: "exec: {command: [ls]}", want: &agentapi.Probe{Command: []string{"ls"}}},
		"a command with a variable": {probe: "exec: {command: [ls, $(DIR)]}"},
		"gRPC":                      {probe: "grpc: {port: 1}"},
	} {
		t.Run(name, func(t *testing.T) {
			container := "{name: c, env: [{name: DIR}], ports: [{name: web, containerPort: 80}], readinessProbe: {" + c.probe + "}}"
			all := objects{"pods/ns/p": podWith("p", "", "containers: ["+container+"]", "{podIP: 'fd00::1'}")}.state(t)
			if diff := cmp.Diff(c.want, agentapi.ReadinessProbe(as[corev1.Pod](all["pods/ns/p"]), "c")); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
