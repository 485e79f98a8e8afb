package node

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/steps"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestWorkerIsRemoved(t *testing.T) {
	g := grow(t, 4, clustertest.Pod("daemon", "c-worker-1", "DaemonSet"), clustertest.Pod("elsewhere", "c-control-plane-1", "ReplicaSet"))
	var said strings.Builder
	g.env.Reporter = status.New(status.Options{Out: &said})
	removed, err := g.remove(t.Context(), RemoveOptions{Nodes: []string{"c-worker-1", "c-worker-1"}})
	if err != nil || len(removed) != 1 || removed[0].Node != "c-worker-1" || removed[0].Role != "worker" || !removed[0].Drained {
		t.Fatalf("%+v, %v", removed, err)
	}
	if left := clustertest.Leftovers(t, g, "c"); slices.ContainsFunc(left, func(s string) bool { return strings.Contains(s, "worker") }) {
		t.Errorf("left: %q", left)
	}
	if strings.Contains(said.String(), "control planes") {
		t.Errorf("said %q", said.String())
	}
	if !slices.Contains(g.deleted, "c-worker-1") || len(g.members) != 3 {
		t.Errorf("deleted %q, members %v", g.deleted, g.members)
	}
	pods, err := g.client.CoreV1().Pods("").List(t.Context(), metav1.ListOptions{})
	if err != nil || len(pods.Items) != 1 || pods.Items[0].Name != "elsewhere" {
		t.Errorf("%v, %v", pods.Items, err)
	}
	if diff := cmp.Diff([]string{"c-worker-1: systemctl stop kubelet"}, g.seen()); diff != "" {
		t.Error(diff)
	}
	if len(g.machinesNow(t)) != 4 {
		t.Error("the lock is left")
	}
}

func TestControlPlaneIsRemoved(t *testing.T) {
	g := grow(t, 3)
	gone := g.machineOf(t, "c-control-plane-1").Addrs[0].String()
	var said strings.Builder
	g.env.Reporter = status.New(status.Options{Out: &said})
	if _, err := g.remove(t.Context(), RemoveOptions{Nodes: []string{"c-control-plane-1"}}); err != nil {
		t.Fatal(err)
	}
	if want := "2 control planes tolerate no more failures than 1; add another with: kluster node add --role control-plane --cluster c"; !strings.Contains(said.String(), want) {
		t.Errorf("no %q in %q", want, said.String())
	}
	if state := g.state(t); strings.Contains(state, gone+":") || strings.Contains(state, "plane-1") {
		t.Error(state)
	}
	commands := g.seen()
	at := func(part string) int {
		i := slices.IndexFunc(commands, func(c string) bool { return strings.Contains(c, part) })
		if i < 0 {
			t.Errorf("no %q in %q", part, commands)
		}
		return i
	}
	// New connections go to other servers before the API server stops. Old ones are closed last.
	order := []int{at("balancer"), at("c-control-plane-1: systemctl stop kubelet"), at("stop --timeout"), at("hands over"), at("balancer cut")}
	if !slices.IsSorted(order) {
		t.Errorf("order %v of %q", order, commands)
	}
	if slices.ContainsFunc(commands, func(c string) bool { return strings.HasPrefix(c, "c-control-plane-1: /usr") }) {
		t.Errorf("it was told itself: %q", commands)
	}
}

// No commands run on a stopped node, and its pods are deleted immediately.
func TestNodeThatDoesNotRunIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, name := range []string{"c-control-plane-2", "c-worker-1"} {
			g := grow(t, 4, clustertest.Pod("web", name, "ReplicaSet"), clustertest.Pod("alone", name, "ReplicaSet"))
			g.stop(t, name)
			removed, err := g.remove(t.Context(), RemoveOptions{Nodes: []string{name}})
			if err != nil || removed[0].Drained {
				t.Fatalf("%+v, %v", removed, err)
			}
			if state := g.state(t); strings.Contains(state, name) {
				t.Error(state)
			}
			if slices.ContainsFunc(g.seen(), func(c string) bool { return strings.HasPrefix(c, name) }) {
				t.Errorf("%q", g.seen())
			}
			if pods, err := g.client.CoreV1().Pods("").List(t.Context(), metav1.ListOptions{}); err != nil || len(pods.Items) > 0 {
				t.Errorf("%v, %v", pods.Items, err)
			}
		}
	})
}

