package change_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// newCluster returns a fake cluster, and a function that returns what kluster has printed.
func newCluster(t *testing.T, nodes map[string]nodespec.Role, objects ...runtime.Object) (*clustertest.Cluster, func() string) {
	t.Helper()
	c := clustertest.NewCluster(t, nodes, objects...)
	var out strings.Builder
	display := status.New(status.Options{Out: &out})
	t.Cleanup(display.Close)
	c.Env.Reporter = display
	return c, func() string {
		display.Close()
		return out.String()
	}
}

func optionsOf(kind changespec.Kind) change.Options {
	return change.Options{Kind: kind, Cluster: "c", Timeout: time.Minute}
}

// roll takes node c-2 out of service, and calls during meanwhile.
func roll(ctx context.Context, c *clustertest.Cluster, opt change.Options, during func() error) (*workload.Verdict, error) {
	o, err := change.Run(ctx, c.Env, opt, func(ctx context.Context, locked *change.Change) error {
		if err := locked.Begin(ctx); err != nil {
			return err
		}
		machine, err := cluster.Machine(ctx, locked.Env, "c", "c-2")
		if err != nil {
			return err
		}
		work := steps.Step[string]{Name: "work", Run: func(string, context.Context, status.Step) error { return during() }}
		_, err = change.Roll(ctx, locked, []change.Turn[string]{{
			Drain: locked.Drain(machine), Steps: []steps.Step[string]{work},
			Back: steps.Back{Time: time.Minute, Undone: "rolled back"},
		}})
		return err
	})
	return o.Verdict, err
}

func nothing() error { return nil }

// service describes whether c-2 is in service.
func service(t *testing.T, c *clustertest.Cluster) string {
	t.Helper()
	n, err := c.Client.CoreV1().Nodes().Get(t.Context(), "c-2", metav1.GetOptions{})
	if err != nil {
		t.Fatal(err)
	}
	hasRecord, err := change.HasRecord(t.Context(), c.Env, "c")
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("cordoned %v, recorded %v, backends %v", n.Spec.Unschedulable, hasRecord, c.Backends(t))
}

const inService = `cordoned false, recorded false, backends [c-1 c-2 c-3]`

func TestANodeIsOutOfServiceOnlyDuringItsTurn(t *testing.T) {
	for _, test := range []struct {
		name   string
		result error
	}{
		{name: "the change succeeds"},
		{name: "the change fails", result: errors.New("planted")},
	} {
		t.Run(test.name, func(t *testing.T) {
			c, _ := newCluster(t, clustertest.ThreeControlPlanes)
			var during string
			_, err := roll(t.Context(), c, optionsOf(changespec.Swap), func() error {
				during = service(t, c)
				return test.result
			})

			if !errors.Is(err, test.result) {
				t.Errorf("got the error %v, want %v", err, test.result)
			}
			if want := `cordoned true, recorded true, backends [c-1 c-3]`; during != want {
				t.Errorf("during the turn, got %s, want %s", during, want)
			}
			if got := service(t, c); got != inService {
				t.Errorf("afterwards, got %s, want %s", got, inService)
			}
		})
	}
}

func TestEveryDrainWarnsOfEmptyDirData(t *testing.T) {
	for _, kind := range []changespec.Kind{changespec.Swap, changespec.Upgrade, changespec.Remove} {
		clustertest.InBubble(t, kind.Name, func(t *testing.T) {
			t.Helper()
			pod := clustertest.Pod("db", "c-2", "ReplicaSet")
			for _, name := range []string{"data", "scratch"} {
				source := corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}
				pod.Spec.Volumes = append(pod.Spec.Volumes, corev1.Volume{Name: name, VolumeSource: source})
			}
			c, printed := newCluster(t, clustertest.ThreeControlPlanes, pod)
			inner := c.Fake.Handle
			c.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
				if dir, found := xslices.Find(cmd.Args, func(arg string) bool { return strings.HasSuffix(arg, "/scratch") }); found {
					fmt.Fprintln(cmd.Stdout, dir)
				}
				return inner(ctx, n, cmd)
			}

			_, err := roll(t.Context(), c, optionsOf(kind), nothing)
			got, want := printed(), `warning: pod x/db loses the data in its emptyDir volume "data" when c-2 is drained`
			if err != nil || !strings.Contains(got, want) || strings.Contains(got, "scratch") {
				t.Errorf("got the error %v and the output\n%s\nwant only the warning %q", err, got, want)
			}
		})
	}
}

