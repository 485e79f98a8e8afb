package runtimeswap

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// leaveLock simulates a swap that did not release the cluster lock.
func (s *swapping) leaveLock(t *testing.T, by clusterlock.Creator, until time.Duration) {
	t.Helper()
	_, err := s.CreateNode(t.Context(), provider.NodeSpec{Name: clusterlock.Name("c"), Image: clustertest.Image, Labels: map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RoleLock), nodespec.LabelCreator: by.String(),
		clusterlock.LockLabel: "left", clusterlock.LockWorkLabel: changespec.Swap.Name, clusterlock.LeaseLabel: time.Now().Add(until).Format(time.RFC3339),
	}})
	if err != nil {
		t.Fatal(err)
	}
}

// refused checks that an error reports a running swap and has a hint.
func refused(t *testing.T, err error) {
	t.Helper()
	if err == nil || failure.Code(err) != failure.CodeHost || len(failure.Hints(err)) == 0 ||
		!strings.Contains(err.Error(), `the container runtimes of cluster "c" are being swapped by process`) ||
		!strings.Contains(err.Error(), "nothing was changed") {
		t.Errorf("code %d, err = %v, hints %q", failure.Code(err), err, failure.Hints(err))
	}
}

func TestOneSwapOfAClusterAtATime(t *testing.T) {
	for _, step := range []string{"check", "runtime start", "uncordon"} {
		clustertest.InBubble(t, step, func(t *testing.T) {
			t.Helper()
			s := newSwapping(t, clustertest.ThreeControlPlanes, clustertest.Pod("web", "c-1", "ReplicaSet"))
			if _, err := s.CreateNode(t.Context(), provider.NodeSpec{
				Name: "d-lb", Image: clustertest.Image, Labels: map[string]string{nodespec.LabelCluster: "d"},
			}); err != nil {
				t.Fatal(err)
			}
			tried := false
			_, err := s.swap(steps.OnStep(t.Context(), func(ctx context.Context, name string) {
				if name != step {
					return
				}
				tried = true
				before, commands, evicted := s.state(t), s.Seen(), len(s.Evicted)
				conf := filepath.Join(t.TempDir(), "config")
				_, err := s.swap(ctx, Options{Nodes: []string{"c-2"}, Runtime: "cri-dockerd"})
				refused(t, err)
				_, err = cleanup.Delete(ctx, s.Env, "c", conf)
				refused(t, err)
				gone, err := cleanup.DeleteAll(ctx, s.Env, func(name string) (bool, error) { return cleanup.Delete(ctx, s.Env, name, conf) })
				refused(t, err)
				if diff := cmp.Diff([]string{"d"}, gone); diff != "" {
					t.Errorf("deleted: %s", diff)
				}
				if diff := cmp.Diff(before, s.state(t)) + cmp.Diff(commands, s.Seen()); diff != "" || len(s.Evicted) != evicted {
					t.Errorf("changed: %s%q", diff, s.Evicted[evicted:])
				}
				if infos, err := cluster.LiveNodes(ctx, s.Env, "c"); err != nil || len(infos) != 4 {
					t.Errorf("the lock must not be listed as a machine: %+v, %v", infos, err)
				}
			}), Options{Nodes: []string{"c-1"}, Runtime: "cri-o"})
			if err != nil || !tried {
				t.Fatalf("tried %v, err = %v", tried, err)
			}
			if state := s.state(t); !strings.Contains(state, "c-1 cri-o") || !strings.Contains(state, "c-2 containerd") {
				t.Error(state)
			}
			// The swap and the delete both succeed now.
			if _, err := s.swap(t.Context(), Options{Nodes: []string{"c-2"}, Runtime: "cri-dockerd"}); err != nil {
				t.Error(err)
			}
			if _, err := cleanup.Delete(t.Context(), s.Env, "c", filepath.Join(t.TempDir(), "config")); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestLockThatASwapLeft(t *testing.T) {
	self, dead := clustertest.Creators(t)
	remote, elsewhere := self, self
	remote.Boot, elsewhere.PIDNamespace = "another", "pid:[1]"
	for name, tt := range map[string]struct {
		by           clusterlock.Creator
		until        time.Duration
		swap, delete bool // may proceed
	}{
		"by a process that runs":                              {self, time.Hour, false, false},
		"by a process that runs and takes long":               {self, -time.Hour, false, false},
		"by a process that ended":                             {dead, time.Hour, true, true},
		"by a process on another host":                        {remote, clusterlock.LeaseTime, false, true},
		"by a process that cannot be seen":                    {elsewhere, clusterlock.LeaseTime, false, true},
		"by a process that cannot be seen, and is to be over": {elsewhere, -time.Second, true, true},
		"by nobody knows whom":                                {clusterlock.Creator{}, time.Hour, true, true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { // a delete waits for the end of a lease
				s := newSwapping(t, clustertest.ThreeControlPlanes)
				s.leaveLock(t, tt.by, tt.until)
				before := s.state(t)
				_, err := s.swap(t.Context(), Options{Runtime: "cri-o"})
				if tt.swap {
					if err != nil || s.Locked(t.Context(), t) {
						t.Errorf("locked %v, err = %v", s.Locked(t.Context(), t), err)
					}
					s.leaveLock(t, tt.by, tt.until)
				} else {
					var now *clusterlock.LockedError
					if !errors.As(err, &now) || now.Hint() == "" {
						t.Errorf("err = %v", err)
					}
					if diff := cmp.Diff(before, s.state(t)); diff != "" || len(s.Commands) > 0 || !s.Locked(t.Context(), t) {
						t.Errorf("changed: %s%q", diff, s.Commands)
					}
				}
				_, err = cleanup.Delete(t.Context(), s.Env, "c", filepath.Join(t.TempDir(), "config"))
				if (err == nil) != tt.delete || s.Locked(t.Context(), t) == tt.delete {
					t.Errorf("delete: %v", err)
				}
			})
		})
	}
}

func TestLockUnavailable(t *testing.T) {
	broken := errors.New("broken")
	for name, tt := range map[string]struct {
		prepare func(t *testing.T, s *swapping)
		want    error
	}{
		"its name is somebody else's": {func(t *testing.T, s *swapping) {
			t.Helper()
			if _, err := s.CreateNode(t.Context(), provider.NodeSpec{Name: clusterlock.Name("c"), Image: clustertest.Image}); err != nil {
				t.Fatal(err)
			}
		}, provider.ErrNameTaken},
		"the image is gone": {func(t *testing.T, s *swapping) {
			t.Helper()
			if err := s.Fake.RemoveImage(t.Context(), clustertest.Image); err != nil {
				t.Fatal(err)
			}
		}, provider.ErrNotFound},
		"the engine fails": {func(_ *testing.T, s *swapping) {
			s.Fake.Fail = func(op, _ string) error {
				if op == "CreateNode" {
					return broken
				}
				return nil
			}
		}, broken},
	} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			s := newSwapping(t, clustertest.ThreeControlPlanes)
			tt.prepare(t, s)
			before := s.state(t)
			if _, err := s.swap(t.Context(), Options{Runtime: "cri-o"}); !errors.Is(err, tt.want) || !strings.Contains(err.Error(), "nothing was changed") {
				t.Errorf("err = %v", err)
			}
			if diff := cmp.Diff(before, s.state(t)); diff != "" || len(s.Commands) > 0 {
				t.Errorf("changed: %s%q", diff, s.Commands)
			}
		})
	}
}

