package pool

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
)

func TestOnlyANamedPoolIsShared(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newWorld(t)
		b := a.client("b")
		a.idle()
		a.must(a.lease(ci).Release(t.Context()))
		b.lease(ci)
		own := b.lease(Options{}).Name
		a.wantCalls("create "+shared1, "reset "+shared1, "create "+own)
		b.wantStates(map[string]State{shared1: Leased, own: Leased})

		infos, err := a.List(t.Context(), "ci")
		a.must(err)
		if len(infos) != 1 || infos[0].User != "me@b" || infos[0].Kubeconfig != "" {
			t.Errorf("list = %+v, want the other client's lease without its kubeconfig", infos)
		}
		names, err := a.Delete(t.Context(), DeleteOptions{Force: true})
		a.must(err)
		a.wantNames(names, first)
		names, err = a.Delete(t.Context(), DeleteOptions{Pool: "ci", Force: true})
		a.must(err)
		a.wantNames(names, shared1)
	})
}

func TestInvalidOptionsCreateNothing(t *testing.T) {
	w := newWorld(t)
	for _, opt := range []Options{{Pool: "CI"}, {Pool: "../x"}, {Pool: "a-"}, {Size: -1}, {Idle: time.Hour}, {Pool: "ci", Idle: -1}} {
		if _, err := w.tryLease(t.Context(), opt); failure.Code(err) != failure.CodeUsage {
			t.Errorf("%+v: error = %v", opt, err)
		}
	}
	w.wantCalls()
}

func TestClientsNeverShareACluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		var inUse sync.Map
		var jobs sync.WaitGroup
		for i := range 8 {
			client := w.client(fmt.Sprint(i))
			jobs.Go(func() {
				for range 5 {
					l, err := client.tryLease(t.Context(), ci)
					if err != nil {
						t.Error(err)
						return
					}
					if _, shared := inUse.LoadOrStore(l.Name, true); shared {
						t.Errorf("%s was leased twice", l.Name)
					}
					<-time.After(2 * clusterlock.LeaseTime)
					inUse.Delete(l.Name)
					if err := l.Release(t.Context()); err != nil {
						t.Error(err)
					}
				}
			})
		}
		jobs.Wait()
		w.wantStates(map[string]State{shared1: Idle, shared2: Idle})
	})
}

func TestLeaseExpiresUnlessItIsRenewed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := newWorld(t)
		b := a.client("b")
		l := a.leaseFor(ci, a.process(7))
		stop := a.maintain()
		a.pass(10 * clusterlock.LeaseTime)
		b.wantStates(map[string]State{shared1: Leased})

		stop()
		a.pass(clusterlock.LeaseTime)
		b.lease(ci)
		a.wantCalls("create "+shared1, "reset "+shared1)
		a.maintain()
		if _, err := os.Stat(l.Kubeconfig); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("the lost lease's kubeconfig was not removed: %v", err)
		}
		if _, err := a.Release(t.Context(), ReleaseOptions{Holder: a.process(7)}); !errors.Is(err, ErrLost) {
			t.Errorf("release of the lost lease: error = %v", err)
		}
		b.wantStates(map[string]State{shared1: Leased})
	})
}

func TestHolderFindsOutAboutALostLease(t *testing.T) {
	for name, lose := range map[string]func(a, b world){
		"force": func(a, b world) {
			_, err := b.Release(a.t.Context(), ReleaseOptions{Names: []string{shared1}, Force: true})
			a.must(err)
			a.pass(checkEvery)
		},
		"no connection": func(a, _ world) {
			a.link.cut.Store(true)
			a.pass(clusterlock.LeaseTime + checkEvery)
			a.link.cut.Store(false)
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := newWorld(t)
				b := a.client("b")
				l := a.lease(ci)
				lose(a, b)
				if cause := context.Cause(l.Context()); !errors.Is(cause, ErrLost) {
					t.Errorf("cause = %v", cause)
				}
				b.lease(ci)
				if err := l.Release(t.Context()); !errors.Is(err, ErrLost) {
					t.Errorf("release: error = %v", err)
				}
				b.wantStates(map[string]State{shared1: Leased})
			})
		})
	}
}

