package plan

import (
	"slices"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/encode"
)

// Environment variables passed to a suite's test binary, in addition to KUBECONFIG.
const (
	// ClusterEnv holds the cluster name.
	ClusterEnv = "KLUSTER_E2E_CLUSTER"
	// nodesEnv holds a JSON list of the cluster's nodes, each with name, role, runtime, kubelet,
	// kernel and os.
	nodesEnv = "KLUSTER_E2E_NODES"
)

// Handover returns the NAME=VALUE environment entries that describe the cluster to the test binary.
// kubeconfig must be absolute because the binary runs in a different directory.
func (s Suite) Handover(kubeconfig string, cluster report.Cluster) []string {
	var env []string
	if !s.MakesClusters {
		env = append(env, "KUBECONFIG="+kubeconfig, ClusterEnv+"="+cluster.Name, nodesEnv+"="+string(encode.JSON(cluster.Nodes)))
	}
	for name, value := range s.Environment {
		env = append(env, name+"="+value)
	}
	slices.Sort(env)
	return env
}
