package reset

import (
	"fmt"
	"testing"

	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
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
			if got := isWritableAfterInit(podFrom(t, c.spec, c.status), "scratch"); got != c.want {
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

func TestTheRecordDecidesWhetherAnEmptyDirIsSaved(t *testing.T) {
	const spec = "volumes: [{name: scratch, emptyDir: {}}], containers: [{" + mountsScratch + "}], initContainers: [{name: a, " + mountsScratch + "}]"
	const status = "{containerStatuses: [{containerID: 'cri://c'}], " +
		"initContainerStatuses: [{name: a, containerID: 'cri://a', state: {terminated: {exitCode: 0}}}]}"
	for _, tt := range []struct {
		name     string
		files    int
		initOnly []string
		want     int
	}{
		{name: "only init containers wrote it", files: 1, initOnly: []string{scratchDir}},
		{name: "a main container wrote to it", files: 1, want: 1},
		{name: "a main container emptied it", want: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			w := newWorld(t, objects{pods + "ns/db": podWith("db", "", spec, status)}, nil)
			w.seen.nodes["a"] = nodeState{listed: []agentapi.Volume{{Dir: scratchDir, Files: tt.files}}}

			if got := w.goal.saved.emptyDirsWithData(w.seen, tt.initOnly)["a"]; len(got) != tt.want {
				t.Errorf("saves %v, want %d volumes", got, tt.want)
			}
		})
	}
}

func TestAResetFailsOnlyIfAVolumeIsLostOrStale(t *testing.T) {
	published := objects{configMaps + "ns/ca": "{apiVersion: v1, kind: ConfigMap, metadata: {name: ca, namespace: ns}}"}
	const leasesOnly = "{apiGroups: [coordination.k8s.io], resources: [leases], verbs: ['*']}"
	for _, tt := range []struct {
		name, rule string
		changes    objects
		outcome    agentapi.Outcome
		want       VolumeAction
	}{
		{name: "restored", rule: everything, changes: published, outcome: agentapi.Restored, want: VolumeRestored},
		{name: "an old address", outcome: agentapi.Stale, want: VolumeStale},
		{name: "too late", outcome: agentapi.TooLate, want: VolumeLost},
		{name: "other output", rule: everything, outcome: agentapi.Replaced, want: VolumeRestored},
		{name: "other output and a new object", rule: everything, changes: published, outcome: agentapi.Replaced, want: VolumeStale},
		{name: "other output and another pod's object", rule: leasesOnly, changes: published, outcome: agentapi.Replaced, want: VolumeRestored},
	} {
		t.Run(tt.name, func(t *testing.T) {
			pod := podWith("db", "", "serviceAccountName: db, volumes: [{name: scratch, emptyDir: {}}]", readyStatus)
			w := newWorld(t, operator("db", tt.rule).with(objects{pods + "ns/db": pod}), tt.changes)
			w.goal.emptyDirs = map[string]EmptyDir{scratchDir: {Dir: scratchDir}}
			r := &reset{goal: w.goal, seen: w.seen, plan: plan{restarts: keysOf("db")}}
			r.seeding = seeding{"db": {Seed: agentapi.Seed{Pod: "db"}, outcomes: map[string]agentapi.Outcome{scratchDir: tt.outcome}}}

			result := Result{Volumes: r.emptyDirResults()}

			wantCode := failure.CodeTests
			if tt.want == VolumeRestored {
				wantCode = failure.CodeOK
			}
			if got, code := result.Volumes[0].Action, failure.Code(result.err("it")); got != tt.want || code != wantCode {
				t.Errorf("got %q and status %d, want %q and %d", got, code, tt.want, wantCode)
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

			if got := w.goal.emptyDirActions(w.seen, p, nil)[0].Action; got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
			seeds := seeding{}.begin(w.goal, "a", w.seen, w.goal.saved.restarted(p))
			if got, want := len(seeds) > 0, c.want == VolumeRestored; got != want {
				t.Errorf("the pod gets the data: got %t, want %t", got, want)
			}
		})
	}
}