func TestQuorum(t *testing.T) {
	for _, test := range []struct {
		name    string
		kind    changespec.Kind
		members int
		lost    []string
		nodes   []string
		refused bool
	}{
		{name: "restart one of two", kind: changespec.Swap, members: 2, nodes: []string{"c-1"}},
		{name: "restart beside one lost of three", kind: changespec.Swap, members: 3, lost: []string{"c-2"}, nodes: []string{"c-1"}, refused: true},
		{name: "restart beside a lost first member", kind: changespec.Swap, members: 3, lost: []string{"c-1"}, nodes: []string{"c-3"}, refused: true},
		{name: "restart the lost one", kind: changespec.Restart, members: 3, lost: []string{"c-2"}, nodes: []string{"c-2"}},
		{name: "restart all beside one lost of five", kind: changespec.Certs, members: 5, lost: []string{"c-2"}, nodes: []string{"c-1", "c-3", "c-4"}},
		{name: "stop two beside one lost of five", kind: changespec.Stop, members: 5, lost: []string{"c-2"}, nodes: []string{"c-1", "c-3"}, refused: true},
		{name: "restart without a quorum", kind: changespec.Restart, members: 3, lost: []string{"c-2", "c-3"}, nodes: []string{"c-1"}},
		{name: "remove the lost one", kind: changespec.Remove, members: 3, lost: []string{"c-2"}, nodes: []string{"c-2"}},
	} {
		t.Run(test.name, func(t *testing.T) {
			nodes := map[string]nodespec.Role{}
			for i := range test.members {
				nodes[fmt.Sprint("c-", i+1)] = nodespec.RoleControlPlane
			}
			c, _ := newCluster(t, nodes)
			c.LostMembers = test.lost

			if err := checkQuorum(t, c, test.kind, test.nodes...); (err != nil) != test.refused {
				t.Errorf("got the error %v, want a refusal: %v", err, test.refused)
			}
		})
	}
}

func checkQuorum(t *testing.T, c *clustertest.Cluster, kind changespec.Kind, nodes ...string) error {
	t.Helper()
	opened, err := change.Open(t.Context(), c.Env, optionsOf(kind))
	if err != nil {
		t.Fatal(err)
	}
	return opened.CheckQuorum(t.Context(), nodes...)
}

// A partitioned node sees no quorum, although the others have one that can be lost.
func TestQuorumIsJudgedByTheMajority(t *testing.T) {
	c, _ := newCluster(t, clustertest.ThreeControlPlanes)
	c.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		unreachable := []string{"c-1"}
		if n.Name == "c-1" {
			unreachable = []string{"c-2", "c-3"}
		}
		clustertest.AnswerAgent(cmd, func(r agentapi.Request) agentapi.Reply {
			return clustertest.AnswerEtcd(ctx, c.Fake, r, unreachable...)
		})
		return 0
	}

	if err := checkQuorum(t, c, changespec.Stop, "c-2"); failure.Code(err) != failure.CodeHost {
		t.Errorf("got the error %v, want a refusal", err)
	}
}

func TestTheUsersCheckRunsAroundTheChange(t *testing.T) {
	t.Setenv(logs.ArtifactsVariable, t.TempDir())
	for _, test := range []struct {
		name, check     string
		changes, passes bool
	}{
		{name: "it passes", check: "true", changes: true, passes: true},
		{name: "it fails before", check: "test -e changed"},
		{name: "it fails after", check: "test ! -e changed", changes: true},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			c, _ := newCluster(t, clustertest.ThreeControlPlanes)
			opt := optionsOf(changespec.Swap)
			opt.Check = test.check

			changed := false
			verdict, err := roll(t.Context(), c, opt, func() error {
				changed = true
				c.Env.Clients = func([]byte) (kubernetes.Interface, dynamic.Interface, error) {
					return nil, nil, errors.New("the fake API cannot be exported as evidence")
				}
				return os.WriteFile("changed", nil, 0o600)
			})
			passed := verdict != nil && verdict.Check.Passed
			if changed != test.changes || passed != test.passes || (err == nil) != test.changes {
				t.Errorf("got changed %v, passed %v and the error %v; want changed %v and passed %v",
					changed, passed, err, test.changes, test.passes)
			}
		})
	}
}

