package lifecycle

import (
	"context"
	"fmt"
	"testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Each of the two stop operations would keep the etcd quorum on its own, but together they would
// break it.
func TestQuorumAgainstTwoStops(t *testing.T) {
	l := newLiving(t, clustertest.ThreeControlPlanes)
	_, err := Run(steps.OnStep(t.Context(), func(ctx context.Context, _ string) {
		_, err := Run(ctx, l.Env, Options{Verb: Stop, Cluster: "c", Nodes: []string{"c-2"}})
		clustertest.RefusedBy(t, err, `machines of cluster "c" are being stopped`)
	}), l.Env, Options{Verb: Stop, Cluster: "c", Nodes: []string{"c-1"}})
	if now := l.states(t); err != nil || now != "c-1 stopped, c-2 running, c-3 running, c-lb running" {
		t.Errorf("%s, %v", now, err)
	}
}

// The lock is always released, even if the operation is rejected or interrupted, or the cluster
// never became ready.
func TestLifecycleLeavesNoLock(t *testing.T) {
	for name, test := range map[string]struct {
		prepare func(t *testing.T, l *living)
		opt     Options
		code    int
	}{
		"refused": {func(*testing.T, *living) {}, Options{Verb: Stop, Nodes: []string{"c-1", "c-2"}}, failure.CodeHost},
		"never made": {func(t *testing.T, l *living) {
			t.Helper()
			if err := l.Exec(t.Context(), "c-1", provider.Command{Args: []string{"rm", nodespec.ReadyFile}}); err != nil {
				t.Log(err)
			}
		}, Options{Verb: Stop}, 0},
		"an image that has gone": {func(t *testing.T, l *living) {
			t.Helper()
			if err := l.Fake.RemoveImage(t.Context(), clustertest.Image); err != nil {
				t.Fatal(err)
			}
		}, Options{Verb: Stop}, 0},
		"a disk that is full": {func(_ *testing.T, l *living) {
			l.Fake.Fail = func(op, name string) error {
				if op == "CreateNode" {
					return fmt.Errorf("creating node %q: %w", name, provider.ErrNoSpace)
				}
				return nil
			}
		}, Options{Verb: Stop}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLiving(t, clustertest.ThreeControlPlanes)
			test.prepare(t, l)
			if _, err := l.do(t, test.opt); failure.Code(err) != test.code {
				t.Errorf("code %d, %v", failure.Code(err), err)
			}
			if l.Locked(t.Context(), t) {
				t.Error("the lock is left")
			}
		})
	}
}
