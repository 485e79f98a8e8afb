package runtimeswap

import (
	"context"
	"errors"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/ops/load"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/provider"
)

const shopImage = "reg:5000/shop:1"

type outcomes = []agentapi.PullOutcome

// registryAgent simulates the agents of nodes that have pulled shopImage.
type registryAgent struct {
	mu sync.Mutex
	// outcomes holds the answers of each runtime. The last one repeats.
	outcomes map[string]outcomes
	// odd names a node with a configuration of its own.
	odd   string
	lost  []string
	pulls int
	// statusError is the answer to a query about the image.
	statusError string
}

func (a *registryAgent) answer(node, runtime string, request agentapi.Request) (reply agentapi.Reply) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case clustertest.ArgsOf(request, agentapi.StepInspectRuntime) != nil:
		reply.Runtime.Images = map[string]agentapi.Image{shopImage: {Error: a.statusError}}
		reply.Runtime.LostPulls = a.lost
	case clustertest.ArgsOf(request, agentapi.StepRecordLostPulls) != nil:
		a.lost = *clustertest.ArgsOf(request, agentapi.StepRecordLostPulls)
	case len(request) == 1 && request[0].Kind == agentapi.StepPullSetup.Kind && node == a.odd:
		reply.PullSetup = "odd"
	case clustertest.ArgsOf(request, agentapi.StepTryPulls) != nil:
		a.pulls++
		answers := a.outcomes[runtime]
		reply.Pulls = map[string]agentapi.PullResult{shopImage: {Outcome: answers[0], Error: "it says no"}}
		a.outcomes[runtime] = answers[min(1, len(answers)-1):]
	}
	return reply
}

// withShop returns a cluster in which a DaemonSet pod on c-1 uses shopImage. A drain leaves it alone.
func withShop(t *testing.T, a *registryAgent) *swapping {
	t.Helper()
	pod := clustertest.Pod("shop", "c-1", "DaemonSet")
	pod.UID, pod.Spec = "shop", specOf(t, "nodeName: c-1\ncontainers: [{image: '"+shopImage+"'}]")
	s := newSwapping(t, clustertest.ThreeControlPlanes, pod, namespace)

	next := s.Fake.Handle
	s.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		answer := func(request agentapi.Request) agentapi.Reply {
			s.Answer(ctx, n, request)
			runtime, _ := s.Env.Attach(n).Runtime(ctx)
			return a.answer(n.Name, runtime.Name, request)
		}
		if clustertest.AnswerAgent(cmd, answer) {
			return 0
		}
		return next(ctx, n, cmd)
	}
	return s
}

func brokenIn(result Swapped) []string {
	return xslices.Map(result.Verdict.Broken, func(b workload.Broken) string { return b.Name })
}

func TestPullsInTheVerdict(t *testing.T) {
	pulled, failed := outcomes{agentapi.Pulled}, outcomes{agentapi.PullFailed}
	type result struct{ Broken, LostRegistries, NotChecked, Pulls int }
	tests := []struct {
		name     string
		old, now outcomes
		// lost is what an earlier swap has recorded.
		lost []string
		want result
	}{
		{name: "both pull", old: pulled, now: pulled, want: result{Pulls: 2}},
		{name: "only the old one pulls", old: pulled, now: failed, want: result{Broken: 1, LostRegistries: 1, Pulls: 3}},
		{name: "only the new one pulls", old: failed, now: pulled, want: result{Pulls: 3}},
		{name: "one attempt fails", old: pulled, now: append(failed, pulled...), want: result{Pulls: 3}},
		{name: "neither pulls", old: failed, now: failed, want: result{NotChecked: 1, Pulls: 4}},
		{name: "a rate limit", old: pulled, now: outcomes{agentapi.RateLimited}, want: result{NotChecked: 1, Pulls: 2}},
		{name: "a timeout", old: pulled, now: outcomes{agentapi.PullUnknown}, want: result{NotChecked: 1, Pulls: 2}},
		{
			name: "an earlier release has lost the repository", old: failed, now: failed, lost: []string{"reg:5000/shop"},
			want: result{Broken: 1, LostRegistries: 1, Pulls: 4},
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a := &registryAgent{outcomes: map[string]outcomes{"containerd": tt.old, "cri-o": tt.now}, lost: tt.lost}

			done, err := withShop(t, a).swap(t.Context(), Options{Runtime: "cri-o", Nodes: []string{"c-1"}})
			if err != nil {
				t.Fatal(err)
			}

			verdict := done[0].Verdict
			got := result{len(verdict.Broken), len(done[0].LostRegistries), len(verdict.NotChecked), a.pulls}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("result (-want +got):\n%s", diff)
			}
			if want := tt.want.Broken == 0; verdict.Ready != want {
				t.Errorf("got ready %t, want %t", verdict.Ready, want)
			}
		})
	}
}

