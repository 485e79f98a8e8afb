package logs_test

import (
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/ops/logs"
)

func TestLoadable(t *testing.T) {
	causes := []diagnose.Cause{{}, {Image: clustertest.Image}, {Image: "elsewhere:dev"}, {Image: clustertest.Image}}
	if got := logs.Loadable(t.Context(), clustertest.Engine(t), causes); !slices.Equal(got, []string{clustertest.Image}) {
		t.Errorf("got %q, want only the engine's image", got)
	}
}
