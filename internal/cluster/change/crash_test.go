package change

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/cluster/clean"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/internal/steps"
	"github.com/kluster-project/kluster/provider"
)

func (m *Manager) life(verb LifeVerb, nodes ...string) clustertest.Command {
	return func(ctx context.Context) error {
		_, err := m.Life(ctx, LifeOptions{Verb: verb, Cluster: "c", Nodes: nodes, Timeout: time.Minute})
		return err
	}
}

func (m *Manager) deletion(t *testing.T) clustertest.Command {
	t.Helper()
	return func(ctx context.Context) error {
		_, err := clean.New(m.Manager).Delete(ctx, "c", filepath.Join(t.TempDir(), "config"))
		return err
	}
}

// world runs a command on a cluster that must have so many machines afterwards, each a member of etcd if it is a control plane.
func (g *growing) world(t *testing.T, run clustertest.Command, machines int) clustertest.World {
	t.Helper()
	inner := g.Handle
	g.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		g.mu.Lock()
		joined := slices.ContainsFunc(g.members, func(m etcdMember) bool { return m.Name == n.Name })
		g.mu.Unlock()
		if slices.Contains(cmd.Args, "/readyz") && (!joined || g.stopped(n.Name)) {
			return 1
		}
		return inner(ctx, n, cmd)
	}
	return clustertest.World{
		Engine: g.Provider, Manager: g.m.Manager, Run: run, Delete: g.m.deletion(t),
		Others: map[string]clustertest.Command{"start": g.m.life(Start), "add": g.addition(nodespec.RoleWorker)},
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

func TestCrashesOfSwap(t *testing.T) {
	clustertest.Crashes(t, func(t *testing.T) clustertest.World {
		t.Helper()
		l := newLiving(t, three)
		// to checks that the node is in service with the runtime, whatever it went through.
		to := func(runtime string) clustertest.Command {
			return func(ctx context.Context) error {
				_, err := l.swap(ctx, SwapOptions{Nodes: []string{"c-2"}, Runtime: runtime})
				if err != nil || ctx.Err() != nil {
					return err
				}
				n, err := l.client.CoreV1().Nodes().Get(ctx, "c-2", metav1.GetOptions{})
				if err == nil && (n.Spec.Unschedulable || l.uses["c-2"] != runtime || !l.runsKubelet("c-2")) {
					t.Errorf("cordoned %v, runs %s, commands %q", n.Spec.Unschedulable, l.uses["c-2"], l.seen())
				}
				return err
			}
		}
		return clustertest.World{
			Engine: l.Provider, Manager: l.m.Manager, Run: to("cri-o"), Done: func() {}, Delete: l.m.deletion(t),
			Others: map[string]clustertest.Command{"swap back": to("containerd"), "start": l.m.life(Start)},
		}
	})
}

func TestNodeThatTheUserRepairedAfterAKilledSwapKeepsItsPods(t *testing.T) {
	l := newLiving(t, three)
	if err := l.WriteFile("c-2", changingFile, []byte("swap")); err != nil {
		t.Fatal(err)
	}
	err := l.m.life(Start)(t.Context())
	mark, _ := l.ReadFile("c-2", changingFile)
	if err != nil || len(mark) > 0 || slices.Contains(l.seen(), "c-2: kluster-node runtime restore") {
		t.Errorf("mark %q, commands %q: %v", mark, l.seen(), err)
	}
}

// runsKubelet reports whether a node's kubelet was started after it was last stopped.
func (s *swapping) runsKubelet(node string) bool {
	for _, line := range slices.Backward(s.seen()) {
		switch strings.TrimPrefix(line, node+": ") {
		case "systemctl stop kubelet":
			return false
		case "systemctl start kubelet", "kluster-node runtime restore":
			return true
		}
	}
	return true
}

func TestCrashesOfStopAndStart(t *testing.T) {
	for verb, tt := range map[LifeVerb]struct {
		before LifeVerb
		nodes  []string
		want   string
	}{
		Stop: {Start, nil, "stopped"}, Start: {Stop, nil, "running"}, Restart: {Start, nil, "running"},
		Pause: {Start, nil, "paused"}, Resume: {Pause, nil, "running"}, Reboot: {Start, []string{"c-2"}, "running"},
	} {
		t.Run(string(verb), func(t *testing.T) {
			clustertest.Crashes(t, func(t *testing.T) clustertest.World {
				t.Helper()
				l := newLiving(t, three)
				if err := l.m.life(tt.before)(t.Context()); err != nil {
					t.Fatal(err)
				}
				return clustertest.World{
					Engine: l.Provider, Manager: l.m.Manager, Run: l.m.life(verb, tt.nodes...), Delete: l.m.deletion(t),
					Others: map[string]clustertest.Command{"stop": l.m.life(Stop), "start": l.m.life(Start)},
					Done: func() {
						if info, err := l.m.Inspect(t.Context(), "c"); err != nil || info.Status != tt.want {
							t.Errorf("the cluster is %s: %v", info.Status, err)
						}
					},
				}
			})
		})
	}
}

// An interrupted stop continues in the engine, and the node still counts as running.
func TestStartOfANodeThatIsShuttingDown(t *testing.T) {
	inBubble(t, "start", func(t *testing.T) {
		t.Helper()
		l := newLiving(t, three)
		inner := l.Handle
		l.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			if n.Name == "c-2" && slices.Contains(cmd.Args, "is-system-running") {
				fmt.Fprintln(cmd.Stdout, "stopping")
				return 1
			}
			return inner(ctx, n, cmd)
		}
		if got, err := l.do(t, LifeOptions{Verb: Start}); err != nil || !slices.Contains(got, "c-2 running! ready") || !slices.Contains(got, "c-1 running ready") {
			t.Errorf("%q, %v", got, err)
		}
	})
}

