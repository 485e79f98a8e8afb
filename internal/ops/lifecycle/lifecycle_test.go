package lifecycle

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	ktesting "k8s.io/client-go/testing"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/faultrecord"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/store/registryserver"
	"github.com/kluster-project/kluster/provider"
)

// living is a fake cluster named "c". Its kubelets report their status when they start or resume.
type living struct {
	*clustertest.Cluster

	mu    sync.Mutex
	boots map[string]int // number of boots per node
	mute  map[string]bool
}

func newLiving(t *testing.T, nodes map[string]nodespec.Role) *living {
	t.Helper()
	l := &living{Cluster: clustertest.NewCluster(t, nodes), boots: map[string]int{}, mute: map[string]bool{}}
	for name := range nodes {
		if err := l.Client.Tracker().Add(&coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: name, Namespace: corev1.NamespaceNodeLease}}); err != nil {
			t.Fatal(err)
		}
	}
	l.Fake.Boot = func(n provider.Node) string { l.boot(n.Name); return "" }
	l.Fake.Fail = func(op, name string) error {
		if op == "UnpauseNode" {
			return l.renew(name)
		}
		return nil
	}
	inner := l.Fake.Handle
	l.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		switch cmd.Args[0] {
		case "cat":
			l.mu.Lock()
			defer l.mu.Unlock()
			fmt.Fprintf(cmd.Stdout, "1 (systemd) S %s%d 0\n", strings.Repeat("0 ", 18), l.boots[n.Name])
			return 0
		case "systemctl":
			if cmd.Args[1] == "is-system-running" {
				return 0
			}
			l.boot(n.Name)
		case "kluster-node":
			if cmd.Args[len(cmd.Args)-1] == "restore" { // it starts the kubelet, which also reports a second later
				defer l.boot(n.Name)
			}
		}
		return inner(ctx, n, cmd)
	}
	return l
}

// boot simulates a node booting. The kubelet reports its status one second later, because status
// timestamps have one-second resolution.
func (l *living) boot(name string) {
	l.mu.Lock()
	l.boots[name]++
	mute := l.mute[name]
	l.mu.Unlock()
	n, err := l.Client.CoreV1().Nodes().Get(context.Background(), name, metav1.GetOptions{})
	if err != nil || mute {
		return
	}
	n.Status.Conditions[0].LastHeartbeatTime = metav1.NewTime(time.Now().Add(l.Fake.ClockAhead + time.Second))
	_, _ = l.Client.CoreV1().Nodes().Update(context.Background(), n, metav1.UpdateOptions{})
}

// renew simulates a resumed kubelet renewing its lease.
func (l *living) renew(name string) error {
	leases := l.Client.CoordinationV1().Leases(corev1.NamespaceNodeLease)
	lease, err := leases.Get(context.Background(), name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		return nil
	}
	now := metav1.NewMicroTime(time.Now().Add(l.Fake.ClockAhead + time.Second))
	lease.Spec.RenewTime = &now
	_, err = leases.Update(context.Background(), lease, metav1.UpdateOptions{})
	return err
}

// do calls Run and returns "NAME STATE" for each machine. It appends "!" if the machine changed,
// and "ready" if Run waited for the machine to become Ready.
func (l *living) do(t *testing.T, opt Options) ([]string, error) {
	t.Helper()
	opt.Cluster = "c"
	if opt.Timeout == 0 {
		opt.Timeout = 10 * time.Second
	}
	result, err := Run(t.Context(), l.Env, opt)
	if result == nil {
		return nil, err
	}
	var out []string
	for _, n := range result.Nodes {
		text := n.Node + " " + n.State
		if n.Changed {
			text += "!"
		}
		if n.Ready {
			text += " ready"
		}
		out = append(out, text)
	}
	return out, err
}

// states returns the name and state of every machine as one string.
func (l *living) states(t *testing.T) string {
	t.Helper()
	infos, err := cluster.Nodes(t.Context(), l.Env, "c")
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, n := range infos {
		out = append(out, n.Name+" "+n.State)
	}
	return strings.Join(out, ", ")
}

func TestClusterLifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { testClusterLifecycle(t, 0) })
}

func TestClusterLifecycleWithTheNodesClockBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) { testClusterLifecycle(t, -2*time.Hour) })
}