func TestRollStopsBeforeANodeThatEtcdHasComeToNeed(t *testing.T) {
	c, _ := newCluster(t, clustertest.ThreeControlPlanes)
	c.LostMembers = []string{"c-1"}

	_, err := roll(t.Context(), c, optionsOf(changespec.Swap), func() error { return errors.New("the node was changed") })
	if got := service(t, c); failure.Code(err) != failure.CodeHost || !strings.HasPrefix(got, "cordoned false") {
		t.Errorf("got %s and the error %v, want a refusal and a node in service", got, err)
	}
}

func TestACommandCannotForgetBegin(t *testing.T) {
	for _, kind := range changespec.All {
		t.Run(kind.Name, func(t *testing.T) {
			c, _ := newCluster(t, clustertest.ThreeControlPlanes)

			_, err := change.Run(t.Context(), c.Env, optionsOf(kind), func(context.Context, *change.Change) error { return nil })

			if want := kind.Nodes != changespec.Keeps; (err != nil) != want {
				t.Errorf("got the error %v, want one: %t", err, want)
			}
		})
	}
}

func TestBeginChecksTheQuorum(t *testing.T) {
	c, _ := newCluster(t, clustertest.ThreeControlPlanes)
	c.LostMembers = []string{"c-1"}

	_, err := change.Run(t.Context(), c.Env, optionsOf(changespec.Certs), func(ctx context.Context, locked *change.Change) error {
		return locked.Begin(ctx, "c-2")
	})

	if failure.Code(err) != failure.CodeHost {
		t.Errorf("got the error %v, want a refusal", err)
	}
}

func TestPrepareRunsWithoutTheLock(t *testing.T) {
	c, _ := newCluster(t, clustertest.ThreeControlPlanes)
	var locked []bool
	noteLock := func(ctx context.Context, _ *change.Change) error {
		locked = append(locked, c.Locked(ctx, t))
		return nil
	}
	opt := optionsOf(changespec.Addon)
	opt.Prepare = noteLock

	_, err := change.Run(t.Context(), c.Env, opt, noteLock)

	if want := []bool{false, true}; err != nil || !slices.Equal(locked, want) {
		t.Errorf("got locked %v and the error %v, want %v", locked, err, want)
	}
}

func TestADrainStopsAtTheBudgetOfABrokenWorkload(t *testing.T) {
	for _, test := range []struct {
		name, reason string
		wantTimeout  bool
	}{
		{name: "a lasting error", reason: corev1.PodReasonUnschedulable},
		{name: "a silent hang", wantTimeout: true},
	} {
		clustertest.InBubble(t, test.name, func(t *testing.T) {
			t.Helper()
			kept, lost := clustertest.Pod("kept", "c-2", "Operator"), clustertest.Pod("lost", "c-1", "Operator")
			lost.OwnerReferences = kept.OwnerReferences
			kept.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
			lost.Status.Conditions = kept.Status.Conditions
			c, _ := newCluster(t, clustertest.ThreeControlPlanes, kept, lost, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}})
			c.Budgets["kept"] = true
			breakPod := func(_ context.Context, step string) {
				lost.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodScheduled, Reason: test.reason}}
				if err := c.Client.Tracker().Update(apicall.Pods, lost, "x"); err != nil {
					t.Errorf("before step %s: %v", step, err)
				}
			}

			began := time.Now()
			verdict, err := roll(steps.OnStep(t.Context(), breakPod), c, optionsOf(changespec.Swap), nothing)

			if !errors.Is(err, drain.ErrReplicasDown) || len(verdict.Broken) != 1 {
				t.Errorf("got the error %v and the verdict %+v, want %v and a broken workload", err, verdict, drain.ErrReplicasDown)
			}
			if got := time.Since(began) >= time.Minute; got != test.wantTimeout {
				t.Errorf("waited until the timeout on the fake clock: got %t, want %t", got, test.wantTimeout)
			}
		})
	}
}
