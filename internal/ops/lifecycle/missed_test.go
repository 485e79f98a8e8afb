package lifecycle

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

func TestStartFailsIfAnyRunningNodeCannotCatchUp(t *testing.T) {
	clustertest.InBubble(t, "start", func(t *testing.T) {
		t.Helper()
		l := newLiving(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane, "c-2": nodespec.RoleWorker})
		if err := l.Fake.WriteFile("c-1", "/var/lib/kubelet/kluster/missed-loads/1.json", []byte(`{"version": 2}`)); err != nil {
			t.Fatal(err)
		}
		if _, err := l.do(t, Options{Verb: Stop, Nodes: []string{"c-2"}}); err != nil {
			t.Fatal(err)
		}

		_, err := l.do(t, Options{Verb: Start, Nodes: []string{"c-2"}})

		checkError(t, err, "c-1 runs, but did not get the images")
		if got, want := l.states(t), "c-1 running, c-2 running, c-lb running"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
