package cluster_test

import (
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// TestWorkOfAnotherMachine is a colleague's create and lock, which count while they are renewed.
func TestWorkOfAnotherMachine(t *testing.T) {
	other, _ := clustertest.Creators(t)
	other.Boot = "another"
	m := manager(t, clustertest.Engine(t))
	for left, want := range map[time.Duration]bool{time.Hour: true, -time.Hour: false} {
		held := func(role nodespec.Role) []provider.Node {
			return []provider.Node{{HeldUntil: time.Now().Add(left), Labels: map[string]string{nodespec.LabelRole: string(role), nodespec.LabelCreator: other.String()}}}
		}
		if state, _, err := m.StateOf(t.Context(), held(nodespec.RoleLoadBalancer)); err != nil || (state == cluster.CreateRuns) != want {
			t.Errorf("held for %v: the create is in state %v, %v", left, state, err)
		}
		if now, err := m.Underway(t.Context(), held(nodespec.RoleLock)); err != nil || (now != nil) != want || want && now.By.Until.IsZero() {
			t.Errorf("held for %v: under way is %+v, %v", left, now, err)
		}
	}
}
