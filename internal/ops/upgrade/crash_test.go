package upgrade

import (
	"context"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/spec/changespec"
)

func TestCrashesOfUpgrade(t *testing.T) {
	clustertest.Crashes(t, func(t *testing.T) clustertest.World {
		t.Helper()
		a := newAging(t)
		return clustertest.World{
			Engine: a.Provider, Env: a.env,
			Run: func(ctx context.Context) error {
				_, _, err := Run(ctx, a.env, Options{Cluster: "c", To: to, Timeout: time.Minute, images: kept{}})
				return err
			},
			Done: func() {
				if got := a.state(t); got != upgraded || a.serving[len(a.serving)-1] != "c-1 c-2 c-3" {
					t.Errorf("%s\nthe load balancer had %q", got, a.serving)
				}
			},
			Others: map[string]clustertest.Command{"stop": func(ctx context.Context) error {
				_, err := lifecycle.Run(ctx, a.env, lifecycle.Options{Verb: lifecycle.Stop, Cluster: "c"})
				return err
			}},
			Delete: func(ctx context.Context) error {
				_, err := cleanup.Delete(ctx, a.env, "c", filepath.Join(t.TempDir(), "config"))
				return err
			},
		}
	})
}

func TestAnotherCommandFinishesTheNodeOfAKilledUpgrade(t *testing.T) {
	a := newAging(t)
	run := func(ctx context.Context) error {
		_, _, err := Run(ctx, a.env, Options{Cluster: "c", To: to, Timeout: time.Minute, images: kept{}})
		return err
	}
	clustertest.World{Engine: a.Provider, Env: a.env, Run: run}.Kill(t, "kubeadm", 2)

	if err := change.Recover(t.Context(), a.env, changespec.Reset, "c"); err != nil {
		t.Fatal(err)
	}

	const want = "c-2 v1.37.3 v1.37.3 false map[]\nc-3 v1.36.8 v1.36.8 false"
	if got := a.state(t); !strings.Contains(got, want) || a.serving[len(a.serving)-1] != "c-1 c-2 c-3" {
		t.Errorf("got %s with the backends %q, want %q and all backends", got, a.serving, want)
	}
}
