package fault

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/spec/faultspec"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestReachOfAFault(t *testing.T) {
	own := []string{"n"}
	for _, tc := range []struct {
		name   string
		role   nodespec.Role
		params map[string]string
		want   history.Reach
	}{
		{"a worker", nodespec.RoleWorker, nil, history.Reach{Nodes: own}},
		{"a control plane node", nodespec.RoleControlPlane, nil, history.Reach{}},
		{"etcd", nodespec.RoleControlPlane, map[string]string{"process": "etcd"}, history.Reach{}},
		{
			"the scheduler", nodespec.RoleControlPlane,
			map[string]string{"process": "scheduler"},
			history.Reach{Nodes: own, Pods: []string{"kube-system/component=kube-scheduler"}},
		},
		{"pods", nodespec.RoleControlPlane, map[string]string{"pods": "a/web"}, history.Reach{Pods: []string{"a/web"}}},
	} {
		t.Run(tc.name, func(t *testing.T) {
			target := provider.Node{Labels: map[string]string{nodespec.LabelRole: string(tc.role)}}
			got := reachOf(faultspec.Active{Nodes: own, Params: tc.params}, []cluster.Node{{Node: target}})
			if diff := cmp.Diff(&tc.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}
