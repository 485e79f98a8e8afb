package create

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

// startStuck calls Run in the background and blocks it before the "nodes" step, for up to an
// hour. The returned function unblocks Run and returns its error.
func startStuck(t *testing.T, l *clustertest.Lab, name string) (goOn func() error) {
	t.Helper()
	gate, ended := make(chan struct{}), make(chan error)
	ctx := steps.OnStep(t.Context(), func(_ context.Context, step string) {
		if step == "nodes" {
			<-gate
		}
	})
	go func() {
		opt := labCreate(t, l, name)
		opt.Wait = time.Hour
		_, err := Run(ctx, l.Env(t, l), opt)
		ended <- err
	}()
	synctest.Wait()
	return func() error { close(gate); return <-ended }
}

func TestCreatesTakeTurns(t *testing.T) {
	const waited = turnTimeout / 2 // longer than Options.Wait, which must not include the wait for a turn
	for name, tc := range map[string]struct {
		then     func(cancel context.CancelCauseFunc, endFirst func())
		want     error
		min, max time.Duration
	}{
		"the other ends":  {func(_ context.CancelCauseFunc, endFirst func()) { endFirst() }, nil, waited, turnTimeout - time.Second},
		"the other hangs": {func(context.CancelCauseFunc, func()) {}, nil, turnTimeout, turnTimeout + waited},
		"Ctrl-C":          {func(cancel context.CancelCauseFunc, _ func()) { cancel(failure.ErrInterrupted) }, failure.ErrInterrupted, waited, waited},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := clustertest.NewLab(t)
				l.Fake.HostInfo.CPUs = 1
				endFirst := sync.OnceValue(startStuck(t, l, "first"))
				ctx, cancel := context.WithCancelCause(t.Context())
				defer cancel(nil)
				time.AfterFunc(waited, func() { tc.then(cancel, func() { _ = endFirst() }) })

				began := time.Now()
				_, err := Run(ctx, l.Env(t, l), labCreate(t, l, "second"))
				if took := time.Since(began); !errors.Is(err, tc.want) || took < tc.min || took > tc.max {
					t.Errorf("after %v: %v", took, err)
				}
				if err != nil {
					l.CheckGone(t, "second")
				}
				if err := endFirst(); err != nil {
					t.Error(err)
				}
			})
		})
	}
}