// killedDuringReset leaves the cluster reserved, as a CI container that exits does.
func killedDuringReset(job world, opt Options) {
	job.t.Helper()
	l := job.lease(opt)
	job.must(l.Release(job.t.Context()))
	_, err := job.store.reserve(job.t.Context(), job.record(l.Name), resetting)
	job.must(err)
	job.wantCalls("create " + l.Name)
}

func TestResetOfAnExitedJobBlocksNothing(t *testing.T) {
	for name, test := range map[string]struct {
		do   func(world) error
		want []string
	}{
		"a pool with room": {func(w world) error { w.lease(Options{Pool: "ci", Size: 2}); return nil }, []string{"create " + shared2}},
		"a full pool":      {func(w world) error { w.lease(Options{Pool: "ci", Size: 1}); return nil }, []string{"reset " + shared1}},
		"delete":           {func(w world) error { _, err := w.Delete(w.t.Context(), DeleteOptions{Pool: "ci"}); return err }, []string{"delete " + shared1}},
		"force": {func(w world) error {
			_, err := w.Release(w.t.Context(), ReleaseOptions{Names: []string{shared1}, Force: true})
			w.lease(ci)
			return err
		}, []string{"reset " + shared1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				killedDuringReset(w.client("job"), Options{Pool: "ci", Size: 1})
				w.must(test.do(w))
				w.wantCalls(test.want...)
			})
		})
	}
}

func TestNextJobResetsWhatTheLastOneLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.fill(ci)
		last := w.client("last")
		l := last.lease(ci)
		kill := last.maintain()
		last.must(l.Release(t.Context()))
		w.pass(exitDelay / 2)
		kill()

		next := w.lease(ci)
		w.maintain()
		w.pass(10 * PauseAfter)
		w.wantCalls("create "+shared1, "create "+shared2, "confirm "+l.Name, "confirm "+next.Name, "reset "+l.Name)
	})
}

func TestFillCompletesAndRepairsAPool(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		held := w.lease(ci)
		w.must(w.lease(ci).Release(t.Context()))
		w.wantNames(w.fill(Options{Pool: "ci", Size: 3}), shared2, "pool-ci-3")
		w.wantCalls("create "+shared1, "create "+shared2, "reset "+shared2, "create pool-ci-3")

		w.pass(time.Second)
		w.must(held.Release(t.Context()))
		w.inputs = "ew"
		if names := w.client("b").fill(ci); len(names) != 3 {
			t.Errorf("after an edit, the pool of three got the clusters %q", names)
		}
	})
}

func TestSharedPoolReplacesOtherClustersOnlyWhenFull(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		for _, inputs := range []string{"main", "branch", "main", "another"} {
			w.inputs = inputs
			w.must(w.lease(ci).Release(t.Context()))
			w.pass(time.Second)
		}
		w.wantCalls("create "+shared1, "create "+shared2, "reset "+shared1, "delete "+shared2, "create "+shared2)
		w.wantNote("because app.yaml has changed")
	})
}

func TestSharedPoolStaysFilledWhileItIsUsed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		const idle = 24 * time.Hour
		w.fill(Options{Pool: "ci", Idle: idle})
		w.pass(idle - time.Minute)
		job := w.client("job")
		job.must(job.lease(ci).Release(t.Context()))
		w.pass(idle)
		w.wantStates(map[string]State{shared1: Idle, shared2: Idle})
		w.pass(time.Second)
		w.wantStates(nil)
	})
}

func TestEvidenceOfAKilledTestIsSavedBeforeItsLeaseExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		l, err := w.tryLeaseFor(t.Context(), ci, w.process(7))
		w.must(err)
		w.must(l.KeepEvidence(t.TempDir(), "Test"))
		l.Detach()
		w.exit(w.process(7))
		w.maintain()
		w.wantCalls("create "+shared1, "save "+shared1, "reset "+shared1)
	})
}

func TestAnotherClientNeverWritesEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		l := w.lease(ci)
		w.must(l.KeepEvidence(t.TempDir(), "Test"))
		l.Detach()
		w.pass(clusterlock.LeaseTime)
		w.client("b").lease(ci)
		w.wantCalls("create "+shared1, "reset "+shared1)
	})
}