func TestOneNodePullsForEachConfiguration(t *testing.T) {
	a := &registryAgent{outcomes: map[string]outcomes{"containerd": {agentapi.Pulled}, "cri-o": {agentapi.Pulled}}, odd: "c-3"}

	if _, err := withShop(t, a).swap(t.Context(), Options{Runtime: "cri-o"}); err != nil {
		t.Fatal(err)
	}

	if want := 4; a.pulls != want {
		t.Errorf("got %d pulls on three nodes, want %d: two configurations, before and after", a.pulls, want)
	}
}

func TestALostRegistryBreaksWorkloadsUntilARuntimeReachesIt(t *testing.T) {
	a := &registryAgent{outcomes: map[string]outcomes{
		"containerd": {agentapi.Pulled}, "cri-o": {agentapi.PullFailed}, "cri-dockerd": {agentapi.PullFailed},
	}}
	s := withShop(t, a)

	for _, step := range []struct {
		node, to string
		want     []string
	}{
		{"c-1", "cri-o", []string{"shop"}},
		{"c-1", "cri-o", []string{"shop"}}, // changes no node
		{"c-1", "cri-dockerd", []string{"shop"}},
		{"c-1", "containerd", nil},
		{"c-2", "cri-o", nil}, // shop does not run there
	} {
		done, err := s.swap(t.Context(), Options{Runtime: step.to, Nodes: []string{step.node}})
		if err != nil {
			t.Fatal(err)
		}
		if diff := cmp.Diff(step.want, brokenIn(done[0])); diff != "" {
			t.Errorf("broken after swapping %s to %s (-want +got):\n%s", step.node, step.to, diff)
		}
	}
}

func TestEveryImageHasOneOutcome(t *testing.T) {
	pulled, failed := outcomes{agentapi.Pulled}, outcomes{agentapi.PullFailed}
	tests := []struct {
		name        string
		isLoaded    bool
		old, now    outcomes
		statusError string
		want        ImageOutcome
		wantPass    bool
	}{
		{name: "loaded", isLoaded: true, want: ImageLoaded, wantPass: true},
		{name: "pulled", old: pulled, now: pulled, want: ImagePulled, wantPass: true},
		{name: "lost", old: pulled, now: failed, want: ImageLost},
		{name: "of unknown origin", old: failed, now: failed, want: ImageNotChecked},
		{name: "lost, and a query fails", old: pulled, now: failed, statusError: "no date", want: ImageLost},
		{name: "pulled, and a query fails", old: pulled, now: pulled, statusError: "no date", want: ImagePulled},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := withShop(t, &registryAgent{outcomes: map[string]outcomes{"containerd": tt.old, "cri-o": tt.now}, statusError: tt.statusError})
			if tt.isLoaded {
				nodes, err := cluster.Machines(t.Context(), s.Env, "c")
				if err := errors.Join(err, load.RecordLoaded(t.Context(), nodes, []string{shopImage})); err != nil {
					t.Fatal(err)
				}
			}

			done, err := s.swap(t.Context(), Options{Runtime: "cri-o", Nodes: []string{"c-1"}})
			if err != nil {
				t.Fatal(err)
			}

			if got := done[0].Images; len(got) != 1 || got[0].Outcome != tt.want {
				t.Errorf("got %+v, want the outcome %q", got, tt.want)
			}
			if v := done[0].Verdict; (len(v.Broken)+len(v.NotChecked) == 0) != tt.wantPass {
				t.Errorf("got the verdict %+v, want a pass: %t", v, tt.wantPass)
			}
		})
	}
}