func testClusterLifecycle(t *testing.T, clockAhead time.Duration) {
	t.Helper()
	l := newLiving(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane, "c-2": nodespec.RoleWorker})
	l.Fake.ClockAhead = clockAhead
	const (
		up     = "c-1 running, c-2 running, c-lb running"
		down   = "c-1 stopped, c-2 stopped, c-lb stopped"
		frozen = "c-1 paused, c-2 paused, c-lb paused"
	)
	for _, step := range []struct {
		verb  Verb
		want  []string
		after string
	}{
		{Start, []string{"c-1 running ready", "c-2 running ready", "c-lb running"}, up},
		{Stop, []string{"c-1 stopped!", "c-2 stopped!", "c-lb stopped!"}, down},
		{Stop, []string{"c-1 stopped", "c-2 stopped", "c-lb stopped"}, down},
		{Pause, []string{"c-1 stopped", "c-2 stopped", "c-lb stopped"}, down},
		{Start, []string{"c-1 running! ready", "c-2 running! ready", "c-lb running!"}, up},
		{Restart, []string{"c-1 running! ready", "c-2 running! ready", "c-lb running!"}, up},
		{Pause, []string{"c-1 paused!", "c-2 paused!", "c-lb paused!"}, frozen},
		{Pause, []string{"c-1 paused", "c-2 paused", "c-lb paused"}, frozen},
		{Resume, []string{"c-1 running! ready", "c-2 running! ready", "c-lb running!"}, up},
		{Resume, []string{"c-1 running ready", "c-2 running ready", "c-lb running"}, up},
		{Pause, []string{"c-1 paused!", "c-2 paused!", "c-lb paused!"}, frozen},
		{Start, []string{"c-1 running! ready", "c-2 running! ready", "c-lb running!"}, up},
		{Pause, []string{"c-1 paused!", "c-2 paused!", "c-lb paused!"}, frozen},
		{Stop, []string{"c-1 stopped!", "c-2 stopped!", "c-lb stopped!"}, down},
	} {
		got, err := l.do(t, Options{Verb: step.verb})
		if err != nil {
			t.Fatalf("%s: %v", step.verb, err)
		}
		if diff := cmp.Diff(step.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.verb, diff)
		}
		if now := l.states(t); now != step.after {
			t.Errorf("after %s: %s", step.verb, now)
		}
	}
	if got := indexes(l.Fake.Calls(), "UnpauseNode c-1", "StopNode c-1"); got[0] > got[1] {
		t.Errorf("a paused node was stopped before it was resumed: %v", got)
	}
}

// A machine that kluster stopped stays stopped when the container engine restarts, even if the
// machine had already been killed through the engine. A machine that was only killed comes back.
func TestStopSurvivesEngineRestart(t *testing.T) {
	l := newLiving(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane, "c-2": nodespec.RoleWorker, "c-3": nodespec.RoleWorker})
	restart := func() string {
		t.Helper()
		if err := l.Fake.RestartEngine(); err != nil {
			t.Fatal(err)
		}
		return l.states(t)
	}
	for _, step := range []struct {
		verb  Verb
		nodes []string
		kill  string // node to kill through the engine first
		want  string // machine states after the engine restarts
	}{
		{Stop, []string{"c-3"}, "c-2", "c-1 running, c-2 running, c-3 stopped, c-lb running"},
		{Stop, []string{"c-2"}, "c-2", "c-1 running, c-2 stopped, c-3 stopped, c-lb running"},
		{Start, nil, "", "c-1 running, c-2 running, c-3 running, c-lb running"},
		{Stop, nil, "c-2", "c-1 stopped, c-2 stopped, c-3 stopped, c-lb stopped"},
		{Stop, nil, "", "c-1 stopped, c-2 stopped, c-3 stopped, c-lb stopped"},
		{Start, nil, "", "c-1 running, c-2 running, c-3 running, c-lb running"},
	} {
		if step.kill != "" {
			if err := l.Fake.KillNode(t.Context(), step.kill, "KILL"); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := l.do(t, Options{Verb: step.verb, Nodes: step.nodes}); err != nil {
			t.Fatalf("%s %v: %v", step.verb, step.nodes, err)
		}
		if got := restart(); got != step.want {
			t.Errorf("after %s %v: %s, want %s", step.verb, step.nodes, got, step.want)
		}
	}
}

