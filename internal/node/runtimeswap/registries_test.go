package runtimeswap

import (
	"context"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentapi"
	"github.com/kluster-project/kluster/internal/testing/clustertest"
	"github.com/kluster-project/kluster/internal/workload"
	"github.com/kluster-project/kluster/provider"
)

const (
	shopRepository = "reg:5000/shop"
	shopImage      = shopRepository + ":1"
)

// registryAgent simulates the agents of nodes that have shopImage.
type registryAgent struct {
	mu       sync.Mutex
	isPulled bool
	// access holds the answers of each runtime. The last one repeats.
	access map[string][]agentapi.Access
	lost   map[string]agentapi.Access
	probes int
}

func (a *registryAgent) answer(runtime string, request agentapi.Request) (reply agentapi.Reply) {
	a.mu.Lock()
	defer a.mu.Unlock()
	switch {
	case request.InspectRuntime != nil:
		reply.Runtime.Images = map[string]agentapi.Image{shopImage: {IsPulled: a.isPulled}}
		reply.Runtime.LostAccess = a.lost
	case request.RecordPulls != nil:
		a.lost = request.RecordPulls.LostAccess
	case request.ProbeRegistries != nil:
		a.probes++
		answers := a.access[runtime]
		reply.Registries = map[string]agentapi.RegistryProbe{shopRepository: {Access: answers[0], Error: "it says no"}}
		a.access[runtime] = answers[min(1, len(answers)-1):]
	}
	return reply
}

// withShop returns a cluster in which a DaemonSet pod on c-1 uses shopImage. A drain leaves it alone.
func withShop(t *testing.T, a *registryAgent, spec string) *swapping {
	t.Helper()
	pod := clustertest.Pod("shop", "c-1", "DaemonSet")
	pod.UID, pod.Spec = "shop", specOf(t, "nodeName: c-1\n"+spec)
	s := newSwapping(t, clustertest.ThreeControlPlanes, pod, namespace)

	next := s.Fake.Handle
	s.Fake.Handle = func(ctx context.Context, n provider.Node, cmd provider.Command) int {
		answer := func(request agentapi.Request) agentapi.Reply {
			runtime, _ := cluster.RuntimeOf(ctx, s.Env.Provider, n)
			return a.answer(runtime.Name, request)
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

func TestLostRegistries(t *testing.T) {
	type answers = []agentapi.Access
	readable, denied, unreachable := answers{agentapi.Readable}, answers{agentapi.Denied}, answers{agentapi.Unreachable}
	const plain = "containers: [{image: '" + shopImage + "'}]\n"
	const withSecret = plain + "imagePullSecrets: [{name: login}]"

	tests := []struct {
		name, spec string
		isLoaded   bool
		old, now   answers
		wantLost   bool
		wantProbes int
	}{
		{name: "both reach it", spec: plain, old: readable, now: readable, wantProbes: 2},
		{name: "only the old one reaches it", spec: plain, old: readable, now: unreachable, wantLost: true, wantProbes: 3},
		{name: "one attempt fails", spec: plain, old: readable, now: append(unreachable, readable...), wantProbes: 3},
		{name: "an offline host", spec: plain, old: unreachable, now: unreachable, wantProbes: 1},
		{name: "the runtime had the credentials", spec: plain, old: readable, now: denied, wantLost: true, wantProbes: 3},
		{name: "the pod has credentials too", spec: withSecret, old: readable, now: denied, wantProbes: 3},
		{name: "only the pod has credentials", spec: withSecret, old: denied, now: denied, wantProbes: 2},
		{name: "credentials, but no connection", spec: withSecret, old: denied, now: unreachable, wantLost: true, wantProbes: 3},
		{name: "a loaded image", spec: plain, isLoaded: true, old: readable, now: unreachable},
		{name: "a pod that never pulls", spec: strings.Replace(plain, "{", "{imagePullPolicy: Never, ", 1), old: readable, now: unreachable},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a := &registryAgent{isPulled: !tt.isLoaded, access: map[string]answers{"containerd": tt.old, "cri-o": tt.now}}

			done, err := withShop(t, a, tt.spec).swap(t.Context(), Options{Runtime: "cri-o", Nodes: []string{"c-1"}})
			if err != nil {
				t.Fatal(err)
			}

			var want []LostRegistry
			if tt.wantLost {
				want = []LostRegistry{{"reg:5000", []workload.Ref{{Kind: "DaemonSet", Namespace: "x", Name: "shop"}}, "it says no"}}
			}
			if diff := cmp.Diff(want, done[0].LostRegistries); diff != "" {
				t.Errorf("lost registries (-want +got):\n%s", diff)
			}
			if got := brokenIn(done[0]); len(got) != len(want) || done[0].Verdict.Ready == tt.wantLost {
				t.Errorf("got the broken workloads %q and ready %t, want %d", got, done[0].Verdict.Ready, len(want))
			}
			if a.probes != tt.wantProbes {
				t.Errorf("got %d probes, want %d", a.probes, tt.wantProbes)
			}
		})
	}
}

func TestALostRegistryBreaksWorkloadsUntilARuntimeReachesIt(t *testing.T) {
	a := &registryAgent{isPulled: true, access: map[string][]agentapi.Access{
		"containerd": {agentapi.Readable}, "cri-o": {agentapi.Unreachable}, "cri-dockerd": {agentapi.Unreachable},
	}}
	s := withShop(t, a, "containers: [{image: '"+shopImage+"'}]")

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

func TestAnImageOnNoNodeCountsIfItsRegistryIsInUse(t *testing.T) {
	v := &survey{images: map[string]agentapi.Image{shopImage: {IsPulled: true}, "reg:5000/loaded:1": {}, "local/app:1": {}}}
	tests := []struct {
		name string
		want bool
	}{{"reg:5000/nightly:1", true}, {"reg:5000/loaded:1", false}, {"local/nightly:1", false}}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := v.isPulled(tt.name); got != tt.want {
				t.Errorf("got %t, want %t", got, tt.want)
			}
		})
	}
}
