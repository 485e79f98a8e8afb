package clusterlock_test

import (
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// TestHolderOnAnotherHost checks that a process on another host is considered alive only until its
// lease expires, both when it creates a cluster and when it holds the lock.
func TestHolderOnAnotherHost(t *testing.T) {
	other, _ := clustertest.Creators(t)
	other.Boot = "another"
	env := clustertest.Env(t, clustertest.Engine(t))
	for left, want := range map[time.Duration]bool{time.Hour: true, -time.Hour: false} {
		held := func(role nodespec.Role) []cluster.Node {
			return []cluster.Node{{Env: env, Node: provider.Node{HeldUntil: time.Now().Add(left), Labels: map[string]string{nodespec.LabelRole: string(role), nodespec.LabelCreator: other.String()}}}}
		}
		if state, _, err := clusterstate.StateOf(t.Context(), env.Provider, held(nodespec.RoleLoadBalancer)); err != nil || (state == clusterstate.CreateRuns) != want {
			t.Errorf("held for %v: the create is in state %v, %v", left, state, err)
		}
		if now, err := clusterlock.Underway(t.Context(), held(nodespec.RoleLock)); err != nil || (now != nil) != want || want && now.By.Until.IsZero() {
			t.Errorf("held for %v: under way is %+v, %v", left, now, err)
		}
	}
}

// The node images of earlier releases can contain the lease file of the container that built them.
func TestLeaseEndsAtTheLaterOfLabelAndFile(t *testing.T) {
	other, _ := clustertest.Creators(t)
	other.Boot = "another"
	past := time.Now().Add(-time.Hour).Format(time.RFC3339)
	future := time.Now().Add(time.Hour).Format(time.RFC3339)
	for name, tc := range map[string]struct {
		label, file string
		held        bool
	}{
		"file from the image": {label: future, file: past, held: true},
		"renewed":             {label: past, file: future, held: true},
		"no lease":            {file: future, held: false},
		"expired":             {label: past, file: past, held: false},
	} {
		t.Run(name, func(t *testing.T) {
			engine := clustertest.Engine(t)
			labels := map[string]string{nodespec.LabelCreator: other.String(), clusterlock.LeaseLabel: tc.label}
			lock, err := clustertest.Env(t, engine).CreateNode(t.Context(), provider.NodeSpec{Name: "lock", Image: clustertest.Image, Labels: labels, NoNetwork: true})
			if err != nil {
				t.Fatal(err)
			}
			if err := engine.WriteFile(lock.ID, "/.kluster-lease", []byte(tc.file)); err != nil {
				t.Fatal(err)
			}
			holder, err := clusterlock.HolderOf(t.Context(), lock)
			if err != nil {
				t.Fatal(err)
			}
			if held := holder != nil; held != tc.held {
				t.Errorf("held = %v, want %v", held, tc.held)
			}
		})
	}
}
