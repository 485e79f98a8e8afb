package clusterconfig

import (
	"slices"
	"strings"
	"testing"
)

func TestSimulatedNodesEnableKwok(t *testing.T) {
	for set, want := range map[string][]string{
		"simulatedNodes=0": nil,
		"simulatedNodes=1000 networking.podSubnet=10.244.0.0/18": {"kwok"},
	} {
		c, err := FromFlags(Flags{Set: strings.Fields(set)}, runtimeOptions)
		if err != nil {
			t.Fatal(err)
		}
		if !slices.Equal(c.Addons, want) || len(c.Nodes) != 1 {
			t.Errorf("%s: add-ons %v, %d real nodes", set, c.Addons, len(c.Nodes))
		}
	}
}

func TestSimulatedNodesAreRefused(t *testing.T) {
	for set, want := range map[string]string{
		"simulatedNodes=-1":                                   "from 0 to 10000",
		"simulatedNodes=10001":                                "from 0 to 10000",
		"simulatedNodes=1 networking.cni=none":                "needs a pod network",
		"simulatedNodes=1 networking.kubeProxyMode=none":      "and kube-proxy",
		"simulatedNodes=1 networking.podSubnet=10.244.0.0/19": "/18 or larger",
	} {
		if _, err := FromFlags(Flags{Set: strings.Fields(set)}, runtimeOptions); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", set, err)
		}
	}
}