// Running the removal again removes whatever the killed removal left behind.
func TestRemovalThatWasKilled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, member := range []bool{true, false} {
			g := grow(t, 3)
			if err := g.Remove(t.Context(), provider.Selector{nodespec.LabelCluster: "c", nodespec.LabelNode: "c-control-plane-3"}); err != nil {
				t.Fatal(err)
			}
			if !member {
				g.members = g.members[:2]
				g.client.PrependReactor("get", "nodes", oneNode("c-control-plane-3"))
			}
			if _, err := g.remove(t.Context(), RemoveOptions{Nodes: []string{"c-control-plane-3"}}); err != nil {
				t.Fatal(err)
			}
			if len(g.members) != 2 {
				t.Errorf("members %v", g.members)
			}
		}
		g := grow(t, 3)
		_, err := g.remove(t.Context(), RemoveOptions{Nodes: []string{"c-worker-7"}})
		var unknown *cluster.NotFoundError
		if !errors.As(err, &unknown) {
			t.Errorf("err = %v", err)
		}
	})
}

func TestRemovalsThatAreRefused(t *testing.T) {
	volume := localVolume("c-worker-1")
	for name, tt := range map[string]struct {
		nodes   []string
		prepare func(t *testing.T, g *growing)
		code    int
		err     string
		forced  bool // whether --force overrides the error
	}{
		"the last control plane": {[]string{"c-control-plane-1", "c-control-plane-2", "c-control-plane-3"}, nil, failure.CodeUsage, "cannot remove the last control plane", false},
		"the load balancer":      {[]string{"c-lb"}, nil, failure.CodeUsage, "cannot remove c-lb: it is the cluster's API load balancer", false},
		"a quorum that would break": {
			[]string{"c-control-plane-1"},
			func(t *testing.T, g *growing) { t.Helper(); g.stop(t, "c-control-plane-2") },
			failure.CodeHost, "etcd would lose quorum: 1 of 2 remaining voting members healthy, 2 required", true,
		},
		"no quorum": {[]string{"c-control-plane-2"}, func(t *testing.T, g *growing) {
			t.Helper()
			g.stop(t, "c-control-plane-2")
			g.stop(t, "c-control-plane-3")
		}, failure.CodeHost, "etcd has no quorum: 1 of 3 voting members healthy, 2 required", false},
		"a paused node that is not told": {
			[]string{"c-control-plane-1"},
			func(t *testing.T, g *growing) { t.Helper(); g.pause(t, "c-worker-1") },
			failure.CodeHost, "cannot update the API server list on paused nodes: c-worker-1", false,
		},
		"pods that would be lost": {[]string{"c-worker-1"}, func(t *testing.T, g *growing) {
			t.Helper()
			if err := g.client.Tracker().Add(clustertest.Pod("alone", "c-worker-1", "")); err != nil {
				t.Fatal(err)
			}
		}, failure.CodeHost, "would be lost: x/alone", true},
		"volumes that would be lost": {[]string{"c-worker-1"}, func(t *testing.T, g *growing) {
			t.Helper()
			if err := g.client.Tracker().Add(volume); err != nil {
				t.Fatal(err)
			}
		}, failure.CodeHost, "would be lost: x/data", true},
	} {
		clustertest.InBubble(t, name, func(t *testing.T) {
			t.Helper()
			g := grow(t, 4)
			g.client.PrependReactor("create", "pods", g.evict)
			if tt.prepare != nil {
				tt.prepare(t, g)
			}
			before := g.state(t)
			_, err := g.remove(t.Context(), RemoveOptions{Nodes: tt.nodes})
			if err == nil || failure.Code(err) != tt.code || !strings.Contains(err.Error(), tt.err) || len(failure.Hints(err)) == 0 && tt.forced {
				t.Errorf("code %d, err = %v", failure.Code(err), err)
			}
			if diff := cmp.Diff(before, g.state(t)); diff != "" || len(g.seen()) > 0 {
				t.Errorf("changed: %s %q", diff, g.seen())
			}
			_, err = g.remove(t.Context(), RemoveOptions{Nodes: tt.nodes, Force: true})
			if (err == nil) != tt.forced {
				t.Errorf("forced: %v", err)
			}
			if tt.forced && strings.Contains(g.state(t), tt.nodes[0]+" running") {
				t.Error(g.state(t))
			}
		})
	}
}

