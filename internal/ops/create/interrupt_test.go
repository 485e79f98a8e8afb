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

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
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
				if _, err := Run(steps.OnStep(ctx, onStep), l.Env(t, l), opt); !errors.Is(err, failure.ErrInterrupted) {
					t.Errorf("err = %v", err)
				}
				l.CheckGone(t, "c")
			})
		})
	}
}

// walk counts the provider calls of a successful Run. It then calls f once for each call number,
// starting at 1, with a new lab each time.
func walk(t *testing.T, f func(t *testing.T, l *clustertest.Lab, call int)) {
	t.Helper()
	calls := 0
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		before := len(l.Fake.Calls())
		if _, err := Run(t.Context(), l.Env(t, l), labCreate(t, l, "c")); err != nil {
			t.Fatal(err)
		}
		calls = len(l.Fake.Calls()) - before
		l.CheckComplete(t, "c")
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
		_, err := Run(ctx, l.Env(t, l), labCreate(t, l, "c"))
		l.Fake.Fail = nil
		if err == nil { // the interrupt arrived after the cluster was complete
			l.CheckComplete(t, "c")
			return
		}
		if !errors.Is(err, failure.ErrInterrupted) {
			t.Errorf("err = %v", err)
		}
		l.CheckGone(t, "c")
	})
}

// doomed is a provider that labels new nodes as created by a process that has died.
type doomed struct {
	provider.Provider
	by string
}

func (d doomed) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	spec.Labels[nodespec.LabelCreator] = d.by
	return d.Provider.CreateNode(ctx, spec)
}

// killCreate simulates killing Run just before the given provider call, by failing that call and
// all later ones. It reports whether Run had already finished.
func killCreate(t *testing.T, l *clustertest.Lab, call int) (complete bool) {
	t.Helper()
	_, dead := clustertest.Creators(t)
	killed := errors.New("killed")
	ctx, cancel := context.WithCancelCause(t.Context())
	var once sync.Once
	var mu sync.Mutex
	l.Fake.Fail = func(string, string) error {
		mu.Lock()
		defer mu.Unlock()
		if call--; call > 0 {
			return nil
		}
		once.Do(func() { cancel(killed) })
		return killed
	}
	_, err := Run(ctx, l.Env(t, doomed{l, dead.String()}), labCreate(t, l, "c"))
	l.Fake.Fail = nil
	return err == nil
}

func TestCreateKilledAtEveryCallOfTheEngine(t *testing.T) {
	t.Run("then delete", func(t *testing.T) {
		walk(t, func(t *testing.T, l *clustertest.Lab, call int) {
			t.Helper()
			killCreate(t, l, call)
			if _, err := cleanup.Delete(t.Context(), l.Env(t, l), "c", l.Config); err != nil {
				t.Error(err)
			}
			l.CheckGone(t, "c")
		})
	})
	t.Run("then create", func(t *testing.T) {
		walk(t, func(t *testing.T, l *clustertest.Lab, call int) {
			t.Helper()
			killCreate(t, l, call)
			_, err := Run(t.Context(), l.Env(t, l), labCreate(t, l, "c"))
			if exists := (*clusterstate.ExistsError)(nil); errors.As(err, &exists) {
				return // the cluster was already marked as created, so it works and the user is told that it exists
			}
			if err != nil {
				t.Fatal(err)
			}
			l.CheckComplete(t, "c")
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
		if err := Check(t.Context(), l.Env(t, l), opt); err != nil || len(clustertest.Leftovers(t, l, "c")) == 0 {
			t.Errorf("dry run: %v, left %q", err, clustertest.Leftovers(t, l, "c"))
		}
		if _, err := Run(t.Context(), l.Env(t, l), opt); err != nil {
			t.Fatal(err)
		}
		l.CheckComplete(t, "c")
	})
}

func TestRollbackWaitsForAnEngineThatIsRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		var mu sync.Mutex // nodes are created concurrently
		down := 0
		l.Fake.Fail = func(op, _ string) error {
			mu.Lock()
			defer mu.Unlock()
			if op == "StartNode" || down > 0 && down < 10 {
				down++
				return fmt.Errorf("restarting: %w", provider.ErrUnavailable)
			}
			return nil
		}
		opt := labCreate(t, l, "c")
		_, err := Run(t.Context(), l.Env(t, l), opt)
		if !errors.Is(err, provider.ErrUnavailable) || strings.Contains(err.Error(), "rolling back") {
			t.Errorf("err = %v", err)
		}
		l.CheckGone(t, "c")
	})
}

func TestRollbackGivesUpOnUnreachableEngine(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		var down atomic.Bool
		l.Fake.Fail = func(op, _ string) error {
			if op == "StartNode" {
				down.Store(true)
			}
			if down.Load() {
				return provider.ErrUnavailable
			}
			return nil
		}
		_, err := Run(t.Context(), l.Env(t, l), labCreate(t, l, "c"))
		if err == nil || !strings.Contains(err.Error(), "run kluster delete c to finish the cleanup") {
			t.Errorf("err = %v", err)
		}
		l.Fake.Fail = nil
		if !slices.Contains(clustertest.Leftovers(t, l, "c"), "node c-lb") {
			t.Error("the test is not one: nothing was left")
		}
	})
}
