package steps

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/kluster-project/kluster/internal/base/status"
)

// Func is the work of one step.
type Func func(context.Context, status.Step) error

// Do runs one step of an operation that is written as a function instead of a plan. A step without a
// title is hidden, unless debug logging is on.
func Do(ctx context.Context, reporter status.Reporter, name, title string, work Func) error {
	Announce(ctx, name)
	err := perform(ctx, name, func() status.Step { return progressOf(ctx, reporter, name, title) }, work)
	if err != nil {
		return fmt.Errorf("%s: %w", errorPrefix(name, title), err)
	}
	return nil
}

// Get is like Do for a step that has a result.
func Get[T any](ctx context.Context, reporter status.Reporter, name, title string, work func(context.Context, status.Step) (T, error)) (T, error) {
	var result T
	err := Do(ctx, reporter, name, title, func(ctx context.Context, step status.Step) (err error) {
		result, err = work(ctx, step)
		return err
	})
	return result, err
}

// Group runs steps in the background of a function. See Together.
type Group struct {
	ctx     context.Context //nolint:containedctx // shared by the group's tasks
	cancel  context.CancelCauseFunc
	running sync.WaitGroup

	mu   sync.Mutex
	errs []error
}

// Together calls lead, and then waits for the tasks that it started in the group. The first error
// cancels the others and is returned. After a timeout, Together returns the error of each task that
// timed out.
func Together(ctx context.Context, lead func(context.Context, *Group) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	g := &Group{ctx: ctx, cancel: cancel}
	g.record(lead(ctx, g))
	g.running.Wait()
	return firstOrTimeouts(g.errs)
}

func (g *Group) record(err error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	// A task that waits for another returns the same error again.
	known := slices.ContainsFunc(g.errs, func(earlier error) bool { return errors.Is(earlier, err) })
	if err != nil && !known {
		g.errs = append(g.errs, err)
		g.cancel(err)
	}
}

// Go starts a task that has no result.
func (g *Group) Go(work func(context.Context) error) *Task[struct{}] {
	return Start(g, func(ctx context.Context) (struct{}, error) { return struct{}{}, work(ctx) })
}

// Task is work that runs in the background.
type Task[T any] struct {
	done   chan struct{}
	result T
	err    error
}

// Start starts a task. If it fails, so does the group.
func Start[T any](g *Group, work func(context.Context) (T, error)) *Task[T] {
	return Try(g, func(ctx context.Context) (T, error) {
		result, err := work(ctx)
		g.record(err)
		return result, err
	})
}

// Try starts a task whose error only Wait returns.
func Try[T any](g *Group, work func(context.Context) (T, error)) *Task[T] {
	t := &Task[T]{done: make(chan struct{})}
	g.running.Go(func() {
		defer close(t.done)
		t.result, t.err = work(g.ctx)
	})
	return t
}

// Wait returns the task's result when it has ended.
func (t *Task[T]) Wait() (T, error) {
	<-t.done
	return t.result, t.err
}

// firstOrTimeouts returns the first error or, if that is a timeout, all timeouts.
func firstOrTimeouts(errs []error) error {
	if len(errs) == 0 {
		return nil
	}
	if !isTimeout(errs[0]) {
		return errs[0]
	}
	return errors.Join(slices.DeleteFunc(errs, func(err error) bool { return !isTimeout(err) })...)
}
