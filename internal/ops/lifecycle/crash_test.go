package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/cleanup"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/provider"
)

func life(env *cluster.Env, verb Verb, nodes ...string) clustertest.Command {
	return func(ctx context.Context) error {
		_, err := Run(ctx, env, Options{Verb: verb, Cluster: "c", Nodes: nodes, Timeout: time.Minute})
		return err
	}
}

func deletion(t *testing.T, env *cluster.Env) clustertest.Command {
	t.Helper()
	return func(ctx context.Context) error {
		_, err := cleanup.Delete(ctx, env, "c", filepath.Join(t.TempDir(), "config"))
		return err
	}
}

func TestCrashesOfSwap(t *testing.T) {
	clustertest.Crashes(t, func(t *testing.T) clustertest.World {
		t.Helper()
		l := newLiving(t, clustertest.ThreeControlPlanes)
		// The command checks that the node ends up working with the given runtime, regardless of
		// earlier interruptions.
		to := func(runtime string) clustertest.Command {
			return func(ctx context.Context) error {
				_, _, err := runtimeswap.Run(ctx, l.Env, runtimeswap.Options{Cluster: "c", Timeout: 10 * time.Second, Nodes: []string{"c-2"}, Runtime: runtime})
				if err != nil || ctx.Err() != nil {
					return err
				}
				n, err := l.Client.CoreV1().Nodes().Get(ctx, "c-2", metav1.GetOptions{})
				if err == nil && (n.Spec.Unschedulable || l.Uses["c-2"] != runtime || !l.runsKubelet("c-2")) {
					t.Errorf("cordoned %v, runs %s, commands %q", n.Spec.Unschedulable, l.Uses["c-2"], l.Seen())
				}
				return err
			}
		}
		return clustertest.World{
			Engine: l.Fake, Env: l.Env, Run: to("cri-o"), Done: func() {}, Delete: deletion(t, l.Env),
			Others: map[string]clustertest.Command{"swap back": to("containerd"), "start": life(l.Env, Start)},
		}
	})
}

func TestStartUndoesTheKilledSwapOfAnEarlierReleaseEvenWithoutACordon(t *testing.T) {
	l := newLiving(t, clustertest.ThreeControlPlanes)
	if err := l.Fake.WriteFile("c-2", clusterlock.ChangingFile, []byte("swap")); err != nil {
		t.Fatal(err)
	}
	err := life(l.Env, Start)(t.Context())
	mark, _ := l.Fake.ReadFile("c-2", clusterlock.ChangingFile)
	if err != nil || len(mark) > 0 || !slices.Contains(l.Seen(), "c-2: RestoreRuntime") {
		t.Errorf("got the mark %q, the commands %q and the error %v, want a restore and no mark", mark, l.Seen(), err)
	}
}

// runsKubelet reports whether a node's kubelet was started after it was last stopped.
func (s *living) runsKubelet(node string) bool {
	for _, line := range slices.Backward(s.Seen()) {
		switch strings.TrimPrefix(line, node+": ") {
		case "systemctl stop kubelet":
			return false
		case "systemctl start kubelet", "RestoreRuntime":
			return true
		}
	}
	return true
}

func TestCrashesOfStopAndStart(t *testing.T) {
	for verb, tt := range map[Verb]struct {
		before Verb
		nodes  []string
		want   string
	}{
		Stop: {Start, nil, "stopped"}, Start: {Stop, nil, "running"}, Restart: {Start, nil, "running"},
		Pause: {Start, nil, "paused"}, Resume: {Pause, nil, "running"}, Reboot: {Start, []string{"c-2"}, "running"},
	} {
		t.Run(string(verb), func(t *testing.T) {
			clustertest.Crashes(t, func(t *testing.T) clustertest.World {
				t.Helper()
				l := newLiving(t, clustertest.ThreeControlPlanes)
				if err := life(l.Env, tt.before)(t.Context()); err != nil {
					t.Fatal(err)
				}
				return clustertest.World{
					Engine: l.Fake, Env: l.Env, Run: life(l.Env, verb, tt.nodes...), Delete: deletion(t, l.Env),
					Others: map[string]clustertest.Command{"stop": life(l.Env, Stop), "start": life(l.Env, Start)},
					Done: func() {
						if info, err := clusterstate.Inspect(t.Context(), l.Env, "c"); err != nil || info.State != tt.want {
							t.Errorf("the cluster is %s: %v", info.State, err)
						}
					},
				}
			})
		})
	}
}

