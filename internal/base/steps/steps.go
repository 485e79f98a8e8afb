// Package steps runs plans. A plan describes an operation on a cluster as named steps with
// dependencies and undo actions.
package steps

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/kluster-project/kluster/internal/base/status"
)

// Step is one step of a plan that operates on a T.
type Step[T any] struct {
	// Name identifies the step in other steps' After lists, in traces and in crash tests.
	Name string
	// Title is the step's progress line, such as "Starting 3 nodes". Untitled steps are hidden,
	// unless debug logging is on (-v) or the whole plan has no titles.
	Title string
	// After names the steps that must succeed first. It defaults to the previous step in the plan.
	// Run rejects a name that no earlier step has.
	After []string
	// When is an optional condition for running the step. It is called after the step's
	// dependencies succeed. A skipped step counts as successful and is not reported.
	When func(T) bool
	// Limit, if set, applies a timeout to the step's context.
	Limit func(T, context.Context) (context.Context, context.CancelFunc)
	Run   func(T, context.Context, status.Step) error
	// Undo, if set, rolls back Run. It is also called if Run failed halfway.
	Undo func(T, context.Context) error
	// NoReturn marks the point of no return: once this step succeeds, the remaining steps ignore
	// cancellation and nothing is rolled back.
	NoReturn bool
}

// Quiet adapts a function that does not report progress, so that it can be used as Step.Run.
func Quiet[T any](run func(T, context.Context) error) func(T, context.Context, status.Step) error {
	return func(of T, ctx context.Context, _ status.Step) error { return run(of, ctx) }
}

// Names returns the step names in order.
func Names[T any](plan []Step[T]) []string {
	var names []string
	for _, s := range plan {
		names = append(names, s.Name)
	}
	return names
}

