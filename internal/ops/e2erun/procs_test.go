package e2erun

import (
	"context"
	"testing"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/provider"
)

func (*fakeClusters) Host(context.Context) (provider.Host, error) { return provider.Host{CPUs: 2}, nil }

type onEngine struct {
	Clusters
	host provider.Host
}

func (e onEngine) Host(context.Context) (provider.Host, error) { return e.host, nil }

func TestProcsFollowTheEngine(t *testing.T) {
	for _, tc := range []struct {
		name                 string
		cpus                 int
		gibibytes            int64
		clusters, flag, want int
	}{
		{name: "a small VM", cpus: 1, gibibytes: 8, want: 4},
		{name: "little memory", cpus: 10, gibibytes: 3, want: 6},
		{name: "a large host", cpus: 96, gibibytes: 256, want: 25},
		{name: "clusters share the engine", cpus: 3, gibibytes: 16, clusters: 2, want: 6},
		{name: "the flag wins", cpus: 1, gibibytes: 2, flag: 30, want: 30},
	} {
		t.Run(tc.name, func(t *testing.T) {
			runs := &Runner{Clusters: onEngine{host: provider.Host{CPUs: tc.cpus, Memory: tc.gibibytes << 30}}}
			opt := Options{Procs: tc.flag, Target: Target{Create: make([]*clusterconfig.Cluster, tc.clusters)}}
			machine := capacityOf(t.Context(), runs, opt, plan.Suite{})
			s := newSchedule(opt, plan.Suite{}, runner.Plan{}, nil, machine, 1)
			if got := s.procsEach(tc.clusters); got != tc.want {
				t.Errorf("got %d processes, want %d", got, tc.want)
			}
		})
	}
}

func TestTheNodeSuiteGetsMoreProcs(t *testing.T) {
	for _, tc := range []struct {
		name    string
		podCost float64
		want    int
	}{
		{name: "containerd", podCost: 1, want: 16},
		{name: "cri-dockerd", podCost: 1.5, want: 10},
	} {
		t.Run(tc.name, func(t *testing.T) {
			s := newSchedule(Options{}, plan.Suite{Program: plan.Node}, runner.Plan{}, nil, capacity{cpus: 2, memory: 16 << 30}, tc.podCost)
			if got := s.procsEach(1); got != tc.want {
				t.Errorf("got %d processes, want %d", got, tc.want)
			}
		})
	}
}
