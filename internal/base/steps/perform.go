package steps

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/trace"
)

type hookKey struct{}

// OnStep returns a context that makes Run call hook before each step.
func OnStep(ctx context.Context, hook func(ctx context.Context, step string)) context.Context {
	return context.WithValue(ctx, hookKey{}, hook)
}

// Announce calls the hook of OnStep. Work that reports its own progress can be a step in this way.
func Announce(ctx context.Context, step string) {
	hook, _ := ctx.Value(hookKey{}).(func(context.Context, string))
	if hook != nil {
		hook(OnStep(ctx, nil), step) // clear the hook to avoid recursion if it calls Run
	}
}

// perform runs a step with a progress line and a trace span, unless ctx is done.
func perform(ctx context.Context, name string, progress func() status.Step, work Func) error {
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	step := progress()
	span := trace.Start(ctx, trace.Step, "plan", name)
	err := WithCause(ctx, work(trace.Within(ctx, name), step))
	span.EndWith(err)
	step.End(err)
	if errors.Is(err, status.ErrSkipped) {
		return nil
	}
	return err
}

func progressOf(ctx context.Context, reporter status.Reporter, name, title string) status.Step {
	if title == "" && !slog.Default().Enabled(ctx, slog.LevelDebug) {
		return status.Hidden(reporter)
	}
	return reporter.Step(cmp.Or(title, name), 0)
}

// errorPrefix returns a step's name as it appears in error messages.
func errorPrefix(name, title string) string {
	if title == "" {
		return fmt.Sprintf("step %q", name)
	}
	return strings.ToLower(title[:1]) + title[1:]
}
