// Package kluster runs real multi-node Kubernetes clusters on a single Docker engine for use in
// tests. It creates clusters, provides client configuration, stops and starts nodes, injects
// faults, and waits for readiness.
//
//	engine, err := kluster.Connect(ctx, kluster.Options{Log: GinkgoWriter})
//	cluster, err := engine.Create(ctx, kluster.CreateOptions{Name: "mine", Nodes: 3})
//	defer cluster.Delete(ctx)
//
// The package shares its implementation with the kluster command: each can manage the other's
// clusters, and both report the same errors. All cluster state is stored in the cluster's
// containers, so a [Cluster] is only a handle, and multiple processes can use the same cluster at
// the same time.
//
// All methods are safe for concurrent use. When their context is canceled, they finish any
// necessary cleanup and return.
//
// The kluster binary must be installed, because the package runs it to undo expired faults and to
// forward ports; see the Program field of [Options]. For a complete example test suite, see
// docs/operators.md.
package kluster
