package runtimeswap

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/internal/ops/change"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// migration is a node with containerd 1.7, a checkpoint, and a pod that breaks on any other version.
type migration struct {
	*swapping
	t *testing.T
	// saved is the node's manifest before a pending transaction, or nil.
	saved    *nodespec.Manifest
	followed []agentapi.Swap
}

// switchingProvider shows the directory of a pending transaction.
type switchingProvider struct {
	provider.Provider
	m *migration
}

func (p switchingProvider) Stat(ctx context.Context, id, file string) error {
	if file == string(agentapi.SwapTransaction) && p.m.saved != nil {
		return nil
	}
	return p.Provider.Stat(ctx, id, file)
}

func newMigration(t *testing.T) *migration {
	t.Helper()
	m := &migration{swapping: newSwappingFrom(t, imageWith("v1.7.36"), "v2.4.3"), t: t}
	m.Env.Provider = switchingProvider{m.Env.Provider, m}
	others := m.Fake.Handle
	m.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		if clustertest.AnswerAgent(cmd, func(r agentapi.Request) agentapi.Reply { return m.answer(ctx, n, r) }) {
			return 0
		}
		if strings.Join(cmd.Args, " ") == "systemctl start kubelet" {
			m.must(m.Client.Tracker().Update(apicall.Pods, m.pod(), "x"))
		}
		return others(ctx, n, cmd)
	}

	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "x"}}
	m.must(errors.Join(m.Client.Tracker().Add(namespace), m.Client.Tracker().Add(m.pod())))
	return m
}

func (m *migration) must(err error) {
	m.t.Helper()
	if err != nil {
		m.t.Error(err)
	}
}

func (m *migration) answer(ctx context.Context, n provider.Node, r agentapi.Request) agentapi.Reply {
	switch follow := clustertest.ArgsOf(r, agentapi.StepFollowSwap); {
	case follow != nil:
		m.followed = append(m.followed, follow.Swap)
	case clustertest.ArgsOf(r, agentapi.StepInstall) != nil:
		m.saved = new(m.installed(m.t))
	case clustertest.ArgsOf(r, agentapi.StepCommit) != nil:
		m.saved = nil
	case clustertest.HasStep(r, agentapi.StepRestoreRuntime):
		m.boot()
	}

	reply := m.Answer(ctx, n, r)
	reply.Config = agentapi.Config{Saved: map[string]agentapi.SavedConfig{"created": {Swaps: m.followed}}}
	return reply
}

// boot undoes a switch of versions that is not committed, as the agent does.
func (m *migration) boot() {
	if m.saved != nil {
		m.must(m.Fake.WriteFile("c-1", nodespec.ManifestFile, encode.JSON(m.saved)))
	}
	m.saved = nil
}

func (m *migration) version() string { return nodeimages.VersionsOf(m.installed(m.t))[cri.Containerd] }

func (m *migration) pod() *corev1.Pod {
	pod := clustertest.Pod("web", "c-1", "")
	pod.Annotations = map[string]string{corev1.MirrorPodAnnotationKey: "x"} // a drain leaves it
	pod.UID = "web"
	state := corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: "CreateContainerError"}}
	if m.version() == "v1.7.36" {
		state = corev1.ContainerState{Running: &corev1.ContainerStateRunning{StartedAt: metav1.Now()}}
		pod.Status.Conditions = []corev1.PodCondition{{Type: corev1.PodReady, Status: corev1.ConditionTrue}}
	}
	pod.Status.ContainerStatuses = []corev1.ContainerStatus{{State: state}}
	return pod
}

// outcome swaps to containerd 2, reboots the node, and describes what a user sees.
func (m *migration) outcome(ctx context.Context) (string, error) {
	opt := Options{Cluster: "c", Runtime: cri.Containerd, Timeout: time.Minute}
	_, o, err := Run(ctx, m.Env, opt)
	if err != nil {
		return "", err
	}
	m.boot()

	hasRecord, err := change.HasRecord(ctx, m.Env, "c")
	return fmt.Sprintf("%s is %s, fails: %t; %s after a reboot; the checkpoint followed %d swaps; record: %t",
		o.Verdict.All[0].Name, o.Verdict.All[0].Status, o.Err("swapped", nil) != nil, m.version(), len(m.followed), hasRecord), err
}

