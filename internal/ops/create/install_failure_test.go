package create

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

// neverReady returns the options of a cluster whose prepare section has a pod. No pod runs in the lab.
func neverReady(t *testing.T, l *clustertest.Lab) Options {
	t.Helper()
	file := filepath.Join(t.TempDir(), "pod.yaml")
	if err := os.WriteFile(file, []byte("apiVersion: v1\nkind: Pod\nmetadata: {name: web}"), 0o600); err != nil {
		t.Fatal(err)
	}
	opt := labCreate(t, l, "c")
	opt.Config.Prepare.Manifests = []string{file}
	return opt
}

func TestOnInstallFailureSeesTheClusterBeforeTheRollback(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		opt := neverReady(t, l)
		opt.PrepareWait = 7 * time.Second
		var seen error
		opt.OnInstallFailure = func(_ context.Context, err error) {
			seen = err
			l.CheckComplete(t, "c")
		}

		_, err := Run(t.Context(), l.Env(t, l), opt)
		late, ok := errors.AsType[*steps.TimeoutError](seen)
		if !ok || late.After != opt.PrepareWait || !strings.Contains(seen.Error(), "Pod web") || !errors.Is(err, seen) {
			t.Errorf("got %v in the callback and %v from Run, want a timeout of 7s for Pod web in both", seen, err)
		}
		l.CheckGone(t, "c")
	})
}

func TestOnInstallFailureIgnoresOtherFailures(t *testing.T) {
	for _, test := range []struct {
		name, step string
		stop       func(context.CancelCauseFunc)
	}{
		{"interrupt", "prepare", func(cancel context.CancelCauseFunc) { cancel(failure.ErrInterrupted) }},
		{"the nodes do not start in time", "nodes", func(context.CancelCauseFunc) { <-time.After(24 * time.Hour) }},
	} {
		clustertest.InBubble(t, test.name, func(t *testing.T) {
			t.Helper()
			l := clustertest.NewLab(t)
			opt := neverReady(t, l)
			opt.OnInstallFailure = func(_ context.Context, err error) { t.Errorf("got a call with %v, want none", err) }
			ctx, cancel := context.WithCancelCause(t.Context())
			defer cancel(nil)
			stop := func(_ context.Context, step string) {
				if step == test.step {
					test.stop(cancel)
				}
			}

			if _, err := Run(steps.OnStep(ctx, stop), l.Env(t, l), opt); err == nil {
				t.Error("got no error, want a failed create")
			}
			l.CheckGone(t, "c")
		})
	}
}
