package create

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestCreateOnAFullDisk(t *testing.T) {
	for free, fits := range map[int64]bool{0: true, 1e6: false, 449e6: false, 450e6: true} {
		cfg := wanted(t, "c", 3).Config
		cfg.Nodes[0].Role, cfg.Nodes[1].Role, cfg.Nodes[2].Role = nodespec.RoleControlPlane, nodespec.RoleControlPlane, nodespec.RoleWorker
		err := checkDisk(cfg, provider.Host{DataFree: free})
		if (err == nil) != fits || err != nil && (!errors.Is(err, provider.ErrNoSpace) || failure.Code(err) != failure.CodeHost) {
			t.Errorf("%d bytes free: %v", free, err)
		}
	}
}

// filling is a provider whose disk becomes full when the first machine starts.
type filling struct {
	provider.Provider
	full  atomic.Bool
	start error // error that StartNode returns; if nil, StartNode blocks until canceled
}

func (f *filling) StartNode(ctx context.Context, _ string) error {
	f.full.Store(true)
	if f.start == nil {
		<-ctx.Done()
		return ctx.Err()
	}
	return f.start
}

func (f *filling) Host(ctx context.Context) (provider.Host, error) {
	host, err := f.Provider.Host(ctx)
	if f.full.Load() {
		host.DataFree = 1
	}
	return host, err
}

func TestCreateWhoseDiskFills(t *testing.T) {
	for name, test := range map[string]struct {
		start error
		says  string
	}{
		"and nothing gets anywhere":    {nil, "the container engine's disk is full: 1B free in"},
		"and a start fails":            {errors.New("strange words"), "strange words"},
		"and a start says why it does": {fmt.Errorf("start: %w", provider.ErrNoSpace), "start: the container engine's disk is full"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := clustertest.NewLab(t)
				f := &filling{Provider: l, start: test.start}
				opt := labCreate(t, l, "c")
				opt.Wait = time.Hour
				began := time.Now()
				_, err := Run(t.Context(), l.Env(t, f), opt)
				if !errors.Is(err, provider.ErrNoSpace) || failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), test.says) {
					t.Errorf("code %d, err = %v", failure.Code(err), err)
				}
				if hints := failure.Hints(err); len(hints) == 0 || !strings.HasPrefix(hints[0], "free up disk space in /var/lib/fake") {
					t.Errorf("hints %q", hints)
				}
				if took := time.Since(began); took > time.Minute {
					t.Errorf("took %v", took)
				}
				l.CheckGone(t, "c")
			})
		})
	}
}