func (m *migration) killAt(step string) {
	m.t.Helper()
	run := func(ctx context.Context) error {
		_, err := m.outcome(ctx)
		return err
	}
	clustertest.World{Engine: m.Fake, Env: m.Env, Run: run}.Kill(m.t, step, 1)
	_, err := clusterlock.Sweep(m.t.Context(), m.Env, "c")
	m.must(err)
}

func TestARepeatedSwapEqualsAnUninterruptedOne(t *testing.T) {
	const want = "web is broken, fails: true; v2.4.3 after a reboot; the checkpoint followed 1 swaps; record: false"
	var all []string
	clustertest.InBubble(t, "uninterrupted", func(t *testing.T) {
		t.Helper()
		listStep := func(_ context.Context, step string) {
			if step != "quorum" { // it runs beside the drain
				all = append(all, step)
			}
		}
		if got, err := newMigration(t).outcome(steps.OnStep(t.Context(), listStep)); err != nil || got != want {
			t.Fatalf("got %q and the error %v, want %q", got, err, want)
		}
	})

	meanwhile := map[string]func(*migration){
		"nothing":  func(*migration) {},
		"a reboot": (*migration).boot,
		"a reset":  func(m *migration) { m.must(change.Recover(m.t.Context(), m.Env, changespec.Reset, "c")) },
	}
	for _, step := range all {
		for name, happen := range meanwhile {
			clustertest.InBubble(t, "killed at "+step+" then "+name, func(t *testing.T) {
				t.Helper()
				m := newMigration(t)
				m.killAt(step)
				happen(m)

				if got, err := m.outcome(t.Context()); err != nil || got != want {
					t.Errorf("got %q and the error %v, want %q", got, err, want)
				}
			})
		}
	}
}

func TestARepeatedSwapReportsTheNodesOfTheKilledOne(t *testing.T) {
	clustertest.InBubble(t, "swap", func(t *testing.T) {
		t.Helper()
		m := newMigration(t)
		m.killAt("verdict")
		m.must(change.Recover(t.Context(), m.Env, changespec.Reset, "c"))

		done, err := m.swap(t.Context(), Options{Runtime: cri.Containerd})
		if err != nil {
			t.Fatal(err)
		}

		got := append([]string{fmt.Sprint(done[0].Swapped, " from ", done[0].From)}, done[0].Verdict.Undo...)
		want := []string{"true from containerd@1.7.36 with runc", "kluster runtime swap --cluster c --to containerd@1.7.36 --all"}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("the result (-want +got):\n%s", diff)
		}
	})
}

func TestADryRunWarnsOfAHalfSwappedNode(t *testing.T) {
	clustertest.InBubble(t, "swap", func(t *testing.T) {
		t.Helper()
		m := newMigration(t)
		m.killAt("readiness")
		var out strings.Builder
		display := status.New(status.Options{Out: &out})
		m.Env.Reporter = display

		_, err := m.swap(t.Context(), Options{Runtime: cri.Containerd, DryRun: true})
		display.Close()

		if want := "half changed"; err != nil || !strings.Contains(out.String(), want) {
			t.Errorf("got the error %v and the output %q, want %q", err, &out, want)
		}
	})
}

// The application may be broken by then, which must fail the verdict instead of refusing the swap.
func TestARepeatedSwapRunsTheCheckOnlyAfterwards(t *testing.T) {
	t.Chdir(t.TempDir())
	s := newSwapping(t, clustertest.ThreeControlPlanes)
	opt := Options{Nodes: []string{"c-2"}, Runtime: "cri-o", Check: "echo run >>runs"}
	swap := func(ctx context.Context) error {
		_, err := s.swap(ctx, opt)
		return err
	}
	clustertest.World{Engine: s.Fake, Env: s.Env, Run: swap}.Kill(t, "verdict", 1)

	if err := swap(t.Context()); err != nil {
		t.Fatal(err)
	}

	if got, err := os.ReadFile("runs"); string(got) != "run\nrun\n" {
		t.Errorf("got %q and the error %v, want one run before the first swap and one after the second", got, err)
	}
}