// After "kluster stop" is interrupted, the container engine continues to stop the node but still
// reports it as running.
func TestStartOfANodeThatIsShuttingDown(t *testing.T) {
	clustertest.InBubble(t, "start", func(t *testing.T) {
		t.Helper()
		l := newLiving(t, clustertest.ThreeControlPlanes)
		inner := l.Fake.Handle
		l.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			if n.Name == "c-2" && slices.Contains(cmd.Args, "is-system-running") {
				fmt.Fprintln(cmd.Stdout, "stopping")
				return 1
			}
			return inner(ctx, n, cmd)
		}
		if got, err := l.do(t, Options{Verb: Start}); err != nil || !slices.Contains(got, "c-2 running! ready") || !slices.Contains(got, "c-1 running ready") {
			t.Errorf("%q, %v", got, err)
		}
	})
}

// A node that is shutting down may be so far along that its systemd no longer responds.
func TestStartOfANodeThatFinishesStoppingLater(t *testing.T) {
	clustertest.InBubble(t, "start", func(t *testing.T) {
		t.Helper()
		l := newLiving(t, clustertest.ThreeControlPlanes)
		inner := l.Fake.Handle
		l.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
			if n.Name == "c-1" && l.boots[n.Name] == 0 && slices.Contains(cmd.Args, "/readyz") {
				_ = l.Fake.StopNode(ctx, n.ID, 0) // the final assertion catches a failure
				return 1
			}
			return inner(ctx, n, cmd)
		}
		if err := life(l.Env, Start)(t.Context()); err != nil || strings.Contains(l.states(t), "stopped") {
			t.Errorf("%s: %v", l.states(t), err)
		}
	})
}

func TestStartRunsNothingInANodeThatIsBooting(t *testing.T) {
	p := clustertest.EngineWith(t, "not-booted")
	clustertest.Running(t, p, "c")
	n, err := cluster.Machine(t.Context(), clustertest.Env(t, p), "c", "c-worker-1")
	if err != nil || clusterstate.IsShuttingDown(t.Context(), n) || slices.Contains(p.Calls(), "Exec c-worker-1") {
		t.Errorf("calls %q: %v", p.Calls(), err)
	}
}

func TestStartOfANodeThatExits(t *testing.T) {
	clustertest.InBubble(t, "start", func(t *testing.T) {
		t.Helper()
		l := newLiving(t, clustertest.ThreeControlPlanes)
		if err := life(l.Env, Stop)(t.Context()); err != nil {
			t.Fatal(err)
		}
		l.mute["c-2"] = true
		boot := l.Fake.Boot
		l.Fake.Boot = func(n provider.Node) string { return boot(n) + "cannot mount cgroups\n" }
		err := life(l.Env, Start)(steps.OnStep(t.Context(), func(ctx context.Context, step string) {
			if step == "readiness" && l.Fake.KillNode(ctx, "c-2", "KILL") != nil {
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

func TestStartUncordonsANodeThatWasStoppedAfterAKilledSwap(t *testing.T) {
	l := newLiving(t, clustertest.ThreeControlPlanes)
	cordon := []byte(`{"spec": {"unschedulable": true}, "metadata": {"annotations": {"kluster.dev/cordoned-for": "swap"}}}`)
	_, err := l.Client.CoreV1().Nodes().Patch(t.Context(), "c-2", types.MergePatchType, cordon, metav1.PatchOptions{})
	err = errors.Join(err, l.Fake.WriteFile("c-2", clusterlock.ChangingFile, []byte("swap")), life(l.Env, Stop)(t.Context()))
	if err != nil {
		t.Fatal(err)
	}

	if err := life(l.Env, Start)(t.Context()); err != nil {
		t.Fatal(err)
	}
	n, err := l.Client.CoreV1().Nodes().Get(t.Context(), "c-2", metav1.GetOptions{})
	if err != nil || n.Spec.Unschedulable {
		t.Errorf("got a cordoned node or the error %v, want a node in service", err)
	}
}
