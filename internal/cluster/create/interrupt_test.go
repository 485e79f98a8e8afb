package create

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clean"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

func TestCreateInterruptedAtEveryStep(t *testing.T) {
	for _, step := range Steps() {
		t.Run(step, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := clustertest.NewLab(t)
				ctx, cancel := context.WithCancelCause(t.Context())
				opt := labCreate(t, l, "c")
				onStep := func(_ context.Context, name string) {
					if name == step {
						cancel(failure.ErrInterrupted)
					}
				}
				if _, err := labManager(t, l, l).Create(steps.OnStep(ctx, onStep), opt); !errors.Is(err, failure.ErrInterrupted) {
					t.Errorf("err = %v", err)
				}
				l.CheckGone(t, "c")
			})
		})
	}
}

// walk calls f for each engine call of a create, with its number from 1 on. There are as
// many as a create that is left alone makes.
func walk(t *testing.T, f func(t *testing.T, l *clustertest.Lab, call int)) {
	t.Helper()
	calls := 0
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		before := len(l.Calls())
		if _, err := labManager(t, l, l).Create(t.Context(), labCreate(t, l, "c")); err != nil {
			t.Fatal(err)
		}
		calls = len(l.Calls()) - before
		l.CheckWhole(t, "c")
	})
	for call := 1; call <= calls; call++ {
		t.Run(fmt.Sprint("call ", call), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { f(t, clustertest.NewLab(t), call) })
		})
	}
}

func TestCreateInterruptedAtEveryCallOfTheEngine(t *testing.T) {
	walk(t, func(t *testing.T, l *clustertest.Lab, call int) {
		t.Helper()
		ctx, cancel := context.WithCancelCause(t.Context())
		l.AtCall(call, func() error { cancel(failure.ErrInterrupted); return nil })
		_, err := labManager(t, l, l).Create(ctx, labCreate(t, l, "c"))
		l.Fail = nil
		if err == nil { // it came when all had been made
			l.CheckWhole(t, "c")
			return
		}
		if !errors.Is(err, failure.ErrInterrupted) {
			t.Errorf("err = %v", err)
		}
		l.CheckGone(t, "c")
	})
}

// doomed is an engine whose nodes say that their creator has died.
type doomed struct {
	provider.Provider
	by string
}

func (d doomed) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	spec.Labels[nodespec.LabelCreator] = d.by
	return d.Provider.CreateNode(ctx, spec)
}

// killCreate runs a create whose process dies before a call of the engine: none of what
// it does from then on has an effect. It reports whether the create was complete by then.
func killCreate(t *testing.T, l *clustertest.Lab, call int) (complete bool) {
	t.Helper()
	_, dead := clustertest.Creators(t)
	killed := errors.New("killed")
	ctx, cancel := context.WithCancelCause(t.Context())
	var once sync.Once
	var mu sync.Mutex
	l.Fail = func(string, string) error {
		mu.Lock()
		defer mu.Unlock()
		if call--; call > 0 {
			return nil
		}
		once.Do(func() { cancel(killed) })
		return killed
	}
	_, err := labManager(t, l, doomed{l, dead.String()}).Create(ctx, labCreate(t, l, "c"))
	l.Fail = nil
	return err == nil
}

func TestCreateKilledAtEveryCallOfTheEngine(t *testing.T) {
	t.Run("then delete", func(t *testing.T) {
		walk(t, func(t *testing.T, l *clustertest.Lab, call int) {
			t.Helper()
			killCreate(t, l, call)
			if _, err := clean.New(labManager(t, l, l).Manager).Delete(t.Context(), "c", l.Config); err != nil {
				t.Error(err)
			}
			l.CheckGone(t, "c")
		})
	})
	t.Run("then create", func(t *testing.T) {
		walk(t, func(t *testing.T, l *clustertest.Lab, call int) {
			t.Helper()
			killCreate(t, l, call)
			_, err := labManager(t, l, l).Create(t.Context(), labCreate(t, l, "c"))
			if exists := (*cluster.ExistsError)(nil); errors.As(err, &exists) {
				return // it was marked as made: a cluster that works, of which its user learns
			}
			if err != nil {
				t.Fatal(err)
			}
			l.CheckWhole(t, "c")
		})
	})
}

func TestKilledCreateDoesNotKeepItsSubnet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		opt := labCreate(t, l, "c")
		opt.Config.Networking.NodeSubnets = []netip.Prefix{netip.MustParsePrefix("172.28.9.0/24")}
		left := map[string]string{nodespec.LabelCluster: "c", nodespec.LabelCreation: "killed"}
		if _, err := l.CreateNetwork(t.Context(), provider.NetworkSpec{Name: "c", Labels: left, Subnets: opt.Config.Networking.NodeSubnets}); err != nil {
			t.Fatal(err)
		}
		if err := labManager(t, l, l).CheckCreate(t.Context(), opt); err != nil || len(clustertest.Leftovers(t, l, "c")) == 0 {
			t.Errorf("dry run: %v, left %q", err, clustertest.Leftovers(t, l, "c"))
		}
		if _, err := labManager(t, l, l).Create(t.Context(), opt); err != nil {
			t.Fatal(err)
		}
		l.CheckWhole(t, "c")
	})
}

func TestRollbackWaitsForAnEngineThatIsRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		var mu sync.Mutex // nodes are made side by side
		down := 0
		l.Fail = func(op, _ string) error {
			mu.Lock()
			defer mu.Unlock()
			if op == "StartNode" || down > 0 && down < 10 {
				down++
				return fmt.Errorf("restarting: %w", provider.ErrUnavailable)
			}
			return nil
		}
		opt := labCreate(t, l, "c")
		_, err := labManager(t, l, l).Create(t.Context(), opt)
		if !errors.Is(err, provider.ErrUnavailable) || strings.Contains(err.Error(), "rolling back") {
			t.Errorf("err = %v", err)
		}
		l.CheckGone(t, "c")
	})
}

func TestRollbackGivesUpOnAnEngineThatStaysAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		var down atomic.Bool
		l.Fail = func(op, _ string) error {
			if op == "StartNode" {
				down.Store(true)
			}
			if down.Load() {
				return provider.ErrUnavailable
			}
			return nil
		}
		_, err := labManager(t, l, l).Create(t.Context(), labCreate(t, l, "c"))
		if err == nil || !strings.Contains(err.Error(), "kluster delete c goes on with it") {
			t.Errorf("err = %v", err)
		}
		l.Fail = nil
		if !slices.Contains(clustertest.Leftovers(t, l, "c"), "node c-lb") {
			t.Error("the test is not one: nothing was left")
		}
	})
}
