package clusterstate_test

import (
	"context"
	"errors"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/clusterstate"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestStatusThroughLifecycle(t *testing.T) {
	for want, stopped := range map[string][]string{
		"running":  nil,
		"stopped":  {"c-lb", "c-control-plane-1", "c-worker-1"},
		"degraded": {"c-worker-1"},
	} {
		t.Run(want, func(t *testing.T) {
			p := clustertest.Engine(t)
			clustertest.Running(t, p, "c")
			if err := p.WriteFile("c-control-plane-1", nodespec.ReadyFile, nil); err != nil {
				t.Fatal(err)
			}
			for _, n := range stopped {
				if err := p.StopNode(t.Context(), n, 0); err != nil {
					t.Fatal(err)
				}
			}
			if info, err := clusterstate.Inspect(t.Context(), clustertest.Env(t, p), "c"); err != nil || info.State != want || len(info.Nodes) != 3 {
				t.Errorf("got %+v, %v; want %s", info, err, want)
			}
		})
	}
}

func TestStatusOfAPausedCluster(t *testing.T) {
	p := clustertest.Engine(t)
	clustertest.Running(t, p, "c")
	if err := p.WriteFile("c-control-plane-1", nodespec.ReadyFile, nil); err != nil {
		t.Fatal(err)
	}
	for _, step := range []struct{ node, want string }{{"c-worker-1", "degraded"}, {"c-control-plane-1", "degraded"}, {"c-lb", "paused"}} {
		if err := p.PauseNode(t.Context(), step.node); err != nil {
			t.Fatal(err)
		}
		if info, err := clusterstate.Inspect(t.Context(), clustertest.Env(t, p), "c"); err != nil || info.State != step.want {
			t.Errorf("with %s paused: %s, %v; want %s", step.node, info.State, err, step.want)
		}
	}
}

func TestStatusDuringCreate(t *testing.T) {
	p := clustertest.Engine(t)
	self, dead := clustertest.Creators(t)
	for name, by := range map[string]clusterlock.Creator{"creating": self, "incomplete": dead} {
		if _, err := p.CreateNode(t.Context(), provider.NodeSpec{Name: naming.Kluster.LoadBalancer(name), Image: clustertest.Image, Labels: map[string]string{
			nodespec.LabelCluster: name, nodespec.LabelCreator: by.String(),
		}}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := p.CreateNetwork(t.Context(), provider.NetworkSpec{Name: "net", Labels: map[string]string{nodespec.LabelCluster: "net"}}); err != nil {
		t.Fatal(err)
	}
	infos, err := clusterstate.List(t.Context(), clustertest.Env(t, p))
	if err != nil {
		t.Fatal(err)
	}
	got := map[string]string{}
	for _, i := range infos {
		got[i.Name] = i.State
	}
	if diff := cmp.Diff(map[string]string{"creating": "creating", "incomplete": "incomplete", "net": "incomplete"}, got); diff != "" {
		t.Errorf("statuses (-want +got):\n%s", diff)
	}
}

func TestListContinuesWhenANodeDoesNotAnswer(t *testing.T) {
	p := clustertest.Engine(t)
	for _, name := range []string{"sick", "well"} {
		clustertest.Running(t, p, name)
		if err := p.WriteFile(name+"-control-plane-1", nodespec.ReadyFile, nil); err != nil {
			t.Fatal(err)
		}
	}
	p.Fail = func(op, name string) error {
		if op == "CopyFrom" && name == "sick-control-plane-1" {
			return errors.New("stuck")
		}
		return nil
	}
	infos, err := clusterstate.List(t.Context(), clustertest.Env(t, p))
	if err != nil || len(infos) != 2 || infos[0].State != "unknown" || len(infos[0].Nodes) != 3 || infos[1].State != "running" {
		t.Errorf("got %+v, %v", infos, err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if infos, err := clusterstate.List(ctx, clustertest.Env(t, p)); err == nil {
		t.Errorf("interrupted: %+v", infos)
	}
}