// indexes returns the position of the last occurrence of each wanted call.
func indexes(calls []string, wanted ...string) []int {
	var out []int
	for _, w := range wanted {
		slices.Reverse(calls)
		out = append(out, len(calls)-1-slices.Index(calls, w))
		slices.Reverse(calls)
	}
	return out
}

func TestNodeLifecycle(t *testing.T) {
	all := maps.Clone(clustertest.ThreeControlPlanes)
	all["c-4"] = nodespec.RoleWorker
	l := newLiving(t, all)
	for _, step := range []struct {
		verb  Verb
		nodes []string
		want  []string
	}{
		{Stop, []string{"c-4", "c-1", "c-4"}, []string{"c-4 stopped!", "c-1 stopped!"}},
		{Start, []string{"c-4", "c-1"}, []string{"c-4 running! ready", "c-1 running! ready"}},
		{Restart, []string{"c-1", "c-2"}, []string{"c-1 running! ready", "c-2 running! ready"}},
		{Reboot, []string{"c-4", "c-2"}, []string{"c-4 running! ready", "c-2 running! ready"}},
		{Pause, []string{"c-4"}, []string{"c-4 paused!"}},
		{Restart, []string{"c-4"}, []string{"c-4 running! ready"}},
		{Restart, []string{"c-lb"}, []string{"c-lb running!"}},
	} {
		got, err := l.do(t, Options{Verb: step.verb, Nodes: step.nodes})
		if err != nil {
			t.Fatalf("%s %v: %v", step.verb, step.nodes, err)
		}
		if diff := cmp.Diff(step.want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", step.verb, diff)
		}
	}
	// The nodes must be restarted one at a time.
	calls := l.Fake.Calls()
	first, second := indexes(calls, "StartNode c-1")[0], indexes(calls, "StopNode c-2")[0]
	if first > second {
		t.Errorf("c-2 is stopped (call %d) before c-1 is back (call %d)", second, first)
	}
	if l.boots["c-4"] != 3 {
		t.Errorf("c-4 has begun %d times, want 3", l.boots["c-4"])
	}
}

func TestLifecycleKeepsTheQuorum(t *testing.T) {
	for name, test := range map[string]struct {
		nodes  map[string]nodespec.Role
		down   string // node to stop first
		broken string // runs, and its etcd member does not respond
		opt    Options
		want   string // expected error text, or "" for success
	}{
		"one of three":              {nodes: clustertest.ThreeControlPlanes, opt: Options{Verb: Stop, Nodes: []string{"c-1"}}},
		"two of three":              {nodes: clustertest.ThreeControlPlanes, opt: Options{Verb: Stop, Nodes: []string{"c-1", "c-3"}}, want: "leaves 1 of 3 control planes, but etcd needs 2"},
		"two of three, by force":    {nodes: clustertest.ThreeControlPlanes, opt: Options{Verb: Stop, Nodes: []string{"c-1", "c-3"}, Force: true}},
		"a second one":              {nodes: clustertest.ThreeControlPlanes, down: "c-2", opt: Options{Verb: Stop, Nodes: []string{"c-1"}}, want: "leaves 1 of 3"},
		"beside one that is broken": {nodes: clustertest.ThreeControlPlanes, broken: "c-2", opt: Options{Verb: Pause, Nodes: []string{"c-1"}}, want: "leaves 1 of 3"},
		"the broken one":            {nodes: clustertest.ThreeControlPlanes, broken: "c-2", opt: Options{Verb: Stop, Nodes: []string{"c-2"}}},
		"one that is stopped":       {nodes: clustertest.ThreeControlPlanes, down: "c-2", opt: Options{Verb: Stop, Nodes: []string{"c-2"}}},
		"the only one":              {nodes: map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane}, opt: Options{Verb: Stop, Nodes: []string{"c-1"}}, want: "leaves 0 of 1"},
		"restart of all in turn":    {nodes: clustertest.ThreeControlPlanes, opt: Options{Verb: Restart, Nodes: []string{"c-1", "c-2", "c-3"}}},
		"restart of the only one":   {nodes: map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane}, opt: Options{Verb: Restart, Nodes: []string{"c-1"}}},
		"restart of a second one":   {nodes: clustertest.ThreeControlPlanes, down: "c-2", opt: Options{Verb: Reboot, Nodes: []string{"c-1"}}, want: "leaves 1 of 3"},
		"restart of the broken one": {nodes: clustertest.ThreeControlPlanes, broken: "c-2", opt: Options{Verb: Restart, Nodes: []string{"c-2"}}},
		"the whole cluster":         {nodes: clustertest.ThreeControlPlanes, opt: Options{Verb: Stop}},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLiving(t, test.nodes)
			l.LostMembers = []string{test.broken}
			if test.down != "" {
				if err := l.Fake.StopNode(t.Context(), test.down, 0); err != nil {
					t.Fatal(err)
				}
			}
			before := l.states(t)
			_, err := l.do(t, test.opt)
			if test.want == "" {
				if err != nil {
					t.Fatal(err)
				}
				return
			}
			if err == nil || !strings.Contains(err.Error(), test.want) || failure.Code(err) != failure.CodeHost || len(failure.Hints(err)) == 0 {
				t.Errorf("got %v with hints %q, want %q", err, failure.Hints(err), test.want)
			}
			if now := l.states(t); now != before {
				t.Errorf("changed from %s to %s", before, now)
			}
		})
	}
}

