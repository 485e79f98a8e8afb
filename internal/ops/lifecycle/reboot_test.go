package lifecycle

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/provider"
)

func TestRebootOfABootingNode(t *testing.T) {
	for name, after := range map[string]struct{ systemd, booted time.Duration }{
		"slow boot": {3 * time.Second, 5 * time.Second},
		"hung boot": {3 * time.Second, time.Hour},
	} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			l, began := newLiving(t, clustertest.ThreeControlPlanes), time.Now()
			l.Fake.Fail = func(op, node string) error {
				if op == "CopyFrom" && node == "c-2" && time.Since(began) < after.booted {
					return provider.ErrNotFound // the boot marker does not exist yet
				}
				return nil
			}
			inner := l.Fake.Handle
			l.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
				if n.Name == "c-2" && cmd.Args[0] == "systemctl" && time.Since(began) < after.systemd {
					return 1
				}
				return inner(ctx, n, cmd)
			}

			got, err := l.do(t, Options{Verb: Reboot, Nodes: []string{"c-2"}, Timeout: time.Minute})
			if want := []string{"c-2 running! ready"}; err != nil || !slices.Equal(got, want) {
				t.Errorf("got %q, %v; want %q", got, err, want)
			}
			if took, want := time.Since(began), min(after.booted, bootTime); took < want || took > want+5*time.Second {
				t.Errorf("rebooted after %s of fake time, want about %s", took, want)
			}
		})
	}
}
