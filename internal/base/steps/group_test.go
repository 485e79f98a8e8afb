package steps_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/base/steps"
)

func untilCanceled(ctx context.Context) error {
	<-ctx.Done()
	return fmt.Errorf("waiting: %w", context.Cause(ctx))
}

func TestFailedTaskCancelsTheGroup(t *testing.T) {
	err := steps.Together(t.Context(), func(ctx context.Context, g *steps.Group) error {
		g.Go(untilCanceled)
		g.Go(func(context.Context) error { return errBroken })
		return untilCanceled(ctx)
	})
	if err == nil || err.Error() != "broken" {
		t.Errorf("err = %v, want only the first error", err)
	}
}

func TestTriedTaskFailsAlone(t *testing.T) {
	err := steps.Together(t.Context(), func(ctx context.Context, g *steps.Group) error {
		task := steps.Try(g, func(context.Context) (int, error) { return 7, errBroken })
		if got, err := task.Wait(); got != 7 || !errors.Is(err, errBroken) {
			t.Errorf("Wait() = %d, %v", got, err)
		}
		return ctx.Err()
	})
	if err != nil {
		t.Errorf("the group failed: %v", err)
	}
}

func TestGroupReportsEachTimeoutOnce(t *testing.T) {
	ctx, cancel := context.WithCancelCause(t.Context())
	cancel(&steps.TimeoutError{Goal: "ready", After: time.Hour})
	err := steps.Together(ctx, func(_ context.Context, g *steps.Group) error {
		g.Go(untilCanceled)
		_, err := g.Go(untilCanceled).Wait()
		return err
	})
	if got := strings.Count(fmt.Sprint(err), "not ready within"); got != 2 {
		t.Errorf("%d timeouts in %v, want 2", got, err)
	}
}
