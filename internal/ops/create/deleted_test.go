package create

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// slowlyGone is a provider that simulates a slow, concurrent deletion of the cluster. The control
// plane is removed first, and the load balancer after a delay.
type slowlyGone struct {
	provider.Provider
	began atomic.Pointer[time.Time] // when the deletion started
	seen  bool                      // list the control plane as Removing instead of dropping it immediately
	later time.Duration             // delay until the load balancer disappears
	looks atomic.Int32              // number of Nodes calls since the deletion started
}

func (s *slowlyGone) Nodes(ctx context.Context, sel provider.Selector) ([]provider.Node, error) {
	nodes, err := s.Provider.Nodes(ctx, sel)
	began := s.began.Load()
	if began == nil {
		return nodes, err
	}
	s.looks.Add(1)
	for i := range nodes {
		nodes[i].Removing = s.seen && nodes[i].Name == "c-control-plane-1"
	}
	return slices.DeleteFunc(nodes, func(n provider.Node) bool {
		return cluster.Node{Node: n}.IsLoadBalancer() && time.Since(*began) >= s.later || !s.seen && n.Name == "c-control-plane-1"
	}), err
}

func (s *slowlyGone) Exec(_ context.Context, _ string, _ provider.Command) error {
	now := time.Now()
	s.began.CompareAndSwap(nil, &now)
	return errors.New("the node does not run")
}

func TestCreateDetectsSlowDelete(t *testing.T) {
	for name, seen := range map[string]bool{"a machine goes": true, "a machine has gone": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := clustertest.NewLab(t)
				_, err := Run(t.Context(), l.Env(t, &slowlyGone{Provider: l, seen: seen, later: time.Second}), labCreate(t, l, "c"))
				if err == nil || !strings.HasPrefix(err.Error(), `cluster "c" was deleted while it was being created: `) {
					t.Errorf("err = %v", err)
				}
				l.CheckGone(t, "c")
			})
		})
	}
}

// killedFirst is a provider whose deletion kills a command a second before any node changes.
type killedFirst struct{ slowlyGone }

func (k *killedFirst) Nodes(ctx context.Context, sel provider.Selector) ([]provider.Node, error) {
	if began := k.began.Load(); began != nil && time.Since(*began) >= time.Second {
		return nil, nil
	}
	return k.Provider.Nodes(ctx, sel)
}

func (k *killedFirst) Exec(ctx context.Context, node string, cmd provider.Command) error {
	return errors.Join(k.slowlyGone.Exec(ctx, node, cmd), &provider.ExecError{Node: node, Code: 137})
}

func TestCreateDetectsADeleteWhileNodesStillRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l := clustertest.NewLab(t)
		_, err := Run(t.Context(), l.Env(t, &killedFirst{slowlyGone{Provider: l}}), labCreate(t, l, "c"))
		if err == nil || !strings.HasPrefix(err.Error(), `cluster "c" was deleted while it was being created: `) {
			t.Errorf("err = %v", err)
		}
	})
}

// TestCreateThatLosesAMachine checks that IsDeleted gives up quickly if one machine disappears but
// the others remain.
func TestCreateThatLosesAMachine(t *testing.T) {
	for name, test := range map[string]struct {
		seen   bool
		later  time.Duration
		want   bool
		within time.Duration
	}{
		"for good":            {false, time.Hour, false, 3 * time.Second},
		"and then the others": {false, time.Second, true, 2 * time.Second},
		"which takes long":    {true, 8 * time.Second, true, 9 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				l := clustertest.NewLab(t)
				if _, err := Run(t.Context(), l.Env(t, l), labCreate(t, l, "c")); err != nil {
					t.Fatal(err)
				}
				began := time.Now()
				engine := &slowlyGone{Provider: l, seen: test.seen, later: test.later}
				c := creating(l.Env(t, engine), wanted(t, "c", 1).Config)
				nodes, err := l.Env(t, l).Select(t.Context(), provider.Selector{nodespec.LabelCluster: "c"})
				if err != nil {
					t.Fatal(err)
				}
				for _, n := range nodes {
					c.batch.ID, c.batch.Nodes[n.Name] = n.Labels[nodespec.LabelCreation], n
				}
				engine.began.Store(&began)
				if got := c.batch.IsDeleted(t.Context(), nil); got != test.want {
					t.Errorf("deleted: %v", got)
				}
				if took, looks := time.Since(began), engine.looks.Load(); took > test.within || looks > 40 {
					t.Errorf("it took %v and %d looks", took, looks)
				}
			})
		})
	}
}

func TestAWaitEndsWithTheCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		c := creating(clustertest.Env(t, clustertest.Engine(t)), wanted(t, "c", 1).Config)

		err := watchDeletion(ctx, c.batch)

		if want := "nodes were removed"; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	})
}
