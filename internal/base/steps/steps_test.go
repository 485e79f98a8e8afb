package steps_test

import (
	"context"
	"errors"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
)

// diary records the actions of a test plan.
type diary struct {
	mu    sync.Mutex
	lines []string
}

func (d *diary) note(line string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.lines = append(d.lines, line)
}

type step = steps.Step[*diary]

var errBroken = errors.New("broken")

// taking returns an undoable step that takes the given time unless it is canceled.
func taking(name string, d time.Duration, err error, after ...string) step {
	return step{
		Name: name, After: after,
		Run: func(of *diary, ctx context.Context, _ status.Step) error {
			of.note(name)
			select {
			case <-time.After(d):
				return err
			case <-ctx.Done():
				return ctx.Err()
			}
		},
		Undo: func(of *diary, ctx context.Context) error {
			of.note("undo " + name)
			return ctx.Err()
		},
	}
}

// with returns a copy of s, modified by f.
func with(s step, f func(*step)) step {
	f(&s)
	return s
}

var back = steps.Back{Title: "back", Time: time.Minute, Untouched: "untouched", Undone: "undone"}

// run runs a plan in a synctest bubble.
func run(t *testing.T, how steps.Back, plan ...step) (lines []string, took time.Duration, err error) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		began, d := time.Now(), &diary{}
		ctx, cancel := context.WithTimeoutCause(t.Context(), time.Hour, &steps.TimeoutError{Goal: "ready", After: time.Hour})
		defer cancel()
		err = steps.Run(ctx, d, status.Discard, how, plan)
		lines, took = d.lines, time.Since(began)
	})
	return lines, took, err
}

func TestStepsRunConcurrently(t *testing.T) {
	_, took, err := run(t, back,
		taking("a", time.Second, nil), taking("b", 2*time.Second, nil, "a"), taking("c", 3*time.Second, nil, "a"), taking("d", time.Second, nil, "b", "c"))
	if err != nil || took != 5*time.Second {
		t.Errorf("took %s, %v", took, err)
	}
}

func TestFirstFailureCancelsAndUndoesAll(t *testing.T) {
	lines, took, err := run(t, back, taking("a", time.Second, nil), taking("b", time.Second, errBroken), taking("c", 0, nil))
	if !errors.Is(err, errBroken) || err.Error() != "b: broken; undone" || took != 2*time.Second {
		t.Errorf("after %s: %v", took, err)
	}
	if diff := cmp.Diff([]string{"a", "b", "undo b", "undo a"}, lines); diff != "" {
		t.Error(diff)
	}
}

func TestNothingToUndo(t *testing.T) {
	plain := with(taking("a", 0, errBroken), func(s *step) { s.Undo = nil })
	if _, _, err := run(t, back, plain); err == nil || err.Error() != "a: broken; untouched" {
		t.Errorf("err = %v", err)
	}
	if _, _, err := run(t, steps.Back{}, plain); err == nil || err.Error() != "a: broken" {
		t.Errorf("err = %v", err)
	}
}

func TestUndoThatFails(t *testing.T) {
	stuck := with(taking("a", 0, errBroken), func(s *step) {
		s.Undo = func(*diary, context.Context) error { return errors.New("stuck") }
	})
	_, _, err := run(t, back, stuck)
	if _, is := errors.AsType[*steps.UndoError](err); !is || !errors.Is(err, errBroken) || !strings.Contains(err.Error(), `rolling back "a": stuck`) {
		t.Errorf("err = %v", err)
	}
}

// After the point of no return, cancellation is ignored and failures are not rolled back.
func TestNoReturn(t *testing.T) {
	for name, last := range map[string]error{"well": nil, "broken": errBroken} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				d := &diary{}
				ctx, cancel := context.WithCancel(t.Context())
				ctx = steps.OnStep(ctx, func(_ context.Context, name string) {
					if name == "c" {
						cancel()
					}
				})
				final := with(taking("b", 0, nil), func(s *step) { s.NoReturn = true })
				err := steps.Run(ctx, d, status.Discard, back, []step{taking("a", 0, nil), final, taking("c", time.Second, last), taking("d", 0, nil)})
				if !errors.Is(err, last) {
					t.Errorf("err = %v", err)
				}
				want := []string{"a", "b", "c", "d"}
				if last != nil {
					want = want[:3]
				}
				if diff := cmp.Diff(want, d.lines); diff != "" {
					t.Error(diff)
				}
			})
		})
	}
}

func TestMisspelledDependency(t *testing.T) {
	lines, _, err := run(t, back, taking("first", 0, nil), taking("second", 0, nil, "frist"))
	if len(lines) > 0 || err == nil || err.Error() != `step "second" depends on "frist", which is not an earlier step` {
		t.Errorf("ran %v, err = %v", lines, err)
	}
}

func TestSkippedStep(t *testing.T) {
	ready := false
	lines, _, err := run(t, back,
		with(taking("a", 0, nil), func(s *step) { s.Run = func(*diary, context.Context, status.Step) error { ready = true; return nil } }),
		with(taking("b", 0, nil), func(s *step) { s.When = func(*diary) bool { return ready } }),
		with(taking("c", 0, errBroken), func(s *step) { s.When = func(*diary) bool { return !ready } }),
		with(taking("d", 0, nil), func(s *step) {
			s.Run = func(of *diary, _ context.Context, _ status.Step) error { of.note("d"); return status.Skip("it is so") }
		}),
		taking("e", 0, nil))
	if diff := cmp.Diff([]string{"b", "d", "e"}, lines); diff != "" || err != nil {
		t.Errorf("err = %v %s", err, diff)
	}
}

func TestPlanTimeout(t *testing.T) {
	_, took, err := run(t, steps.Back{}, taking("a", 0, nil), taking("b", 2*time.Hour, nil, "a"), taking("c", 2*time.Hour, nil, "a"))
	if _, late := errors.AsType[*steps.TimeoutError](err); !late || took != time.Hour {
		t.Fatalf("after %s: %v", took, err)
	}
	for _, want := range []string{"b: not ready within 1h0m0s", "c: not ready within 1h0m0s"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("no %q in %v", want, err)
		}
	}
}