func TestLifecycleRefusals(t *testing.T) {
	for name, test := range map[string]struct {
		opt  Options
		code int
		want string
	}{
		"an unknown cluster":        {Options{Verb: Stop, Cluster: "none"}, 2, `cluster "none" not found`},
		"an unknown node":           {Options{Verb: Stop, Cluster: "c", Nodes: []string{"c-9"}}, 2, `node "c-9" not found`},
		"an unknown verb":           {Options{Verb: "melt", Cluster: "c"}, 2, `unknown verb "melt"`},
		"reboot of the balancer":    {Options{Verb: Reboot, Cluster: "c", Nodes: []string{"c-lb"}}, 2, "the load balancer does not run systemd"},
		"reboot of a stopped node":  {Options{Verb: Reboot, Cluster: "c", Nodes: []string{"c-3"}}, 4, "cannot reboot c-3: the node is stopped"},
		"a wait without a balancer": {Options{Verb: Start, Cluster: "c", Nodes: []string{"c-3"}}, 4, "the load balancer c-lb is stopped"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLiving(t, clustertest.ThreeControlPlanes)
			for _, n := range []string{"c-3", "c-lb"} {
				if err := l.Fake.StopNode(t.Context(), n, 0); err != nil {
					t.Fatal(err)
				}
			}
			_, err := Run(t.Context(), l.Env, test.opt)
			if err == nil || !strings.Contains(err.Error(), test.want) || failure.Code(err) != test.code {
				t.Errorf("got %v (code %d), want %q (code %d)", err, failure.Code(err), test.want, test.code)
			}
		})
	}
}

func TestLifecycleOfLockedCluster(t *testing.T) {
	l := newLiving(t, clustertest.ThreeControlPlanes)
	nodes, err := cluster.Machines(t.Context(), l.Env, "c")
	if err != nil {
		t.Fatal(err)
	}
	_, unlock, err := clusterlock.Acquire(t.Context(), l.Env, changespec.Swap, "c", nodes)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := l.do(t, Options{Verb: Stop}); failure.Code(err) != failure.CodeHost || !strings.Contains(err.Error(), "being swapped") {
		t.Errorf("got %v", err)
	}
	unlock()
	if _, err := l.do(t, Options{Verb: Stop}); err != nil {
		t.Error(err)
	}
}

