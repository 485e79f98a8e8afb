package pool

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestReleasedClusterIsResetInTheBackground(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		l := w.lease(Options{})
		stop := w.maintain()
		w.must(l.Release(t.Context()))
		w.pass(maintainerInterval)
		stop()
		w.wantCalls("create "+first, "reset "+first)

		w.must(w.lease(Options{}).Release(t.Context()))
		w.lease(Options{})
		w.wantCalls("confirm "+first, "reset "+first)
	})
}

func TestBackgroundResetHasTheLeasesTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.must(w.lease(Options{Wait: 17 * time.Minute}).Release(t.Context()))
		w.must(w.Maintain(t.Context()))
		if w.timeout != 17*time.Minute {
			t.Errorf("timeout = %v", w.timeout)
		}
	})
}

func TestLeaseWaitsForTheBackgroundInsteadOfCreating(t *testing.T) {
	for verb, after := range map[string]time.Duration{"reset": 0, "pause": PauseAfter} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t)
			w.idle()
			w.hooks[verb+" "+first] = func() error { <-time.After(time.Second); return nil }
			w.maintain()
			w.pass(after)
			w.lease(Options{})
			if verb == "reset" {
				w.wantCalls("reset "+first, "confirm "+first)
				w.wantNote(first + " is being reset")
			} else {
				w.wantCalls("reset "+first, "pause "+first, "confirm "+first)
			}
		})
	}
}

func TestLeasePrefersACleanCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		early, late := w.lease(Options{}), w.lease(Options{})
		w.must(early.Release(t.Context()))
		stop := w.maintain()
		w.pass(time.Second)
		stop()
		w.must(late.Release(t.Context()))
		w.lease(Options{})
		w.wantCalls("create "+first, "create "+second, "reset "+first, "confirm "+first)
	})
}

func TestUnfinishedBackgroundResetLeavesTheClusterDirty(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		var whenKilled record
		w.hooks["reset "+first] = func() error {
			whenKilled = w.record(first)
			cancel()
			return ctx.Err()
		}
		_ = w.Maintain(ctx)
		clear(w.hooks)
		w.lease(Options{})
		w.wantCalls("reset "+first, "reset "+first)

		whenKilled.Holder = w.process(7).String()
		w.must(w.store.update(t.Context(), w.record(first), whenKilled))
		w.exit(w.process(7))
		w.lease(Options{})
		w.wantCalls("reset " + first)
	})
}

func TestFailedBackgroundResetIsNotRepeated(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.hooks["reset "+first] = func() error { return errBroken }
		w.must(w.Maintain(t.Context()))
		w.lease(Options{})
		w.wantCalls("reset "+first, "pause "+first, "delete "+first, "create "+first)
	})
}

func TestNoKubeconfigOutlivesItsCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.must(w.Maintain(t.Context()))
		if files := w.files.all(); len(files) != 1 || files[0].Kubeconfig == nil {
			t.Errorf("after the background reset, the files are %+v", files)
		}
		_, err := w.Delete(t.Context(), DeleteOptions{})
		w.must(err)
		if files := w.files.all(); len(files) > 0 {
			t.Errorf("after the deletion, the files are %+v", files)
		}
	})
}

func TestReplacedClusterGetsANewKubeconfig(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		w.idle()
		w.must(w.Maintain(t.Context()))
		w.hooks["confirm "+first] = func() error { return errBroken }
		conf, err := os.ReadFile(w.lease(Options{}).Kubeconfig)
		w.must(err)
		if string(conf) != w.existing[first] {
			t.Error("the kubeconfig is that of the deleted cluster")
		}
	})
}

func TestOneMaintainerPausesIdleClustersAndExits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t)
		early := w.lease(Options{})
		w.maintainers = 0
		exited := make(chan error)
		go func() { exited <- w.Maintain(t.Context()) }()
		synctest.Wait()
		late := w.lease(Options{})
		w.must(early.Release(t.Context()))
		w.pass(PauseAfter / 2)
		w.must(late.Release(t.Context()))
		w.must(w.Maintain(t.Context())) // returns immediately
		if w.maintainers != 0 {
			t.Errorf("%d further background processes were started", w.maintainers)
		}
		w.wantStates(map[string]State{first: Idle, second: Idle})
		w.pass(PauseAfter / 2)
		w.wantStates(map[string]State{first: Paused, second: Idle})
		w.must(<-exited)
		w.wantStates(map[string]State{first: Paused, second: Paused})

		w.lease(Options{})
		if w.maintainers != 1 {
			t.Error("no background process was started after the first one exited")
		}
	})
}

// Whoever finds the cluster of a dead holder first must save its evidence.
func TestEvidenceIsSavedBeforeTheClusterChanges(t *testing.T) {
	for name, test := range map[string]struct {
		do   func(context.Context, world) error
		want []string
	}{
		"background": {func(ctx context.Context, w world) error { return w.Maintain(ctx) }, []string{"reset", "pause"}},
		"lease":      {func(ctx context.Context, w world) error { _, err := w.tryLease(ctx, Options{}); return err }, []string{"reset"}},
		"delete":     {func(ctx context.Context, w world) error { _, err := w.Delete(ctx, DeleteOptions{}); return err }, []string{"delete"}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t)
				l, err := w.tryLeaseFor(t.Context(), Options{}, w.process(7))
				w.must(err)
				w.must(l.KeepEvidence(t.TempDir(), "Test"))
				l.Detach()
				w.exit(w.process(7))

				w.must(test.do(t.Context(), w))
				want := []string{"create " + first, "save " + first}
				for _, verb := range test.want {
					want = append(want, verb+" "+first)
				}
				w.wantCalls(want...)
			})
		})
	}
}

func TestOnlyAFailedReleaseSavesEvidence(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, dir := newWorld(t), t.TempDir()
		w.idle()
		lease := func() *Lease {
			l := w.lease(Options{})
			w.must(l.KeepEvidence(dir, "TestA/../b c"))
			w.wantCalls("reset " + first)
			return l
		}
		passed := lease()
		if !strings.HasPrefix(passed.Evidence, filepath.Join(dir, "kluster-TestA-b-c-")) {
			t.Errorf("evidence directory = %s", passed.Evidence)
		}
		w.must(passed.Release(t.Context()))

		failed := lease()
		w.must(failed.ReleaseFailed(t.Context()))
		w.wantCalls("save " + first)

		lease()
		w.must(failed.ReleaseFailed(t.Context())) // its lease has ended
		_, err := w.Release(t.Context(), ReleaseOptions{Holder: w.store.me.process})
		w.must(err)

		lease()
		_, err = w.Release(t.Context(), ReleaseOptions{Holder: w.store.me.process, Failed: true})
		w.must(err)
		w.wantCalls("save " + first)
	})
}
