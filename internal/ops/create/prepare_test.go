package create

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

func TestMissingPrepareImageCreatesNothing(t *testing.T) {
	l, opt := labFor(t, "prepare: {images: ['app:missing']}")
	env := l.Env(t, l)
	_, wet := Run(t.Context(), env, opt)
	for _, err := range []error{wet, Check(t.Context(), env, opt)} {
		if !strings.Contains(fmt.Sprint(err), "app:missing") || failure.Code(err) != failure.CodeUsage {
			t.Errorf("err = %v", err)
		}
	}
	l.CheckGone(t, opt.Config.Name)
}

func TestFailedPrepareKeepsTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		// No pod runs in the lab, so this one never becomes ready.
		file := filepath.Join(t.TempDir(), "pod.yaml")
		if err := os.WriteFile(file, []byte("apiVersion: v1\nkind: Pod\nmetadata: {name: web}"), 0o600); err != nil {
			t.Fatal(err)
		}
		l := clustertest.NewLab(t)
		opt := labCreate(t, l, "c")
		opt.Config.Prepare.Manifests, opt.KeepReady = []string{file}, true
		_, err := Run(t.Context(), l.Env(t, l), opt)
		if text := fmt.Sprint(err); !strings.Contains(text, "Pod web") || !strings.Contains(text, "was kept") {
			t.Errorf("err = %v", err)
		}
		l.CheckComplete(t, "c")
	})
}

// The Go API and pools do not write the user's kubeconfig. With an empty one, Helm would fall back to
// another cluster.
func TestHelmGetsAKubeconfigThatIsNotMerged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "helm"), []byte("#!/bin/sh\n[ $1 = template ] || grep -q 'current-context: kluster-c' \"$KUBECONFIG\""), 0o755); err != nil {
			t.Fatal(err)
		}
		t.Setenv("PATH", dir+":"+os.Getenv("PATH"))
		l := clustertest.NewLab(t)
		opt := labCreate(t, l, "c")
		opt.Config.Prepare.Charts, opt.NoKubeconfig, opt.Wait = []v1alpha1.Chart{{Name: "web", Chart: dir}}, true, time.Hour
		if _, err := Run(t.Context(), l.Env(t, l), opt); err != nil {
			t.Error(err)
		}
	})
}

func TestInterruptAfterPrepareKeepsTheCluster(t *testing.T) {
	file := filepath.Join(t.TempDir(), "m.yaml")
	if err := os.WriteFile(file, []byte("{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}"), 0o600); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		opt := labCreate(t, l, "c")
		opt.Config.Prepare.Manifests, opt.KeepReady = []string{file}, true
		ctx, cancel := context.WithCancelCause(t.Context())
		defer cancel(nil)
		interrupt := func(_ context.Context, step string) {
			if step == "checkpoint" {
				cancel(failure.ErrInterrupted)
			}
		}
		_, err := Run(steps.OnStep(ctx, interrupt), l.Env(t, l), opt)
		if !errors.Is(err, failure.ErrInterrupted) || !strings.Contains(err.Error(), `is ready and was kept: checkpoint "created" was not saved`) {
			t.Errorf("err = %v", err)
		}
		l.CheckComplete(t, "c")
	})
}