func removalSteps() []string {
	return append([]string{"check", "cordon", "drain"}, steps.Names(new(removal).turn().Steps)...)
}

func TestRemovalRollsBack(t *testing.T) {
	names := removalSteps()
	for _, step := range names[:slices.Index(names, "etcd")+1] {
		clustertest.InBubble(t, "interrupted at "+step, func(t *testing.T) {
			t.Helper()
			g := grow(t, 3)
			before := g.state(t)
			ctx, cancel := context.WithCancelCause(t.Context())
			_, err := g.remove(steps.OnStep(ctx, func(_ context.Context, name string) {
				if name == step {
					cancel(failure.ErrInterrupted)
				}
			}), RemoveOptions{Nodes: []string{"c-control-plane-2"}})
			if !errors.Is(err, failure.ErrInterrupted) {
				t.Errorf("err = %v", err)
			}
			if diff := cmp.Diff(before, g.state(t)); diff != "" {
				t.Error(diff)
			}
		})
	}
	for _, broken := range []string{"stop kubelet", "stop --timeout", "member remove"} {
		clustertest.InBubble(t, broken, func(t *testing.T) {
			t.Helper()
			g := grow(t, 3)
			before := g.state(t)
			g.broken = broken
			if _, err := g.remove(t.Context(), RemoveOptions{Nodes: []string{"c-control-plane-2"}}); err == nil || !strings.Contains(err.Error(), "the changes were rolled back") {
				t.Errorf("err = %v", err)
			}
			if diff := cmp.Diff(before, g.state(t)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// A removal cannot be rolled back once the etcd member has been removed. Only its verdict is left out.
func TestRemovalContinuesAfterEtcdMemberIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		names := removalSteps()
		for _, step := range names[slices.Index(names, "etcd")+1:] {
			g := grow(t, 3)
			ctx, cancel := context.WithCancelCause(t.Context())
			_, err := g.remove(steps.OnStep(ctx, func(_ context.Context, name string) {
				if name == step {
					cancel(failure.ErrInterrupted)
				}
			}), RemoveOptions{Nodes: []string{"c-control-plane-2"}})
			if state := g.state(t); !errors.Is(err, failure.ErrInterrupted) || strings.Contains(state, "plane-2") {
				t.Errorf("interrupted at %s: %v\n%s", step, err, state)
			}
		}
	})
}

// In a cluster with kind's node names, the first control plane publishes the API port.
func TestRemoveNodeThatPublishesTheAPI(t *testing.T) {
	machines := []cluster.Node{{Node: provider.Node{Name: "c-external-load-balancer", Labels: map[string]string{nodespec.LabelRole: string(nodespec.RoleLoadBalancer)}}}}
	for _, name := range []string{"c-control-plane", "c-control-plane2"} {
		machines = append(machines, cluster.Node{Node: provider.Node{Name: name, Labels: map[string]string{nodespec.LabelRole: string(nodespec.RoleControlPlane)}}})
	}
	machines[1].Ports = []provider.Port{{NodePort: nodespec.APIServerPort, HostPort: 40000}}
	if err := checkRemovable(machines, []string{"c-control-plane"}); err == nil || !strings.Contains(err.Error(), "publishes the API") {
		t.Errorf("err = %v", err)
	}
	if err := checkRemovable(machines, []string{"c-control-plane2"}); err != nil {
		t.Error(err)
	}
}
