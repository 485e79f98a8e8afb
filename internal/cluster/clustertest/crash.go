package clustertest

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/providertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Command is one run of kluster.
type Command func(context.Context) error

// World is the fixture for a crash test: a fake cluster named "c" and the commands to run on it.
type World struct {
	Engine *providertest.Provider
	// Env is the environment that all commands use.
	Env *cluster.Env
	Run Command
	// Done asserts that the cluster is in the expected state after Run has succeeded.
	Done func()
	// Others holds other commands that change the cluster, keyed by name.
	Others map[string]Command
	Delete Command
}

// Crashes tests crash recovery by interrupting or killing a command at each of its steps in turn.
// After each crash, it retries the command, deletes the cluster or runs another command. That must
// succeed or fail with a hint, and must leave no locks or helper containers behind.
func Crashes(t *testing.T, build func(*testing.T) World) {
	t.Helper()
	var all, nexts []string
	synctest.Test(t, func(t *testing.T) {
		w := build(t)
		var mu sync.Mutex
		err := w.Run(steps.OnStep(t.Context(), func(_ context.Context, step string) {
			mu.Lock()
			defer mu.Unlock()
			all = append(all, step)
		}))
		if err != nil || len(all) == 0 {
			t.Fatalf("the baseline run (no crash) failed or ran no steps: steps %q, error %v", all, err)
		}
		w.Done()
		nexts = append(slices.Sorted(maps.Keys(w.Others)), "same", "delete")
	})
	for i, step := range all {
		nth := count(all[:i+1], step)
		if nth > 1 && nth < count(all, step) {
			continue // for a per-node step, crash only on the first and last node
		}
		for _, how := range []string{"interrupted", "killed"} {
			for _, next := range nexts {
				t.Run(fmt.Sprintf("%s at %s %d then %s", how, step, nth, next), func(t *testing.T) {
					t.Parallel()
					synctest.Test(t, func(t *testing.T) {
						w := build(t)
						w.crash(t, step, nth, how == "killed")
						w.follow(t, next)
					})
				})
			}
		}
	}
}

func count(all []string, one string) int {
	return len(slices.DeleteFunc(slices.Clone(all), func(s string) bool { return s != one }))
}

var errKilled = errors.New("killed")

// doomed is a provider that labels its containers as owned by a dead process.
type doomed struct {
	provider.Provider
	by clusterlock.Creator
}

func (d doomed) CreateNode(ctx context.Context, spec provider.NodeSpec) (provider.Node, error) {
	spec.Labels[nodespec.LabelCreator] = d.by.String()
	return d.Provider.CreateNode(ctx, spec)
}

// Kill runs the command, and kills it before the nth time that it runs a step.
func (w World) Kill(t *testing.T, step string, nth int) {
	t.Helper()
	w.crash(t, step, nth, true)
}

// crash runs the command and cancels it at the given step. If killed is true, all later provider
// and API calls of the command fail, which simulates a killed process.
func (w World) crash(t *testing.T, step string, nth int, killed bool) {
	t.Helper()
	var dead atomic.Bool
	defer dead.Store(false)
	if killed {
		defer w.doom(t, &dead)()
	}
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	var seen atomic.Int64
	_ = w.Run(steps.OnStep(ctx, func(_ context.Context, name string) { // the command may succeed if it is canceled too late
		if name == step && seen.Add(1) == int64(nth) {
			dead.Store(killed)
			cancel(failure.ErrInterrupted)
		}
	}))
	if ctx.Err() == nil {
		t.Fatalf("step %q did not run", step)
	}
	if !killed {
		w.checkTidy(t)
	}
}

func (w World) doom(t *testing.T, dead *atomic.Bool) (undo func()) {
	t.Helper()
	_, by := Creators(t)
	engine, fail, clients := w.Env.Provider, w.Engine.Fail, w.Env.Clients
	w.Env.Provider = doomed{engine, by}
	w.Engine.Fail = func(op, object string) error {
		switch {
		case dead.Load():
			return errKilled
		case fail != nil:
			return fail(op, object)
		}
		return nil
	}
	type fake interface {
		PrependReactor(verb, resource string, reaction ktesting.ReactionFunc)
	}
	unreachable := func(ktesting.Action) (bool, runtime.Object, error) { return dead.Load(), nil, errKilled }
	w.Env.Clients = func(conf []byte) (kubernetes.Interface, dynamic.Interface, error) {
		typed, untyped, err := clients(conf)
		if err == nil {
			typed.(fake).PrependReactor("*", "*", unreachable)
			untyped.(fake).PrependReactor("*", "*", unreachable)
		}
		return typed, untyped, err
	}
	return func() { w.Env.Provider, w.Engine.Fail, w.Env.Clients = engine, fail, clients }
}

func (w World) follow(t *testing.T, next string) {
	t.Helper()
	if _, err := clusterlock.Sweep(t.Context(), w.Env, ""); err != nil { // every kluster command does this too
		t.Fatal(err)
	}
	command := map[string]Command{"same": w.Run, "delete": w.Delete}[next]
	if command == nil {
		command = w.Others[next]
	}
	err := command(t.Context())
	_, exists := errors.AsType[*clusterstate.ExistsError](err)
	refused := exists || failure.Code(err) == failure.CodeUsage || failure.Code(err) == failure.CodeHost
	if err != nil && (next == "delete" || !refused || len(failure.Hints(err)) == 0) {
		t.Fatalf("unexpected error from the command run after the crash: exit status %d, hints %q: %v", failure.Code(err), failure.Hints(err), err)
	}
	w.checkTidy(t)
	if err == nil && next == "same" {
		w.Done()
	}
	if err := w.Delete(t.Context()); err != nil {
		t.Fatal(err)
	}
	if left := Leftovers(t, w.Engine, "c"); len(left) > 0 {
		t.Errorf("left after delete: %q", left)
	}
}

func (w World) checkTidy(t *testing.T) {
	t.Helper()
	nodes, err := w.Engine.Nodes(t.Context(), nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes {
		if _, helper := n.Labels[clusterlock.BuildLabel]; helper || strings.HasSuffix(n.Name, clusterlock.Name("")) {
			t.Errorf("%s was left behind", n.Name)
		}
	}
}
