package reset

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/sets"

	"github.com/kluster-project/kluster/internal/spec/agentapi"
)

func crashingStatus(restarts int) string {
	return fmt.Sprintf("{containerStatuses: [{name: c, restartCount: %d, state: {waiting: {reason: CrashLoopBackOff}}, "+
		"lastState: {terminated: {reason: Error, exitCode: 7}}}]}", restarts)
}

func keysOf(names string) sets.Set[string] {
	keys := sets.New[string]()
	for name := range strings.FieldsSeq(names) {
		keys.Insert(pods + "ns/" + name)
	}
	return keys
}

func TestWhatAResetDoesAboutEachPod(t *testing.T) {
	const (
		starting  = "{phase: Pending}"
		failed    = "pod ns/client has failed during the reset"
		crashLoop = "container c of pod ns/client keeps crashing (Error, exit status 7)"
	)
	clientExits := func(n *nodeState) { n.Containers[0].HasProcess = false }
	listenedOn := func(ports ...int) func(*nodeState) {
		return func(n *nodeState) {
			n.Proofs["ID"].Pods["db"] = agentapi.SavedPod{Ports: ports}
			n.Ports = map[types.UID][]int{"db": {40000}}
		}
	}
	for name, c := range map[string]struct {
		restarts, revived string
		// client and db replace the status of those pods.
		client, db string
		change     func(*nodeState)
		after      time.Duration
		want       string
	}{
		"all are back":             {restarts: "db"},
		"a kept client has exited": {restarts: "db", change: clientExits, want: failed},
		"it waits for its database": {
			restarts: "db", change: clientExits, db: starting, want: "Pod ns/db: not ready",
		},
		"it does not wait forever": {
			restarts: "db", change: clientExits, db: starting, after: 2 * podTimeout, want: failed,
		},
		"unready while its database is": {
			restarts: "db", client: starting, db: starting, after: time.Hour, want: "Pod ns/db: not ready",
		},
		"unready for a moment":         {restarts: "db", client: starting, after: time.Second},
		"unready for good":             {restarts: "db", client: starting, after: time.Hour, want: failed},
		"a restarted client backs off": {restarts: "client db", client: crashingStatus(3), want: failed},
		"it may crash while others start": {
			restarts: "client db", client: crashingStatus(4), db: starting, want: "Pod ns/db: not ready",
		},
		"but not forever": {restarts: "client db", client: crashingStatus(5), db: starting, want: crashLoop},
		"it is revived only once": {
			restarts: "client", revived: "client", client: crashingStatus(2), want: "Pod ns/client: keeps crashing",
		},
		"then a crash loop ends the reset": {
			restarts: "client", revived: "client", client: crashingStatus(3), want: crashLoop,
		},
		"an exit that the status lacks": {
			restarts: "client", change: clientExits, want: "Pod ns/client: container c is not running",
		},
		"a port is missing": {
			restarts: "db", change: listenedOn(80, 81), want: "Pod ns/db: not yet listening on ports [80 81]",
		},
		"a port stays missing": {
			restarts: "db", change: listenedOn(80, 81), after: 2 * podTimeout, want: "not listening: ns/db",
		},
		"a random port is back": {restarts: "db", change: listenedOn(50000)},
		"a seeded pod has pulled a build": {
			restarts: "client", change: func(n *nodeState) { n.Images[appTag] = "2" }, want: failed,
		},
	} {
		t.Run(name, func(t *testing.T) {
			w, n := application(t)
			if c.change != nil {
				c.change(n)
			}
			w.seen.nodes["a"] = *n
			for pod, status := range map[string]string{"client": c.client, "db": c.db} {
				if status != "" {
					key := pods + "ns/" + pod
					w.seen.live[key] = objects{key: podWith(pod, "", "", status)}.state(t)[key]
				}
			}
			watch := newPodWatch(w.goal, plan{restarts: keysOf(c.restarts), revived: keysOf(c.revived)}, w.seen.at)
			watch.seeded = sets.New[types.UID]("client")
			w.seen.at = w.seen.at.Add(c.after)

			got, err := watch.next(w.seen)
			if err != nil {
				got = err.Error()
			}
			for pod := range watch.notListening {
				got = cmp.Or(got, "not listening: "+pod)
			}
			if got != c.want {
				t.Errorf("got %q, want %q", got, c.want)
			}
		})
	}
}

func TestANewPodMustWorkWithALoadedImage(t *testing.T) {
	w := newWorld(t, objects{}, objects{"pods/ns/op": running("op", "op:dev", "", crashingStatus(3))})
	_, err := newPodWatch(w.goal, plan{images: newImage}, w.seen.at).next(w.seen)
	if want := "container c of pod ns/op keeps crashing with the new image"; !strings.HasPrefix(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
	if _, err := newPodWatch(w.goal, plan{}, w.seen.at).next(w.seen); err != nil {
		t.Errorf("without a new image: got %v, want no error", err)
	}
}

func TestAPodThatStartedWithoutItsDataStartsOnceMore(t *testing.T) {
	w, n := application(t)
	w.seen.nodes["a"] = *n
	seeds := seeding{"db": {outcomes: map[string]agentapi.Outcome{scratchDir: agentapi.TooLate}}}
	for revived, want := range map[string]string{"client": "pod ns/db has failed during the reset", "db": "<nil>"} {
		watch := newPodWatch(w.goal, plan{restarts: keysOf("db"), revived: keysOf(revived)}, w.seen.at)
		watch.late = seeds.late()

		if _, err := watch.next(w.seen); fmt.Sprint(err) != want {
			t.Errorf("after a second start of %s: got %v, want %s", revived, err, want)
		}
	}
}
