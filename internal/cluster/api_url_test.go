package cluster_test

import (
	"testing"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/clustertest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

func TestOnlyAPooledClusterOfAnotherJobGetsItsOwnForward(t *testing.T) {
	const recorded = 40000
	self, _ := clustertest.Creators(t)
	other := self
	other.PIDNamespace = "other"
	for _, test := range []struct {
		name, creator, service string
		own                    bool
	}{
		{"pool-ci-1", other.String(), "api", true},
		{"pool-ci-1", self.String(), "api", false},
		{"pool-ci-1", other.String(), "", false},
		{"dev", other.String(), "api", false},
	} {
		_, port, err := cluster.APIPort([]cluster.Node{{Node: provider.Node{
			Service: test.service, Ports: []provider.Port{{NodePort: nodespec.APIPort, HostPort: recorded}},
			Labels: map[string]string{nodespec.LabelCluster: test.name, nodespec.LabelCreator: test.creator, nodespec.LabelRole: string(nodespec.RoleLoadBalancer)},
		}}})
		if own := port.HostPort != recorded; err != nil || own != test.own {
			t.Errorf("%+v: port %d, error %v", test, port.HostPort, err)
		}
	}
}
