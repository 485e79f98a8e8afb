package logs_test

import (
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/logs"
	"github.com/kluster-project/kluster/internal/logs/diagnose"
	"github.com/kluster-project/kluster/internal/testing/clustertest"
)

func TestLoadable(t *testing.T) {
	causes := []diagnose.Cause{{}, {Image: clustertest.Image}, {Image: "elsewhere:dev"}, {Image: clustertest.Image}}
	if got := logs.Loadable(t.Context(), clustertest.Engine(t), causes); !slices.Equal(got, []string{clustertest.Image}) {
		t.Errorf("got %q, want only the engine's image", got)
	}
}