// InOrder calls the functions one after another, until one fails.
func InOrder(ctx context.Context, funcs ...func(context.Context) error) error {
	for _, f := range funcs {
		if err := f(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Back configures the rollback of a failed plan. The zero value disables rollback.
type Back struct {
	Title string
	// Time is the timeout for the rollback, which runs even if the caller's context is canceled.
	// Each step after a NoReturn step gets the same timeout.
	Time time.Duration
	// These texts are appended to the error message. Untouched is used if there was nothing to roll
	// back, and Undone is used if the rollback succeeded.
	Untouched, Undone string
}

// UndoError reports that a step failed and that the rollback failed too.
type UndoError struct{ error }

// Unwrap returns the plan's error joined with the rollback errors.
func (e *UndoError) Unwrap() error { return e.error }

// TimeoutError reports that a plan timed out.
type TimeoutError struct {
	Goal   string // the awaited state, such as "ready"
	After  time.Duration
	Advice string
}

func (e *TimeoutError) Error() string { return fmt.Sprintf("not %s within %v", e.Goal, e.After) }

// Is matches context.DeadlineExceeded. net/http returns a context's cause as a request's error, which
// would otherwise look like a failure of the server.
func (e *TimeoutError) Is(target error) bool { return target == context.DeadlineExceeded }

// FlagHint returns the advice, which is for commands with --timeout.
func (e *TimeoutError) FlagHint() (flag, text string) { return "timeout", e.Advice }

func isTimeout(err error) bool {
	_, is := errors.AsType[*TimeoutError](err)
	return is
}

// WithCause prefixes err with the cause of ctx's cancellation, unless err already includes it. This
// is needed because libraries report only "context canceled" or "deadline exceeded".
func WithCause(ctx context.Context, err error) error {
	if cause := context.Cause(ctx); err != nil && cause != nil && !errors.Is(err, cause) {
		return fmt.Errorf("%w: %w", cause, err)
	}
	return err
}

// Run runs each step of a plan as soon as its dependencies have succeeded. If a step fails or ctx
// is canceled, Run cancels the running steps, starts no more, and undoes all started steps in
// reverse order. It returns the first error, prefixed with the failed step. After a timeout, it
// returns the errors of all steps that timed out.
func Run[T any](ctx context.Context, of T, reporter status.Reporter, back Back, plan []Step[T]) error {
	if err := checkOrder(plan); err != nil {
		return err
	}
	r := &run[T]{of: of, reporter: reporter, back: back, plan: plan, ends: map[string]*end{}}
	err := r.forward(ctx)
	if err == nil || r.committed || back == (Back{}) {
		return err
	}
	return r.undo(ctx, err)
}

func checkOrder[T any](plan []Step[T]) error {
	for i, s := range plan {
		for _, name := range s.After {
			if !slices.Contains(Names(plan[:i]), name) {
				return fmt.Errorf("step %q depends on %q, which is not an earlier step", s.Name, name)
			}
		}
	}
	return nil
}

// run is the state of a running plan.
type run[T any] struct {
	of       T
	reporter status.Reporter
	back     Back
	plan     []Step[T]
	ends     map[string]*end

	mu        sync.Mutex
	begun     []Step[T]
	committed bool // past the point of no return
}

// end is the result of a step. Read the ok field only after the done channel is closed.
type end struct {
	done chan struct{}
	ok   bool
}

func (r *run[T]) forward(ctx context.Context) error {
	for _, s := range r.plan {
		r.ends[s.Name] = &end{done: make(chan struct{})}
	}
	return Together(ctx, func(_ context.Context, group *Group) error {
		for i, s := range r.plan {
			group.Go(func(ctx context.Context) error {
				end := r.ends[s.Name]
				defer close(end.done)
				if !r.due(i) {
					return nil
				}
				if err := r.step(ctx, s); err != nil {
					return fmt.Errorf("%s: %w", r.errorPrefix(s), err)
				}
				end.ok = true
				return nil
			})
		}
		return nil
	})
}

// due waits for the dependencies of step i and reports whether they all succeeded. It takes no
// context: on cancellation the dependencies return promptly, which ends the wait.
func (r *run[T]) due(i int) bool {
	needs := r.plan[i].After
	if needs == nil && i > 0 {
		needs = []string{r.plan[i-1].Name}
	}
	ok := true
	for _, name := range needs {
		end := r.ends[name]
		<-end.done
		ok = ok && end.ok
	}
	return ok
}

func (r *run[T]) step(ctx context.Context, s Step[T]) error {
	if s.When != nil && !s.When(r.of) {
		return nil
	}
	Announce(ctx, s.Name)
	ctx, cancel := r.begin(ctx, s)
	defer cancel()
	work := func(ctx context.Context, step status.Step) error { return s.Run(r.of, ctx, step) }
	if err := perform(ctx, s.Name, func() status.Step { return r.report(ctx, s) }, work); err != nil {
		return err
	}
	if s.NoReturn {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.committed = true
	}
	return nil
}

func (r *run[T]) hasTitles() bool {
	return slices.ContainsFunc(r.plan, func(s Step[T]) bool { return s.Title != "" })
}

func (r *run[T]) report(ctx context.Context, s Step[T]) status.Step {
	if !r.hasTitles() {
		return r.reporter.Step(s.Name, 0)
	}
	return progressOf(ctx, r.reporter, s.Name, s.Title)
}

func (r *run[T]) errorPrefix(s Step[T]) string {
	if !r.hasTitles() {
		return s.Name
	}
	return errorPrefix(s.Name, s.Title)
}

// begin records that a step has started and returns its context.
func (r *run[T]) begin(ctx context.Context, s Step[T]) (context.Context, context.CancelFunc) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.begun = append(r.begun, s)
	switch {
	case r.committed:
		return context.WithTimeout(context.WithoutCancel(ctx), r.back.Time)
	case s.Limit != nil:
		return s.Limit(r.of, ctx)
	}
	return ctx, func() {}
}

func (r *run[T]) undo(ctx context.Context, err error) error {
	steps := slices.DeleteFunc(r.begun, func(s Step[T]) bool { return s.Undo == nil })
	if len(steps) == 0 {
		return fmt.Errorf("%w; %s", err, r.back.Untouched)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.back.Time)
	defer cancel()
	part := r.reporter.Step(r.back.Title, 0)
	var failed []error
	for _, s := range slices.Backward(steps) {
		if e := s.Undo(r.of, ctx); e != nil {
			failed = append(failed, fmt.Errorf("rolling back %q: %w", s.Name, e))
		}
	}
	problem := errors.Join(failed...)
	part.End(problem)
	if problem == nil {
		return fmt.Errorf("%w; %s", err, r.back.Undone)
	}
	return &UndoError{errors.Join(err, problem)}
}