func TestLifecycleFailures(t *testing.T) {
	t.Run("late", func(t *testing.T) {
		l := newLiving(t, clustertest.ThreeControlPlanes)
		l.mute["c-2"] = true
		got, err := l.do(t, Options{Verb: Restart, Nodes: []string{"c-2"}, Timeout: 500 * time.Millisecond})
		if err == nil || !strings.Contains(err.Error(), "waiting for nodes: not done within 500ms: c-2: the kubelet has not reported yet") {
			t.Errorf("got %v", err)
		}
		if diff := cmp.Diff([]string{"c-2 running!"}, got); diff != "" {
			t.Error(diff)
		}
	})
	t.Run("a port that is taken", func(t *testing.T) {
		l := newLiving(t, clustertest.ThreeControlPlanes)
		l.Fake.Fail = func(op, name string) error {
			if op == "StartNode" && name == "c-lb" {
				return provider.ErrPortTaken
			}
			return nil
		}
		got, err := l.do(t, Options{Verb: Restart})
		if !errors.Is(err, provider.ErrPortTaken) || failure.Code(err) != failure.CodeHost || len(failure.Hints(err)) == 0 {
			t.Errorf("got %v", err)
		}
		if diff := cmp.Diff([]string{"c-1 running!", "c-2 running!", "c-3 running!", "c-lb stopped!"}, got); diff != "" {
			t.Errorf("the others start all the same: %s", diff)
		}
	})
	t.Run("interrupted", func(t *testing.T) {
		for _, at := range []string{"stop", "start", "readiness"} {
			l := newLiving(t, clustertest.ThreeControlPlanes)
			ctx, cancel := context.WithCancelCause(t.Context())
			_, err := Run(steps.OnStep(ctx, func(_ context.Context, name string) {
				if name == at {
					cancel(failure.ErrInterrupted)
				}
			}), l.Env, Options{Verb: Restart, Cluster: "c"})
			if !errors.Is(err, failure.ErrInterrupted) {
				t.Errorf("at %s: %v", at, err)
			}
			if _, err := l.do(t, Options{Verb: Start}); err != nil {
				t.Errorf("after an interruption at %s: %v", at, err)
			}
		}
	})
	t.Run("without an API", func(t *testing.T) {
		l := newLiving(t, clustertest.ThreeControlPlanes)
		l.Client.PrependReactor("list", "nodes", func(ktesting.Action) (bool, runtime.Object, error) {
			return true, nil, apierrors.NewServiceUnavailable("no quorum")
		})
		_, err := l.do(t, Options{Verb: Start, Timeout: 300 * time.Millisecond})
		if err == nil || !strings.Contains(err.Error(), "the API is not responding: no quorum") {
			t.Errorf("got %v", err)
		}
	})
}

func TestLifecycleWithoutPodNetwork(t *testing.T) {
	for cni, wantErr := range map[string]string{"none": "", "default": "NetworkPluginNotReady"} {
		clustertest.InBubble(t, cni, func(t *testing.T) {
			t.Helper()
			l := newLiving(t, clustertest.ThreeControlPlanes)
			checkError(t, l.conclude(t, Options{Verb: Stop, Nodes: []string{"c-1"}}), "")

			n, err := l.Client.CoreV1().Nodes().Get(t.Context(), "c-1", metav1.GetOptions{})
			checkError(t, err, "")
			n.Status.Conditions[0].Status = corev1.ConditionFalse
			n.Status.Conditions[0].Message = "container runtime network not ready: NetworkReady=false reason:NetworkPluginNotReady"
			_, err = l.Client.CoreV1().Nodes().Update(t.Context(), n, metav1.UpdateOptions{})
			checkError(t, err, "")
			checkError(t, l.Fake.WriteFile("c-1", nodespec.NodeFile, fmt.Appendf(nil, `{"cni": %q, "addrs": ["10.0.0.1"]}`, cni)), "")

			checkError(t, l.conclude(t, Options{Verb: Start, Nodes: []string{"c-1"}, Timeout: time.Minute}), wantErr)
		})
	}
}

