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
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/provider"
)

func TestLeaseResetsAnIdleCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.lease(Options{})
		w.wantCalls("reset " + first)
		w.wantStates(map[string]State{first: Leased})
	})
}

func TestPoolsAreSeparate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.lease(Options{Config: clustertest.Config(t, "ignored", 2), Size: 1})
		w.wantCalls("create " + privateName("2n", 1))
	})
}

func TestNewInputsReplaceOnlyFreeClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.lease(Options{})
		w.must(w.lease(Options{}).Release(t.Context()))
		w.inputs = "ew"
		w.lease(Options{})
		w.wantCalls("create "+first, "create "+second, "delete "+second, "create "+privateName("1new", 1))
		w.wantNote("because app.yaml has changed")
	})
}

func TestNewImageIsLoadedIntoEachClusterOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		held := w.lease(Options{})
		w.must(w.lease(Options{}).Release(t.Context()))
		w.wantCalls("create "+first, "create "+second)

		w.image = "rebuilt"
		w.must(w.lease(Options{}).Release(t.Context()))
		w.pass(time.Second)
		w.must(held.Release(t.Context()))
		w.lease(Options{})
		w.lease(Options{})
		w.wantCalls("load op into "+second, "reset "+second, "load op into "+first)
	})
}

func TestClusterWithAHalfLoadedImageIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.image = "rebuilt"
		w.hooks["load op into "+first] = func() error {
			if w.record(first).Complete {
				t.Error("after a kill, the cluster would pass for one with the old image")
			}
			return errBroken
		}
		w.lease(Options{})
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
		w.lease(Options{})
		w.wantCalls("delete "+first, "create "+first)
	})
}

func TestKubeconfigIsPrivateAndEndsWithTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		l := w.lease(Options{})
		info, err := os.Stat(l.Kubeconfig)
		w.must(err)
		if runtime.GOOS != "windows" && info.Mode() != 0o600 {
			t.Errorf("mode = %v", info.Mode())
		}
		w.must(l.Release(t.Context()))
		if _, err := os.Stat(l.Kubeconfig); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the kubeconfig was not removed: %v", err)
		}
		if w.lease(Options{}).Kubeconfig == l.Kubeconfig {
			t.Error("the former holder can use the next lease's kubeconfig")
		}
	})
}

func TestLeaseWaitsForAFullPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.lease(Options{})
		held := w.lease(Options{})
		w.wantCalls("create "+first, "create "+second)

		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if _, err := w.tryLease(ctx, Options{}); !errors.Is(err, context.DeadlineExceeded) || !strings.Contains(err.Error(), second+" is held by") {
			t.Errorf("error = %v, want a timeout that names the holders", err)
		}

		time.AfterFunc(time.Second, func() { _ = held.Release(t.Context()) })
		w.lease(Options{})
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
				l, err := w.tryLease(t.Context(), Options{Size: 3})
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
		w.wantStates(map[string]State{first: Idle, second: Idle, privateName("1n", 3): Idle})
	})
}

func TestFixedPortLimitsThePoolToOneCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		cfg := clustertest.Config(t, "ignored", 1)
		cfg.Networking.APIServerPort = 6443
		held := w.lease(Options{Config: cfg})
		time.AfterFunc(time.Second, func() { _ = held.Release(t.Context()) })
		w.lease(Options{Config: cfg})
		w.wantCalls("create "+first, "reset "+first)
	})
}

func TestExitOfTheHolderEndsTheLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.leaseFor(Options{}, w.process(7))
		w.leaseFor(Options{}, w.process(8))
		w.exit(w.process(8))
		w.lease(Options{})
		w.wantCalls("create "+first, "create "+second, "reset "+second)
	})
}

func TestExitOfTheHolderRollsBackItsLease(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.hooks["create "+first] = func() error {
			w.exit(w.process(7))
			<-time.After(time.Second)
			return errBroken
		}
		if _, err := w.tryLeaseFor(t.Context(), Options{}, w.process(7)); err == nil || !strings.Contains(err.Error(), "process 7, which was to hold") {
			t.Errorf("during a create: error = %v", err)
		}
		w.wantCalls("create "+first, "delete "+first)

		clear(w.hooks)
		w.lease(Options{})
		time.AfterFunc(time.Second, func() { w.exit(w.process(8)) })
		if _, err := w.tryLeaseFor(t.Context(), Options{Size: 1}, w.process(8)); err == nil || !strings.Contains(err.Error(), "process 8, which was to hold") {
			t.Errorf("during a wait: error = %v", err)
		}
	})
}

func TestClusterOfAKilledCreateIsDeleted(t *testing.T) {
	for name, test := range map[string]struct {
		do   func(world)
		want []string
	}{
		"lease":      {func(w world) { w.lease(Options{}) }, []string{"delete " + first, "create " + first}},
		"background": {func(w world) { w.maintain() }, []string{"delete " + first}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				var whenKilled record
				w.hooks["create "+first] = func() error { whenKilled = w.record(first); return nil }
				w.leaseFor(Options{}, w.process(7))
				w.wantCalls("create " + first)
				clear(w.hooks)
				whenKilled.Holder = w.process(7).String()
				w.must(w.store.update(t.Context(), whenKilled, whenKilled))
				w.exit(w.process(7))

				test.do(w)
				w.wantCalls(test.want...)
			})
		})
	}
}

func TestClusterThatCannotBeResetIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.hooks["reset "+first] = func() error { return errBroken }
		w.lease(Options{})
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
		if _, err := w.tryLease(ctx, Options{}); !errors.Is(err, context.Canceled) {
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
		if _, err := w.tryLease(t.Context(), Options{}); !errors.Is(err, errBroken) {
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
		"lease": {func(ctx context.Context, w world) error { _, err := w.tryLease(ctx, Options{Size: 1}); return err }, []string{"create " + second}},
		"delete": {func(ctx context.Context, w world) error {
			_, err := w.Delete(ctx, DeleteOptions{Force: true})
			return err
		}, nil},
		"expire": {func(ctx context.Context, w world) error {
			w.pass(2 * DefaultIdle)
			_, err := w.List(ctx, "")
			return err
		}, nil},
		"pause": {func(ctx context.Context, w world) error { return w.Maintain(ctx) }, nil},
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
	for _, text := range []string{"{", `{"version": 3, "name": "` + first + `", "creation": "x"}`} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			_, err := w.link.PutRecord(t.Context(), provider.Record{Name: first, Data: text})
			w.must(err)
			w.lease(Options{})
			w.wantStates(map[string]State{second: Leased})
			if got, _ := w.link.Records(t.Context()); got[0].Data != text {
				t.Errorf("the record changed to %s", got[0].Data)
			}
		})
	}
}

func TestDeletedCacheOrphansNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.must(os.RemoveAll(w.store.former.dir))
		w.lease(Options{})
		w.wantCalls("reset " + first)
	})
}

func TestOnlyIdleClustersExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		idle, held := w.lease(Options{}), w.lease(Options{})
		w.must(idle.Release(t.Context()))
		stop := w.maintain()
		w.pass(2 * PauseAfter)
		stop()
		w.pass(DefaultIdle - 2*PauseAfter)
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
		old := w.lease(Options{})
		w.must(old.Release(t.Context()))
		w.lease(Options{})
		w.must(old.Release(t.Context()))
		w.wantStates(map[string]State{first: Leased})
	})
}

func TestReleaseChecksTheHolder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		self := w.store.me.process
		w.lease(Options{})
		w.leaseFor(Options{}, w.process(7))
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
		held := w.leaseFor(Options{}, w.process(7))
		w.must(w.lease(Options{}).Release(t.Context()))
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
		w.wantStates(nil)
		if _, err := w.Release(t.Context(), ReleaseOptions{Holder: held.holder}); !errors.Is(err, ErrLost) {
			t.Errorf("release of the deleted cluster: error = %v", err)
		}
	})
}

func TestEvictRefusesTheLeaseOfAnotherProcess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		own := w.lease(Options{})
		w.leaseFor(Options{}, w.process(7))
		if err := w.evict(t.Context(), second, false, w.destroy); failure.Code(err) != failure.CodeHost {
			t.Errorf("error = %v", err)
		}
		w.must(w.evict(t.Context(), first, false, w.destroy))
		w.must(own.Release(t.Context()))
		w.wantStates(map[string]State{second: Leased})
		w.must(w.evict(t.Context(), second, true, w.destroy))
		w.wantCalls("create "+first, "create "+second, "delete "+first, "delete "+second)
		w.wantStates(nil)
	})
}

func TestOutdatedClusterGoesDuringItsReset(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.hooks["reset "+first] = func() error { <-time.After(time.Minute); return nil }
		w.maintain()
		w.inputs = "ew"
		w.lease(Options{})
		w.wantCalls("reset "+first, "delete "+first, "create "+privateName("1new", 1))
		w.pass(time.Minute)
		w.wantStates(map[string]State{privateName("1new", 1): Leased})
	})
}

func TestEditedConfigurationFileReplacesItsClusters(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.must(w.lease(Options{Origin: "file"}).Release(t.Context()))
		w.lease(Options{Origin: "file", Config: clustertest.Config(t, "ignored", 2)})
		w.wantCalls("create "+first, "delete "+first, "create "+privateName("2n", 1))
		w.wantNote("because the configuration has changed")
	})
}

func TestLeaseWaitsForAnOlderClusterWithItsPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		old, edited := clustertest.Config(t, "ignored", 1), clustertest.Config(t, "ignored", 2)
		old.Networking.APIServerPort, edited.Networking.APIServerPort = 6443, 6443
		held := w.lease(Options{Config: old})
		time.AfterFunc(time.Second, func() { _ = held.Release(t.Context()) })
		w.lease(Options{Config: edited})
		w.wantCalls("create "+first, "delete "+first, "create "+privateName("2n", 1))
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
		w.lease(Options{})
		w.wantCalls("delete "+first, "delete "+first, "create "+first)
	})
}