// A leftover lock is harmless once the process that holds it has exited.
func TestSwapSucceedsIfUnlockFails(t *testing.T) {
	s := newSwapping(t, clustertest.ThreeControlPlanes)
	s.Fake.Fail = func(op, _ string) error {
		if op == "Remove" {
			return errors.New("broken")
		}
		return nil
	}
	if _, err := s.swap(t.Context(), Options{Runtime: "cri-o"}); err != nil || !s.Locked(t.Context(), t) {
		t.Errorf("locked %v, err = %v", s.Locked(t.Context(), t), err)
	}
}

// Two operations may try to clear the same stale lock, so RemoveLock must not remove a lock that
// has a different ID.
func TestUnlockOfALockThatAnotherHas(t *testing.T) {
	s := newSwapping(t, clustertest.ThreeControlPlanes)
	self, _ := clustertest.Creators(t)
	s.leaveLock(t, self, time.Hour)
	clusterlock.Remove(t.Context(), s.Env, "c", "another")
	if !s.Locked(t.Context(), t) {
		t.Error("it is gone")
	}
}

func TestNodeThatIsNamedTwice(t *testing.T) {
	s := newSwapping(t, clustertest.ThreeControlPlanes)
	got, err := s.swap(t.Context(), Options{Nodes: []string{"c-2", "c-2"}, Runtime: "cri-o"})
	if err != nil || len(got) != 1 {
		t.Errorf("%+v, %v", got, err)
	}
}

// The timeout also applies to the preflight checks.
func TestSwapOfUnresponsiveCluster(t *testing.T) {
	s := newSwapping(t, clustertest.ThreeControlPlanes)
	s.Client.PrependReactor("get", "nodes", func(ktesting.Action) (bool, runtime.Object, error) {
		return true, nil, apierrors.NewServiceUnavailable("no quorum")
	})
	_, err := s.swap(t.Context(), Options{Runtime: "cri-o", Timeout: 100 * time.Millisecond})
	var late *steps.TimeoutError
	if !errors.As(err, &late) || len(s.Commands) > 0 {
		t.Errorf("err = %v, commands %q", err, s.Commands)
	}
}

// A LockedError names the running operation and the effect of interrupting it.
func TestWorks(t *testing.T) {
	for _, w := range append(slices.Clone(changespec.All), changespec.Named("of tomorrow")) {
		e := &clusterlock.LockedError{Cluster: "c", Work: w, By: clusterlock.Holder{PID: 7}}
		if text := e.Error(); !strings.Contains(text, `cluster "c"`) || !strings.Contains(text, "by process 7") || !strings.Contains(e.Hint(), w.End) || w.End == "" {
			t.Errorf("%s: %s; %s", w.Name, text, e.Hint())
		}
		if slices.Contains(changespec.All, w) && changespec.Named(w.Name) != w {
			t.Errorf("%s is not found by its name", w.Name)
		}
	}
}
