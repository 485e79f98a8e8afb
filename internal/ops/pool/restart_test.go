package pool

import (
	"testing"
	"testing/synctest"

	"github.com/kluster-project/kluster/internal/ops/reset"
)

func TestALeaseGetsAClusterThatFitsItsRestartPolicy(t *testing.T) {
	for _, tt := range []struct {
		name       string
		last, next reset.RestartPolicy
		want       []string
	}{
		{name: "the default", want: []string{"confirm " + first}},
		{name: "no restarts", last: reset.RestartNone, next: reset.RestartNone, want: []string{"confirm " + first}},
		{name: "after no restarts, as in an older record", last: reset.RestartNone, want: []string{"reset " + first}},
		{name: "all pods after the default", next: reset.RestartAll, want: []string{"reset " + first}},
		{name: "the default after all pods", last: reset.RestartAll, want: []string{"confirm " + first}},
		{name: "memory that a restart has cleared", next: reset.RestartNone, want: []string{"delete " + first, "create " + first}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				l := w.lease(Options{Restart: tt.last})
				stop := w.maintain()
				w.must(l.Release(t.Context()))
				w.pass(maintainerInterval)
				stop()
				w.wantCalls("create "+first, "reset "+first)
				if w.restart != tt.last {
					t.Errorf("the reset in the background has the policy %d, want %d", w.restart, tt.last)
				}

				w.lease(Options{Restart: tt.next})

				w.wantCalls(tt.want...)
			})
		})
	}
}
