package runtimeswap

import (
	"context"
	"slices"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/agentclient"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/ops/imageparts"
	"github.com/kluster-project/kluster/internal/spec/agentapi"
	"github.com/kluster-project/kluster/internal/spec/cri"
)

// NodeRuntime describes the active and the installed runtimes of a node.
type NodeRuntime struct {
	Cluster    string `json:"cluster"`
	Node       string `json:"node"`
	Runtime    string `json:"runtime"`
	OCIRuntime string `json:"ociRuntime"`
	// Runtimes and OCIRuntimes list the runtimes installed on the node.
	Runtimes    []string `json:"runtimes"`
	OCIRuntimes []string `json:"ociRuntimes"`
	Image       string   `json:"image"`
	// Versions maps the installed products, such as "containerd" and "runc", to their versions.
	// ChosenVersions has those that are not the defaults.
	Versions       cri.Versions `json:"versions,omitempty"`
	ChosenVersions cri.Versions `json:"chosenVersions,omitempty"`
}

// List returns the runtimes of each node in a cluster, including stopped nodes.
func List(ctx context.Context, env *cluster.Env, name string) ([]NodeRuntime, error) {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	all := []NodeRuntime{}
	for _, n := range c.Machines {
		if n.IsLoadBalancer() {
			continue
		}
		nodeConf, err := n.Config(ctx)
		if err != nil {
			return nil, err
		}
		current, _ := cri.Choose(nodeConf.Runtime, nodeConf.OCIRuntime, nil) // the node has booted with them
		if n.RunsContainers() {                                              // without an answer, the list shows what the node is configured with
			reply, _ := agentclient.Try(ctx, n, agentapi.StepDefaultOCI.With(nodeConf.Runtime))
			current.ReportedOCI = reply.DefaultOCI
		}
		one := NodeRuntime{
			Cluster: nodeConf.Cluster, Node: n.Name, Runtime: nodeConf.Runtime, Image: n.Image,
			OCIRuntime: current.ActualOCI(),
			Runtimes:   []string{nodeConf.Runtime}, OCIRuntimes: []string{},
		}
		if manifest, err := imageparts.Manifest(ctx, n); err == nil {
			one.Runtimes, one.OCIRuntimes = slices.Clone(manifest.Runtimes), nodeimages.OCIOf(manifest)
			one.Versions, one.ChosenVersions = nodeimages.VersionsOf(manifest), manifest.ChosenVersions
		}
		all = append(all, one)
	}
	return all, nil
}