// The node may also be past the point at which its systemd answers.
func TestStartOfANodeThatFinishesStoppingLater(t *testing.T) {
	inBubble(t, "start", func(t *testing.T) {
		t.Helper()
		l := newLiving(t, three)
		inner := l.Handle
		l.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			if n.Name == "c-1" && l.boots[n.Name] == 0 && slices.Contains(cmd.Args, "/readyz") {
				_ = l.StopNode(ctx, n.ID, 0) // the result below shows whether it worked
				return 1
			}
			return inner(ctx, n, cmd)
		}
		if err := l.m.life(Start)(t.Context()); err != nil || strings.Contains(l.states(t), "stopped") {
			t.Errorf("%s: %v", l.states(t), err)
		}
	})
}

func TestStartRunsNothingInANodeThatIsBooting(t *testing.T) {
	p := clustertest.EngineWith(t, "not-booted")
	clustertest.Running(t, p, "c")
	n, err := manager(t, p).Machine(t.Context(), "c", "c-worker-1")
	if err != nil || manager(t, p).IsShuttingDown(t.Context(), n) || slices.Contains(p.Calls(), "Exec c-worker-1") {
		t.Errorf("calls %q: %v", p.Calls(), err)
	}
}

func TestStartOfANodeThatExits(t *testing.T) {
	inBubble(t, "start", func(t *testing.T) {
		t.Helper()
		l := newLiving(t, three)
		if err := l.m.life(Stop)(t.Context()); err != nil {
			t.Fatal(err)
		}
		l.mute["c-2"] = true
		boot := l.Boot
		l.Boot = func(n provider.Node) string { return boot(n) + "cannot mount cgroups\n" }
		err := l.m.life(Start)(steps.OnStep(t.Context(), func(ctx context.Context, step string) {
			if step == "readiness" && l.KillNode(ctx, "c-2", "KILL") != nil {
				t.Error("c-2 was not running")
			}
		}))
		var said strings.Builder
		failure.Print(&said, err)
		if !strings.Contains(said.String(), "c-2 is stopped") || !strings.Contains(said.String(), "cannot mount cgroups") {
			t.Error(said.String())
		}
	})
}

func TestElectionIsAwaitedOnlyOfTheControlPlane(t *testing.T) {
	for line, want := range map[string]bool{
		"kube-scheduler --bind-address=127.0.0.1 --leader-elect=false": true,
		"kube-controller-manager --leader-elect=true":                  false,
		"/manager --leader-elect=false":                                false,
	} {
		if got := regexp.MustCompile(electionOff).MatchString(line); got != want {
			t.Errorf("%s: matches is %v", line, got)
		}
	}
}
