package hostport_test

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/hostport"
)

func TestDeleteRemovesAddedPorts(t *testing.T) {
	env := hostport.EnvWithAddedPort(t)
	if _, err := cleanup.Delete(t.Context(), env, "c", t.TempDir()+"/config"); err != nil {
		t.Error(err)
	}
	if left := clustertest.Leftovers(t, env.Provider, "c"); len(left) > 0 {
		t.Errorf("got %v, want no leftovers", left)
	}
}
