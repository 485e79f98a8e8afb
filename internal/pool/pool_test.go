package pool

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/testing/clustertest"
)

func TestLeaseResetsAnIdleCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.lease(LeaseOptions{})
		w.wantCalls("reset " + first)
		w.wantStates(map[string]State{first: Leased})
	})
}

func TestPoolsAreSeparate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.lease(LeaseOptions{Config: clustertest.Config(t, "ignored", 2), Size: 1})
		w.wantCalls("create pool-2n-1")
	})
}

func TestNewInputsReplaceOnlyFreeClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.lease(LeaseOptions{})
		w.must(w.lease(LeaseOptions{}).Release(t.Context()))
		w.inputs = "ew"
		w.lease(LeaseOptions{})
		w.wantCalls("create "+first, "create "+second, "delete "+second, "create pool-1new-1")
	})
}

func TestNewImageIsLoadedIntoEachClusterOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		held := w.lease(LeaseOptions{})
		w.must(w.lease(LeaseOptions{}).Release(t.Context()))
		w.wantCalls("create "+first, "create "+second)

		w.image = "rebuilt"
		w.must(w.lease(LeaseOptions{}).Release(t.Context()))
		w.pass(time.Second)
		w.must(held.Release(t.Context()))
		w.lease(LeaseOptions{})
		w.lease(LeaseOptions{})
		w.wantCalls("load op into "+second, "reset "+second, "load op into "+first)
	})
}

func TestClusterWithAHalfLoadedImageIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.image = "rebuilt"
		w.hooks["load op into "+first] = func() error {
			if r, _ := w.store.read(first); r.Complete {
				t.Error("after a kill, the cluster would pass for one with the old image")
			}
			return errBroken
		}
		w.lease(LeaseOptions{})
		w.wantCalls("load op into "+first, "delete "+first, "create "+first)
	})
}

func TestClusterIsNotReusedIfItsInputsChangedDuringTheCreate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.hooks["create "+first] = func() error { w.inputs = "edited"; return nil }
		w.idle()
		clear(w.hooks)
		w.inputs = ""
		w.lease(LeaseOptions{})
		w.wantCalls("delete "+first, "create "+first)
	})
}

func TestKubeconfigIsPrivateAndEndsWithTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		l := w.lease(LeaseOptions{})
		info, err := os.Stat(l.Kubeconfig)
		w.must(err)
		if runtime.GOOS != "windows" && info.Mode() != 0o600 {
			t.Errorf("mode = %v", info.Mode())
		}
		w.must(l.Release(t.Context()))
		if _, err := os.Stat(l.Kubeconfig); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the kubeconfig was not removed: %v", err)
		}
		if w.lease(LeaseOptions{}).Kubeconfig == l.Kubeconfig {
			t.Error("the former holder can use the next lease's kubeconfig")
		}
	})
}

func TestLeaseWaitsForAFullPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.lease(LeaseOptions{})
		held := w.lease(LeaseOptions{})
		w.wantCalls("create "+first, "create "+second)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := w.tryLease(ctx, LeaseOptions{}); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), second+" is held by") {
			t.Errorf("error = %v, want a timeout that names the holders", err)
		}

		time.AfterFunc(time.Second, func() { _ = held.Release(t.Context()) })
		w.lease(LeaseOptions{})
		w.wantCalls("reset " + second)
	})
}

func TestConcurrentLeasesAreExclusiveAndBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var inUse sync.Map
		var tests sync.WaitGroup
		for range 12 {
			tests.Go(func() {
				l, err := w.tryLease(t.Context(), LeaseOptions{Size: 3})
				if err != nil {
					t.Error(err)
					return
				}
				if _, shared := inUse.LoadOrStore(l.Name, true); shared {
					t.Errorf("%s was leased twice", l.Name)
				}
				<-time.After(time.Second)
				inUse.Delete(l.Name)
				if err := l.Release(t.Context()); err != nil {
					t.Error(err)
				}
			})
		}
		tests.Wait()
		w.wantStates(map[string]State{first: Idle, second: Idle, "pool-1n-3": Idle})
	})
}

func TestFixedPortLimitsThePoolToOneCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		cfg := clustertest.Config(t, "ignored", 1)
		cfg.Networking.APIServerPort = 6443
		held := w.lease(LeaseOptions{Config: cfg})
		time.AfterFunc(time.Second, func() { _ = held.Release(t.Context()) })
		w.lease(LeaseOptions{Config: cfg})
		w.wantCalls("create "+first, "reset "+first)
	})
}

func TestHolders(t *testing.T) {
	self, dead := clustertest.Creators(t)
	rebooted, elsewhere := self, dead
	rebooted.Boot, elsewhere.PIDNamespace = "earlier", "other"
	for name, test := range map[string]struct {
		holder clusterlock.Creator
		want   string
	}{
		"alive":                 {self, "create " + second},
		"dead":                  {dead, "reset " + first},
		"before a reboot":       {rebooted, "reset " + first},
		"another PID namespace": {elsewhere, "create " + second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.lease(LeaseOptions{Holder: test.holder})
				w.lease(LeaseOptions{})
				w.wantCalls("create "+first, test.want)
			})
		})
	}
}

func TestClusterOfAKilledCreateIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		_, dead := clustertest.Creators(t)
		w.existing[first] = "killed"
		w.must(w.store.save(record{Version: recordVersion, Name: first, Pool: "pool-1n", Creation: "killed"}.heldBy(dead, Leased)))
		w.lease(LeaseOptions{})
		w.wantCalls("delete "+first, "create "+first)
	})
}

func TestClusterThatCannotBeResetIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.hooks["reset "+first] = func() error { return errBroken }
		w.lease(LeaseOptions{})
		w.wantCalls("reset "+first, "delete "+first, "create "+first)
	})
}

func TestInterruptedResetKeepsTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		w.hooks["reset "+first] = func() error { cancel(); return ctx.Err() }
		if _, err := w.tryLease(ctx, LeaseOptions{}); !errors.Is(err, context.Canceled) {
			t.Errorf("error = %v", err)
		}
		w.wantCalls("reset " + first)
		w.wantStates(map[string]State{first: Idle})
	})
}

func TestFailedCreateLeavesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.hooks["create "+first] = func() error { return errBroken }
		if _, err := w.tryLease(t.Context(), LeaseOptions{}); !errors.Is(err, errBroken) {
			t.Errorf("error = %v", err)
		}
		w.wantCalls("create "+first, "delete "+first)
		w.wantStates(nil)
	})
}

func TestClusterDeletedByOtherMeans(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		clear(w.existing)
		w.idle() // a lease creates it again
		clear(w.existing)
		w.wantStates(nil)
	})
}

func TestForeignClusterIsNeverTouched(t *testing.T) {
	for name, test := range map[string]struct {
		do   func(context.Context, world) error
		want []string
	}{
		"lease": {func(ctx context.Context, w world) error { _, err := w.tryLease(ctx, LeaseOptions{Size: 1}); return err }, []string{"create " + second}},
		"delete": {func(ctx context.Context, w world) error {
			_, err := w.Delete(ctx, DeleteOptions{Force: true})
			return err
		}, nil},
		"expire": {func(ctx context.Context, w world) error { w.pass(2 * ExpireAfter); _, err := w.List(ctx); return err }, nil},
		"pause":  {func(ctx context.Context, w world) error { return w.Maintain(ctx) }, nil},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				w.idle()
				w.existing[first] = "another cluster of the same name"
				w.must(test.do(t.Context(), w))
				w.wantCalls(test.want...)
			})
		})
	}
}

