package create

import (
	"context"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/wait"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
)

// withAddon returns the options for a cluster with an add-on whose build always fails.
func withAddon(t *testing.T, l *clustertest.Lab) Options {
	t.Helper()
	l.Cache = filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(l.Cache, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	opt := labCreate(t, l, "c")
	opt.Config.Addons, opt.KeepReady = []string{"metrics-server"}, true
	return opt
}

func TestAddonThatFailsLeavesTheCluster(t *testing.T) {
	for name, keep := range map[string]bool{"kept": true, "not kept": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := clustertest.NewLab(t)
				opt := withAddon(t, l)
				opt.KeepReady = keep
				_, err := Run(t.Context(), l.Env(t, l), opt)
				if err == nil || !strings.Contains(err.Error(), "preparing add-ons: ") || failure.Code(err) != failure.CodeFailed {
					t.Errorf("err = %v", err)
				}
				if hinted := slices.Contains(failure.Hints(err), "install them with: kluster addon install metrics-server --cluster c"); hinted != keep {
					t.Errorf("hints %q", failure.Hints(err))
				}
				if !keep {
					l.CheckGone(t, "c")
					return
				}
				l.CheckComplete(t, "c")
			})
		})
	}
}

// TestCreateWithAddonInterrupted checks that an interrupt removes a cluster that is not ready yet,
// but keeps a cluster that is ready.
func TestCreateWithAddonInterrupted(t *testing.T) {
	for name, at := range map[string]string{"before": "readiness", "after": ""} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := clustertest.NewLab(t)
				opt := withAddon(t, l)
				ctx, cancel := context.WithCancelCause(t.Context())
				defer cancel(nil)
				onStep := func(ctx context.Context, step string) {
					if step == at {
						cancel(failure.ErrInterrupted)
					}
					if step == "artifacts of add-ons" { // simulate a build that outlasts all other steps
						wait.For(ctx, time.Hour)
						cancel(failure.ErrInterrupted)
					}
				}
				_, err := Run(steps.OnStep(ctx, onStep), l.Env(t, l), opt)
				if !errors.Is(err, failure.ErrInterrupted) {
					t.Errorf("err = %v", err)
				}
				if at == "" {
					l.CheckComplete(t, "c")
					return
				}
				l.CheckGone(t, "c")
			})
		})
	}
}

func TestCalicoRefusesIPv6(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		opt := labCreate(t, l, "c")
		opt.Config.Networking.CNI = "calico"
		opt.Config.Networking.PodSubnets = append(opt.Config.Networking.PodSubnets, netip.MustParsePrefix("fd00:10:244::/56"))
		_, err := Run(t.Context(), l.Env(t, l), opt)
		if failure.Code(err) != failure.CodeUsage || !strings.Contains(err.Error(), "calico supports only IPv4") {
			t.Errorf("err = %v", err)
		}
		l.CheckGone(t, "c")
	})
}
