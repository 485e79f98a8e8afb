package command

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
)

func TestOnlyAJobThatEndsEarlyIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		j := &jobs{log: slog.New(slog.NewTextHandler(&log, &slog.HandlerOptions{ReplaceAttr: dropTime}))}
		ctx, cancel := context.WithCancel(t.Context())

		j.start(ctx, "steady", infallible(func(ctx context.Context) { <-ctx.Done() }))
		j.start(ctx, "broken", func(context.Context) error { return errors.New("no disk") })
		synctest.Wait()
		cancel()
		j.running.Wait()

		if got, want := log.String(), `level=ERROR msg="a background job failed" job=broken error="no disk"`+"\n"; got != want {
			t.Errorf("got the log %q, want %q", got, want)
		}
	})
}
