package node

import (
	"context"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func deletion(t *testing.T, env *cluster.Env) clustertest.Command {
	t.Helper()
	return func(ctx context.Context) error {
		_, err := cleanup.Delete(ctx, env, "c", filepath.Join(t.TempDir(), "config"))
		return err
	}
}

// world returns a clustertest.World that runs a command. Afterwards, the cluster must have the
// given number of machines, and every control plane must be an etcd member.
func (g *growing) world(t *testing.T, run clustertest.Command, machines int) clustertest.World {
	t.Helper()
	inner := g.Fake.Handle
	g.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		g.mu.Lock()
		joined := slices.ContainsFunc(g.members, func(m agentapi.EtcdMember) bool { return m.Name == n.Name })
		g.mu.Unlock()
		if slices.Contains(cmd.Args, "/readyz") && (!joined || g.stopped(n.Name)) {
			return 1
		}
		return inner(ctx, n, cmd)
	}
	return clustertest.World{
		Engine: g.Fake, Env: g.env, Run: run, Delete: deletion(t, g.env),
		Others: map[string]clustertest.Command{"start": g.start, "add": g.addition(nodespec.RoleWorker)},
		Done: func() {
			if len(g.machinesNow(t)) != machines || len(g.members) != len(g.controlPlanes(t)) || strings.Contains(g.state(t), "without kubelet: true") {
				t.Error(g.state(t))
			}
		},
	}
}

func (g *growing) addition(role nodespec.Role) clustertest.Command {
	return func(ctx context.Context) error {
		_, err := g.add(ctx, AddOptions{Role: role})
		return err
	}
}

func TestCrashesOfAdd(t *testing.T) {
	for _, role := range []nodespec.Role{nodespec.RoleWorker, nodespec.RoleControlPlane} {
		t.Run(string(role), func(t *testing.T) {
			clustertest.Crashes(t, func(t *testing.T) clustertest.World {
				t.Helper()
				g := grow(t, 1)
				return g.world(t, g.addition(role), 3)
			})
		})
	}
}

func TestCrashesOfRemove(t *testing.T) {
	for node, nodes := range map[string]int{"c-worker-1": 2, "c-control-plane-3": 3} {
		t.Run(node, func(t *testing.T) {
			clustertest.Crashes(t, func(t *testing.T) clustertest.World {
				t.Helper()
				g := grow(t, nodes)
				return g.world(t, func(ctx context.Context) error {
					_, err := g.remove(ctx, RemoveOptions{Nodes: []string{node}})
					return err
				}, nodes)
			})
		})
	}
}

func (g *growing) start(ctx context.Context) error {
	_, err := lifecycle.Run(ctx, g.env, lifecycle.Options{Verb: lifecycle.Start, Cluster: "c", Timeout: time.Minute})
	return err
}
