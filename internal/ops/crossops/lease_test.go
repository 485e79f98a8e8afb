package crossops

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/faultrecord"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/create"
	"github.com/kluster-project/kluster/internal/ops/fault"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// remote is the provider of a second user, alice, who works on another host. Once the cut channel
// is closed, her lease renewals fail.
type remote struct {
	provider.Provider
	cut chan struct{}
}

func (r remote) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	spec.Labels[nodespec.LabelCreator], spec.Labels[clusterlock.HolderLabel] = "another-boot/pid:[1]/7/1", "alice@laptop"
	return r.Provider.CreateNode(ctx, spec)
}

func (r remote) Nodes(ctx context.Context, sel provider.Selector) ([]provider.Node, error) {
	select {
	case <-r.cut:
		return nil, provider.ErrUnavailable
	default:
		return r.Provider.Nodes(ctx, sel)
	}
}

func (w *world) alice(t *testing.T) (env *cluster.Env, cutOff func()) {
	t.Helper()
	r := remote{w.Lab, make(chan struct{})}
	return w.Lab.Env(t, r), func() { close(r.cut) }
}

func checkNamesAlice(t *testing.T, err error) {
	t.Helper()
	if failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), "process 7 of alice@laptop") {
		t.Errorf("exit status %d: %v", failure.Code(err), err)
	}
}

// These tests use synctest's fake clock, so their sleeps take no real time.

func TestLockOfAnotherHostLastsAsLongAsItsLease(t *testing.T) {
	for _, next := range []string{"stop", "delete"} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			must(t, w.creation(t.Context()))
			alice, cutOff := w.alice(t)
			machines, err := cluster.Machines(t.Context(), alice, "c")
			must(t, err)
			_, unlock, err := clusterlock.Acquire(t.Context(), alice, changespec.Upgrade, "c", machines)
			must(t, err)
			defer unlock()
			time.Sleep(time.Hour)
			must(t, cleanup.Sweep(t.Context(), w.Env))
			checkNamesAlice(t, w.life(lifecycle.Stop)(t.Context()))
			checkNamesAlice(t, w.deletion(t.Context()))

			cutOff()
			if next == "delete" { // waits for the lease
				must(t, w.deletion(t.Context()))
				return
			}
			checkNamesAlice(t, w.life(lifecycle.Stop)(t.Context()))
			time.Sleep(clusterlock.LeaseTime + time.Second)
			must(t, w.life(lifecycle.Stop)(t.Context()))
		})
	}
}

func TestLostLockCancelsTheChange(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		must(t, w.creation(t.Context()))
		machines, err := cluster.Machines(t.Context(), w.Env, "c")
		must(t, err)
		locked, unlock, err := clusterlock.Acquire(t.Context(), w.Env, changespec.Upgrade, "c", machines)
		must(t, err)
		defer unlock()
		must(t, w.Remove(t.Context(), provider.Selector{clusterlock.LockLabel: ""}))
		time.Sleep(clusterlock.LeaseTime)
		if !errors.Is(context.Cause(locked), clusterlock.ErrLockLost) {
			t.Errorf("the change continues: %v", context.Cause(locked))
		}
	})
}

func TestCreateOfAnotherHostLastsAsLongAsItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		alice, cutOff := w.alice(t)
		_, err := create.Run(steps.OnStep(t.Context(), func(ctx context.Context, step string) {
			if step != "network" {
				return
			}
			time.Sleep(time.Hour)
			checkNamesAlice(t, w.creation(ctx))
			cutOff()
			time.Sleep(clusterlock.LeaseTime + time.Second)
			if err := w.creation(ctx); err != nil {
				t.Error(err)
			}
		}), alice, w.create)
		if err == nil {
			t.Error("two clusters have one name")
		}
		w.CheckComplete(t, "c")
	})
}

func TestHelperAndFaultOfAnotherHostLastAsLongAsTheirLeases(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		must(t, w.creation(t.Context()))
		alice, cutOff := w.alice(t)
		helper, err := nodeimages.NewHelper(t.Context(), alice, provider.NodeSpec{Image: clustertest.Image})
		must(t, err)
		defer func() { must(t, helper.Remove()) }()
		worker, err := cluster.Machine(t.Context(), w.Env, "c", "c-worker-1")
		must(t, err)
		pause := faultrecord.GuardedFault{Targets: []string{worker.ID}, Image: worker.Image, Active: faultspec.Active{ID: "f", Cluster: "c", Kind: faultspec.Pause, Undo: faultspec.ByGuard, Until: time.Now().Add(time.Hour)}}
		guarding, stop := context.WithCancel(t.Context())
		var guard sync.WaitGroup
		guard.Go(func() { _ = fault.Guard(guarding, alice, bytes.NewReader(encode.JSON(pause)), nopCloser{io.Discard}) }) // fails once alice is disconnected
		defer guard.Wait()
		defer stop()

		check := func(want bool) {
			must(t, cleanup.Sweep(t.Context(), w.Env))
			helpers, err := w.Nodes(t.Context(), provider.Selector{clusterlock.BuildLabel: ""})
			must(t, err)
			worker, err = cluster.Machine(t.Context(), w.Env, "c", "c-worker-1")
			if err != nil || (len(helpers) == 1) != want || (worker.State == provider.StatePaused) != want {
				t.Errorf("alice is alive: %v; %d helpers, the worker is %s, %v", want, len(helpers), worker.State, err)
			}
		}
		time.Sleep(10 * clusterlock.LeaseTime)
		check(true)
		cutOff()
		time.Sleep(clusterlock.LeaseTime + time.Second)
		check(false)
	})
}

type nopCloser struct{ io.Writer }

func (nopCloser) Close() error { return nil }

// The container engine reserves a container's name before the container appears in listings.
func TestLoserOfARaceNamesTheWinner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		must(t, w.creation(t.Context()))
		alice, _ := w.alice(t)
		machines, err := cluster.Machines(t.Context(), alice, "c")
		must(t, err)
		tries, unlock := 0, func() {}
		defer func() { unlock() }()
		w.Fake.Fail = func(op, _ string) error {
			if op != "CreateNode" {
				return nil
			}
			if tries++; tries == 10 {
				w.Fake.Fail = nil
				_, unlock, err = clusterlock.Acquire(t.Context(), alice, changespec.Add, "c", machines)
				must(t, err)
			}
			return provider.ErrNameTaken
		}
		checkNamesAlice(t, w.life(lifecycle.Stop)(t.Context()))
	})
}