func TestUnreadableRecordsAreLeftAlone(t *testing.T) {
	for _, text := range []string{"{", `{"version": 2, "name": "pool-1n-1", "pool": "pool-1n", "creation": "x"}`} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.must(os.WriteFile(w.store.file(first), []byte(text), 0o600))
			w.lease(LeaseOptions{})
			w.wantStates(map[string]State{second: Leased})
			if got, _ := os.ReadFile(w.store.file(first)); string(got) != text {
				t.Errorf("the record changed to %s", got)
			}
		})
	}
}

func TestVersion1RecordIsReadable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.existing[first] = "ID"
		w.must(os.WriteFile(w.store.file(first), []byte(`{"version": 1, "name": "pool-1n-1", "pool": "pool-1n", "creation": "ID",
			"complete": true, "state": "leased", "since": "2000-01-01T00:00:00Z", "holder": "boot/pid:[1]/7/100", "claim": "C"}`), 0o600))
		w.lease(LeaseOptions{})
		w.wantCalls("reset " + first)
	})
}

func TestOnlyIdleClustersExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		idle, held := w.lease(LeaseOptions{}), w.lease(LeaseOptions{})
		w.must(idle.Release(t.Context()))
		stop := w.maintain()
		w.pass(2 * PauseAfter)
		stop()
		w.pass(ExpireAfter - 2*PauseAfter)
		w.wantStates(map[string]State{first: Paused, second: Leased})
		w.pass(time.Second)
		w.must(held.Release(t.Context()))
		w.wantCalls("create "+first, "create "+second, "reset "+first, "pause "+first, "delete "+first)
		w.wantStates(map[string]State{second: Idle})
	})
}

func TestSecondReleaseDoesNotEndTheNextLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		old := w.lease(LeaseOptions{})
		w.must(old.Release(t.Context()))
		w.lease(LeaseOptions{})
		w.must(old.Release(t.Context()))
		w.wantStates(map[string]State{first: Leased})
	})
}

func TestReleaseChecksTheHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		self := w.store.self
		other := self
		other.PIDNamespace = "other"
		w.lease(LeaseOptions{})
		w.lease(LeaseOptions{Holder: other})
		if _, err := w.Release(t.Context(), ReleaseOptions{Names: []string{first, second}, Holder: self}); failure.Code(err) != failure.CodeHost {
			t.Errorf("error = %v", err)
		}
		w.wantStates(map[string]State{first: Leased, second: Leased})

		names, err := w.Release(t.Context(), ReleaseOptions{Holder: self})
		w.must(err)
		w.wantNames(names, first)
		names, err = w.Release(t.Context(), ReleaseOptions{Names: []string{first, second}, Holder: self, Force: true})
		w.must(err)
		w.wantNames(names, second)
	})
}

func TestDeleteKeepsLeasedClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		held := w.lease(LeaseOptions{})
		w.must(w.lease(LeaseOptions{}).Release(t.Context()))
		for name, code := range map[string]int{first: failure.CodeHost, "unknown": failure.CodeUsage} {
			if _, err := w.Delete(t.Context(), DeleteOptions{Names: []string{second, name}}); failure.Code(err) != code {
				t.Errorf("deleting %s: error = %v", name, err)
			}
		}
		names, err := w.Delete(t.Context(), DeleteOptions{})
		w.must(err)
		w.wantNames(names, second)
		names, err = w.Delete(t.Context(), DeleteOptions{Force: true})
		w.must(err)
		w.wantNames(names, first)
		w.must(held.Release(t.Context()))
		w.wantStates(nil)
	})
}

func TestHalfDeletedClusterIsNotReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.hooks["delete "+first] = func() error { return errBroken }
		if _, err := w.Delete(t.Context(), DeleteOptions{}); !errors.Is(err, errBroken) {
			t.Errorf("error = %v", err)
		}
		clear(w.hooks)
		w.lease(LeaseOptions{})
		w.wantCalls("delete "+first, "delete "+first, "create "+first)
	})
}
