package fault

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/provider"
)

func TestClearUnknownFault(t *testing.T) {
	p := clustertest.Engine(t)
	clustertest.Running(t, p, "c")
	p.Handle = func(_ context.Context, _ provider.Node, cmd provider.Command) int {
		_, _ = io.WriteString(cmd.Stdout, "[]")
		return 0
	}
	_, err := Clear(t.Context(), clustertest.Env(t, p), "c", "nope")
	if _, ok := errors.AsType[*cluster.NotFoundError](err); !ok || failure.Code(err) != failure.CodeUsage {
		t.Errorf("got %v with exit status %d", err, failure.Code(err))
	}
	if want := []string{"the cluster has no active faults; this one may have expired"}; !slices.Equal(failure.Hints(err), want) {
		t.Errorf("got hints %q, want %q", failure.Hints(err), want)
	}
}
