package kluster

import (
	"bytes"
	"cmp"
	"context"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/ops/lifecycle"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/node"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// Role is the role of a node in its cluster.
type Role string

// Node roles.
const (
	ControlPlane Role = Role(nodespec.RoleControlPlane)
	Worker       Role = Role(nodespec.RoleWorker)
	// LoadBalancer forwards traffic from the host to the control planes. It is not a Kubernetes
	// node.
	LoadBalancer Role = Role(nodespec.RoleLoadBalancer)
)

// State is the state of a node's container.
type State string

// Node states.
const (
	Created State = State(provider.StateCreated)
	Running State = State(provider.StateRunning)
	Paused  State = State(provider.StatePaused)
	Stopped State = State(provider.StateStopped)
)

// Node describes a node or load balancer as reported by the container engine.
type Node struct {
	Name      string
	Role      Role
	State     State
	Addresses []string
	// Runtime is the node's container runtime. It is empty for the load balancer.
	Runtime string
	Image   string
}

// Nodes returns the cluster's nodes, including the load balancer, sorted by name.
func (c *Cluster) Nodes(ctx context.Context) ([]Node, error) {
	infos, err := cluster.LiveNodes(ctx, c.engine.env, c.name)
	if err != nil {
		return nil, markNotFound(err)
	}
	nodes := make([]Node, 0, len(infos))
	for _, i := range infos {
		nodes = append(nodes, Node{
			Name: i.Name, Role: Role(i.Role), State: State(i.State), Addresses: i.Addresses, Runtime: i.Runtime, Image: i.Image,
		})
	}
	return nodes, nil
}

// Stop stops all nodes and the load balancer. Their data is preserved.
func (c *Cluster) Stop(ctx context.Context) error { return c.run(ctx, lifecycle.Stop, false) }

// Start starts any node or load balancer that is not running and waits until the cluster is ready.
func (c *Cluster) Start(ctx context.Context) error { return c.run(ctx, lifecycle.Start, false) }

// Restart stops and then starts the cluster.
func (c *Cluster) Restart(ctx context.Context) error { return c.run(ctx, lifecycle.Restart, false) }

// Pause freezes all nodes and the load balancer.
func (c *Cluster) Pause(ctx context.Context) error { return c.run(ctx, lifecycle.Pause, false) }

// Resume undoes [Cluster.Pause] and waits until the cluster is ready.
func (c *Cluster) Resume(ctx context.Context) error { return c.run(ctx, lifecycle.Resume, false) }

// StopOptions configures [Cluster.StopNodes].
type StopOptions struct {
	// Force allows stopping control planes even if etcd would lose quorum.
	Force bool
}

// StopNodes shuts down the named nodes in parallel.
func (c *Cluster) StopNodes(ctx context.Context, opt StopOptions, nodes ...string) error {
	return c.runOnNodes(ctx, lifecycle.Stop, opt.Force, nodes)
}

// StartNodes starts the named nodes in parallel and waits until they are Ready. Paused nodes are
// resumed.
func (c *Cluster) StartNodes(ctx context.Context, nodes ...string) error {
	return c.runOnNodes(ctx, lifecycle.Start, false, nodes)
}

// RestartNodes restarts the named nodes one at a time, waiting for each to become Ready before
// stopping the next.
func (c *Cluster) RestartNodes(ctx context.Context, nodes ...string) error {
	return c.runOnNodes(ctx, lifecycle.Restart, false, nodes)
}

// RebootNodes is like [Cluster.RestartNodes], but each node reboots from the inside through
// systemd.
func (c *Cluster) RebootNodes(ctx context.Context, nodes ...string) error {
	return c.runOnNodes(ctx, lifecycle.Reboot, false, nodes)
}

// runOnNodes is like run, except that an empty list means no nodes instead of all nodes.
func (c *Cluster) runOnNodes(ctx context.Context, verb lifecycle.Verb, force bool, nodes []string) error {
	if len(nodes) == 0 {
		return nil
	}
	return c.run(ctx, verb, force, nodes...)
}

func (c *Cluster) run(ctx context.Context, verb lifecycle.Verb, force bool, nodes ...string) error {
	result, err := lifecycle.Run(ctx, c.engine.env, lifecycle.Options{Verb: verb, Cluster: c.name, Nodes: nodes, Force: force})
	if err != nil {
		return markNotFound(err)
	}
	return c.conclude("the "+string(verb)+" has ended", result.Outcome, nil)
}

// Exec runs a command as root in a node and returns its standard output. If the command exits with
// a non-zero status, the error includes its standard error.
func (c *Cluster) Exec(ctx context.Context, node string, command ...string) (string, error) {
	var out bytes.Buffer
	err := cluster.Exec(ctx, c.engine.env, c.name, node, provider.Command{Args: command, Stdout: &out})
	return out.String(), markNotFound(err)
}

// AddOptions describes the nodes to add. All fields are optional; the zero value adds one worker
// configured like the existing nodes.
type AddOptions struct {
	Role  Role
	Count int
	// Runtime and OCIRuntime default to those of the first control plane node. Image defaults to a
	// node image that the cluster already uses.
	Runtime, OCIRuntime, Image string
	// Timeout is how long the nodes may take to become Ready after they start. It defaults to five
	// minutes.
	Timeout time.Duration
}

// AddNodes adds nodes to a running cluster, waits until they are Ready and returns their names. If
// it fails or ctx is canceled, it removes the new nodes.
func (c *Cluster) AddNodes(ctx context.Context, opt AddOptions) ([]string, error) {
	add := node.AddOptions{
		Cluster: c.name, Role: nodespec.Role(cmp.Or(opt.Role, Worker)), Count: max(1, opt.Count),
		Runtime: opt.Runtime, OCIRuntime: opt.OCIRuntime, Image: opt.Image, Wait: cmp.Or(opt.Timeout, defaultTimeout),
	}
	added, err := node.Add(ctx, c.engine.env, add)
	if err != nil {
		return nil, markNotFound(err)
	}
	var names []string
	for _, n := range added.Nodes {
		names = append(names, n.Name)
	}
	return names, c.conclude("added the nodes", added.Outcome, nil)
}

// RemoveOptions configures [Cluster.RemoveNodes].
type RemoveOptions struct {
	// Force removes the nodes even if that would break etcd quorum, destroy local volumes or delete
	// pods that have no controller.
	Force bool
	// Timeout limits the removal of each node, including its drain. It defaults to five minutes.
	Timeout time.Duration
}

// RemoveNodes drains and removes the named nodes one at a time, along with their etcd members.
// Nodes that are not running are removed without a drain. It waits for the workloads, and returns
// the verdict as [Cluster.SwapRuntime] does.
func (c *Cluster) RemoveNodes(ctx context.Context, opt RemoveOptions, nodes ...string) (Verdict, error) {
	if len(nodes) == 0 {
		return Verdict{}, nil
	}
	_, o, err := node.Remove(ctx, c.engine.env, node.RemoveOptions{
		Cluster: c.name, Nodes: nodes, Force: opt.Force, Timeout: cmp.Or(opt.Timeout, defaultTimeout),
	})
	return verdictOf(o.Verdict), c.conclude("removed the nodes", o, err)
}

// WaitReady blocks until all nodes are running and Ready, and the cluster is ready; see docs/clusters.md. If a node
// fails but its container keeps running, Kubernetes may still report it Ready for up to 50 seconds.
func (c *Cluster) WaitReady(ctx context.Context) error {
	return markNotFound(lifecycle.WaitReady(ctx, c.engine.env, c.name))
}

// WaitNodeReady is like [Cluster.WaitReady] for a single node.
func (c *Cluster) WaitNodeReady(ctx context.Context, node string) error {
	return markNotFound(lifecycle.WaitReady(ctx, c.engine.env, c.name, node))
}

// WaitNodeNotReady blocks until Kubernetes no longer reports the node as Ready.
func (c *Cluster) WaitNodeNotReady(ctx context.Context, node string) error {
	return markNotFound(lifecycle.WaitNotReady(ctx, c.engine.env, c.name, node))
}

// WaitGone blocks until all of the cluster's resources are gone from the container engine.
func (c *Cluster) WaitGone(ctx context.Context) error {
	return lifecycle.WaitGone(ctx, c.engine.env, c.name)
}

// ExportLogs writes the logs of all nodes and pods, and the API objects, to a directory that must be
// empty or not exist. It works even if the API server is down.
func (c *Cluster) ExportLogs(ctx context.Context, dir string) error {
	_, err := logs.Export(ctx, c.engine.env, logs.ExportOptions{Cluster: c.name, Dir: dir})
	return markNotFound(err)
}
