package reset

import (
	"fmt"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

const mountsScratch = "volumeMounts: [{name: scratch}]"

func podFrom(t *testing.T, spec, status string) *corev1.Pod {
	t.Helper()
	text := podWith("db", "", "volumes: [{name: scratch, emptyDir: {}}], "+spec, status)
	return as[corev1.Pod](objects{"pod": text}.state(t)["pod"])
}

func TestAnEmptyDirIsSavedUnlessOnlyInitContainersCanHaveWrittenIt(t *testing.T) {
	const started = "{containerStatuses: [{containerID: 'cri://c'}]}"
	for name, c := range map[string]struct {
		spec, status string
		want         bool
	}{
		"a container mounts it":  {spec: "containers: [{" + mountsScratch + "}]", status: started, want: true},
		"it has not started yet": {spec: "containers: [{" + mountsScratch + "}]", status: "{}"},
		"it mounts it read-only": {
			spec: "containers: [{volumeMounts: [{name: scratch, readOnly: true}]}]", status: started,
		},
		"an init container does it": {spec: "initContainers: [{" + mountsScratch + "}]", status: started},
		"a sidecar does it": {
			spec: "initContainers: [{restartPolicy: Always, " + mountsScratch + "}]", status: started, want: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			if got := mayHaveWritten(podFrom(t, c.spec, c.status), "scratch"); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

func TestDataComesBackAfterTheInitContainersThatSeeIt(t *testing.T) {
	for name, c := range map[string]struct{ initContainers, want string }{
		"no init container": {want: `after "", holds [main]`},
		"an unrelated one":  {initContainers: "{name: wait}", want: `after "", holds [wait main]`},
		"the last that mounts it": {
			initContainers: "{name: a, " + mountsScratch + "}, {name: b, " + mountsScratch + "}, {name: c}",
			want:           `after "b", holds [c main]`,
		},
		"a sidecar": {
			initContainers: "{name: a, " + mountsScratch + "}, {name: side, restartPolicy: Always, " + mountsScratch + "}",
			want:           `after "a", holds [side main]`,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, n := application(t)
			seed, _ := w.goal.seedOf(podFrom(t, "containers: [{name: main}], initContainers: ["+c.initContainers+"]", "{}"), *n)
			if got := fmt.Sprintf("after %q, holds %v", seed.After, seed.Held); got != c.want {
				t.Errorf("got %s, want %s", got, c.want)
			}
		})
	}
}

func TestOnlyAPodThatCanWriteMayPublish(t *testing.T) {
	const spec = "serviceAccountName: hook, containers: [{name: main}], initContainers: [{name: a, " + mountsScratch + "}]"
	const status = "{initContainerStatuses: [{name: a, state: {terminated: {" +
		"startedAt: '2027-01-01T00:00:00Z', finishedAt: '2027-01-01T00:00:07Z'}}}]}"
	for _, tt := range []struct {
		name, rule string
		want       agentapi.Publication
	}{
		{name: "it can write", rule: everything, want: agentapi.MayPublish},
		{name: "it can only read", rule: "{apiGroups: ['*'], resources: ['*'], verbs: [get]}"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t, operator("hook", tt.rule), nil)
			w.goal.emptyDirs = map[string]EmptyDir{scratchDir: {Dir: scratchDir}}

			seed, _ := w.goal.seedOf(podFrom(t, spec, status), nodeState{})

			if took := seed.InitEnded.Sub(seed.InitStarted); seed.Publication != tt.want || took != 7*time.Second {
				t.Errorf("got %q and init containers that took %s, want %q and 7s", seed.Publication, took, tt.want)
			}
		})
	}
}

func TestAPoolReplacesAClusterOnlyIfAVolumeIsLostOrStale(t *testing.T) {
	for _, tt := range []struct {
		name    string
		outcome agentapi.Outcome
		want    VolumeAction
	}{
		{name: "restored", outcome: agentapi.Restored, want: VolumeRestored},
		{name: "generated again", outcome: agentapi.Regenerated, want: VolumeLeftNew},
		{name: "an old address", outcome: agentapi.Stale, want: VolumeStale},
		{name: "too late", outcome: agentapi.TooLate, want: VolumeLost},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w, n := application(t)
			w.seen.nodes["a"] = *n
			filled := agentapi.Filled{Outcomes: map[string]agentapi.Outcome{scratchDir: tt.outcome}}
			r := &reset{goal: w.goal, seen: w.seen, plan: plan{restarts: keysOf("db")}}
			r.seeding = seeding{"db": {filled: filled}}

			results := r.emptyDirResults()

			wantErr := tt.want == VolumeLost || tt.want == VolumeStale
			if err := checkRestored(results); results[0].Action != tt.want || (err != nil) != wantErr {
				t.Errorf("got %q and the error %v, want %q, and an error: %t", results[0].Action, err, tt.want, wantErr)
			}
		})
	}
}

func TestSavedDataNeverReachesAnotherBuild(t *testing.T) {
	const tag = "docker.io/library/db:latest"
	swapped := agentapi.Config{Saved: map[string]agentapi.SavedConfig{"ID": {Swaps: []agentapi.Swap{{}}}}}
	for name, c := range map[string]struct {
		// build wrote the data, lastReset ran after the last reset, and now is in the node.
		build, lastReset, now string
		config                agentapi.Config
		want                  VolumeAction
	}{
		"the same build":                  {build: "1", lastReset: "1", now: "1", want: VolumeRestored},
		"a new build":                     {build: "1", lastReset: "1", now: "2", want: VolumeEmptied},
		"the build of an earlier reset":   {build: "1", lastReset: "2", now: "2", want: VolumeEmptied},
		"the first build again":           {build: "1", lastReset: "2", now: "1", want: VolumeRestored},
		"an older checkpoint":             {lastReset: "1", now: "2", want: VolumeEmptied},
		"an older checkpoint, and a swap": {lastReset: "1", now: "2", config: swapped, want: VolumeRestored},
	} {
		t.Run(name, func(t *testing.T) {
			w, n := application(t)
			proof := agentapi.Proof{Images: map[string]string{tag: c.lastReset}}
			if c.build != "" {
				proof.Builds = map[string]string{tag: c.build}
			}
			n.Proofs["ID"], n.Images[tag], n.config = proof, c.now, c.config
			w.seen.nodes["a"] = *n
			p := plan{restarts: keysOf("db")}

			if got := w.goal.emptyDirActions(w.seen, p)[0].Action; got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			seeds := seeding{}.begin(w.goal, "a", w.seen, w.goal.saved.restarted(p))
			if got, want := len(seeds) > 0, c.want == VolumeRestored; got != want {
				t.Errorf("the pod gets the data: got %t, want %t", got, want)
			}
		})
	}
}