func TestStartBringsRegistriesBack(t *testing.T) {
	l := newLiving(t, clustertest.ThreeControlPlanes)
	if _, err := l.CreateNetwork(t.Context(), provider.NetworkSpec{Name: "c", Labels: map[string]string{nodespec.LabelCluster: "c"}}); err != nil {
		t.Fatal(err)
	}
	for name, on := range map[string]string{"kluster-cache-a.example": "c", "kluster-cache-b.example": ""} {
		n, err := l.CreateNode(t.Context(), provider.NodeSpec{Name: name, Image: clustertest.Image, Network: on, Labels: map[string]string{
			registryserver.Label: fmt.Sprintf(`{"upstream": %q}`, strings.TrimPrefix(name, "kluster-cache-")),
		}})
		if err != nil {
			t.Fatal(err)
		}
		if err := l.Fake.WriteFile(n.ID, "/etc/registry/x", nil); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := l.do(t, Options{Verb: Start}); err != nil {
		t.Fatal(err)
	}
	nodes, err := l.Nodes(t.Context(), provider.Selector{registryserver.Label: ""})
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for _, n := range nodes {
		got = append(got, n.Name+" "+string(n.State))
	}
	if diff := cmp.Diff([]string{"kluster-cache-a.example running", "kluster-cache-b.example created"}, got); diff != "" {
		t.Error(diff)
	}
}

// Stopping a machine undoes its faults first, so that undoing them later cannot restart the
// machine.
func TestLifecycleUndoesFaults(t *testing.T) {
	l := newLiving(t, clustertest.ThreeControlPlanes)
	n, err := cluster.Machine(t.Context(), l.Env, "c", "c-2")
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	g := faultrecord.GuardedFault{Active: faultspec.Active{
		ID: "abcdefgh", Cluster: "c", Kind: faultspec.Kill, Nodes: []string{"c-2"}, Since: now, Until: now.Add(time.Hour), Undo: faultspec.ByGuard,
	}, Targets: []string{n.ID}, Image: clustertest.Image}
	if err := faultrecord.Save(t.Context(), l.Env, g); err != nil {
		t.Fatal(err)
	}
	if err := l.Fake.KillNode(t.Context(), n.ID, "KILL"); err != nil {
		t.Fatal(err)
	}
	if got, err := l.do(t, Options{Verb: Stop, Nodes: []string{"c-1"}, Force: true}); err != nil || got[0] != "c-1 stopped!" {
		t.Fatalf("%q, %v", got, err)
	}
	if left, err := faultrecord.Guarded(t.Context(), l.Env, "c"); err != nil || len(left) != 1 {
		t.Errorf("a fault of another node: %+v, %v", left, err)
	}
	if _, err := l.do(t, Options{Verb: Stop}); err != nil {
		t.Fatal(err)
	}
	if left, err := faultrecord.Guarded(t.Context(), l.Env, "c"); err != nil || len(left) != 0 {
		t.Errorf("faults that are left: %+v, %v", left, err)
	}
	if now := l.states(t); now != "c-1 stopped, c-2 stopped, c-3 stopped, c-lb stopped" {
		t.Error(now)
	}
}

// TestHostPortsLiveWithTheirCluster checks that a cluster's port forwarders stop and
// start with it, and are not listed in the result.
func TestHostPortsLiveWithTheirCluster(t *testing.T) {
	synctest.Test(t, testHostPortsLiveWithTheirCluster)
}

func testHostPortsLiveWithTheirCluster(t *testing.T) {
	t.Helper()
	l := newLiving(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane})
	n, err := l.CreateNode(t.Context(), provider.NodeSpec{Name: "c-port-1", Image: clustertest.Image, Restart: true, Labels: map[string]string{
		nodespec.LabelCluster: "c", nodespec.LabelRole: string(nodespec.RolePort), nodespec.LabelNode: "c-port-1", cluster.PortLabel: "x",
	}})
	if err == nil {
		err = l.StartNode(t.Context(), n.ID)
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct {
		verb Verb
		want provider.State
	}{{Stop, provider.StateStopped}, {Start, provider.StateRunning}, {Pause, provider.StatePaused}, {Resume, provider.StateRunning}, {Restart, provider.StateRunning}} {
		result, err := Run(t.Context(), l.Env, Options{Verb: step.verb, Cluster: "c"})
		if err != nil || len(result.Nodes) != 2 {
			t.Fatalf("%s: %+v, %v", step.verb, result, err)
		}
		for _, after := range []string{"the verb", "the engine's restart"} {
			nodes, err := cluster.PortMachines(t.Context(), l.Env, "c")
			if err != nil || len(nodes) != 1 || nodes[0].State != step.want {
				t.Errorf("%s, after %s: %v, %v", step.verb, after, nodes, err)
			}
			if step.verb == Pause {
				break // an engine's restart ends it
			}
			if err := l.Fake.RestartEngine(); err != nil {
				t.Fatal(err)
			}
		}
	}
}

func TestOnlyChangesAreNotedInTheHistory(t *testing.T) {
	l := newLiving(t, map[string]nodespec.Role{"c-1": nodespec.RoleControlPlane})
	for _, verb := range []Verb{Start, Restart} {
		if _, err := l.do(t, Options{Verb: verb}); err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"c-1: kluster restart"}; !slices.Equal(l.Notes, want) {
		t.Errorf("notes = %q, want %q", l.Notes, want)
	}
}
