package upgrade

import (
	"context"
	"path/filepath"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/change"
	"github.com/kluster-project/kluster/internal/cluster/clean"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

func TestCrashesOfUpgrade(t *testing.T) {
	clustertest.Crashes(t, func(t *testing.T) clustertest.World {
		t.Helper()
		a := newAging(t)
		return clustertest.World{
			Engine: a.Provider, Manager: a.m.Manager,
			Run: func(ctx context.Context) error {
				_, err := a.m.Upgrade(ctx, Options{Cluster: "c", To: to, Timeout: time.Minute})
				return err
			},
			Done: func() {
				if got := a.state(t); got != upgraded || a.serving[len(a.serving)-1] != "c-1 c-2 c-3" {
					t.Errorf("%s\nthe load balancer had %q", got, a.serving)
				}
			},
			Others: map[string]clustertest.Command{"stop": func(ctx context.Context) error {
				_, err := change.New(a.m.Manager).Life(ctx, change.LifeOptions{Verb: change.Stop, Cluster: "c"})
				return err
			}},
			Delete: func(ctx context.Context) error {
				_, err := clean.New(a.m.Manager).Delete(ctx, "c", filepath.Join(t.TempDir(), "config"))
				return err
			},
		}
	})
}
