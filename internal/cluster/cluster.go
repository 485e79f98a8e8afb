// Package cluster has the values that operations work with: a Cluster, which a command opens once, its
// Nodes, and the Env that they exist in. All access to nodes goes through a provider.Provider.
//
// A "machine" is a container or pod that belongs to a cluster, usually a Kubernetes node or the
// load balancer. A cluster's state is stored in labels and in files inside its nodes, never in a
// file on the host.
package cluster

import (
	"cmp"
	"context"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/apicall"
	"github.com/kluster-project/kluster/provider"
)

// Cluster is an existing cluster.
type Cluster struct {
	*Env
	Name string
	// Machines has the nodes and the load balancer, sorted by name, as Open or Refresh has found them.
	Machines []Node
	// Client and Dynamic are nil until Connect.
	Client  kubernetes.Interface
	Dynamic dynamic.Interface
}

// Open returns a cluster, or a *NotFoundError if it has no machines.
func Open(ctx context.Context, env *Env, name string) (*Cluster, error) {
	if name == "" { // it would select every cluster
		return nil, NoSuchCluster(ctx, env, name)
	}
	c := &Cluster{Env: env, Name: name}
	if err := c.Refresh(ctx); err != nil {
		return nil, err
	}
	return c, nil
}

// Connect is Open, followed by Cluster.Connect.
func Connect(ctx context.Context, env *Env, name string) (*Cluster, error) {
	c, err := Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	return c, c.Connect(ctx)
}

// Refresh lists the machines again. Call it after starting, stopping, adding or removing one.
func (c *Cluster) Refresh(ctx context.Context) error {
	machines, err := existing(ctx, c.Env, c.Name)
	if err != nil {
		return err
	}
	c.Machines = machines
	return nil
}

// Connect creates the API clients, unless they exist. It sends no request.
func (c *Cluster) Connect(ctx context.Context) error {
	if c.Client != nil {
		return nil
	}
	conf, err := c.Kubeconfig(ctx)
	if err != nil {
		return err
	}
	c.Client, c.Dynamic, err = c.Clients(conf)
	return err
}

// Nodes returns the machines that are Kubernetes nodes.
func (c *Cluster) Nodes() []Node {
	return slices.DeleteFunc(slices.Clone(c.Machines), Node.IsLoadBalancer)
}

// RunningNodes returns the nodes that are neither stopped nor paused.
func (c *Cluster) RunningNodes() []Node { return xslices.Filter(c.Machines, Node.RunsContainers) }

// ControlPlanes returns the control plane nodes.
func (c *Cluster) ControlPlanes() []Node { return xslices.Filter(c.Machines, Node.IsControlPlane) }

// Machine returns the machine with the given name, or a *NotFoundError.
func (c *Cluster) Machine(name string) (Node, error) {
	for _, n := range c.Machines {
		if n.Name == name {
			return n, nil
		}
	}
	return Node{}, &NotFoundError{Kind: "node", Name: name, Known: NodeNames(c.Machines)}
}

// Facts returns the cluster's current settings.
func (c *Cluster) Facts(ctx context.Context) (Facts, error) {
	facts, err := FactsOf(c.Machines)
	// Labels are immutable, so the version in the label is stale after an upgrade. Read the version
	// from the first control plane instead, because that node is upgraded first.
	if controlPlanes := c.ControlPlanes(); len(controlPlanes) > 0 {
		facts.Kubernetes = cmp.Or(controlPlanes[0].version(ctx), facts.Kubernetes)
	}
	return facts, err
}

// NodeObject returns a node's API object.
func (c *Cluster) NodeObject(ctx context.Context, name string) (*corev1.Node, error) {
	return apicall.Fetch(ctx, "getting node "+name, func(ctx context.Context) (*corev1.Node, error) {
		return c.Client.CoreV1().Nodes().Get(ctx, name, metav1.GetOptions{})
	})
}

// PatchNode applies a merge patch to a Node object. It retries transient errors, because the request
// may go to the API server on the node that is being changed.
func (c *Cluster) PatchNode(ctx context.Context, name string, patch map[string]any) error {
	return apicall.Persist(ctx, "patching the Node object", func(ctx context.Context) error {
		_, err := c.Client.CoreV1().Nodes().Patch(ctx, name, types.MergePatchType, encode.JSON(patch), metav1.PatchOptions{})
		return err
	})
}

// Apply applies objects with server-side apply. It retries transient errors, because API servers
// behind the load balancer may still be starting.
func (c *Cluster) Apply(ctx context.Context, objects ...*unstructured.Unstructured) error {
	for _, o := range objects {
		err := apicall.Persist(ctx, "applying "+o.GetKind()+" "+o.GetName(), func(ctx context.Context) error {
			return apicall.ApplyObject(ctx, c.Dynamic, o)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// IsDown reports whether the named machine exists, and is stopped or paused.
func (c *Cluster) IsDown(name string) bool {
	n, err := c.Machine(name)
	return err == nil && !n.IsRunning()
}

// HasQuorum reports whether enough control planes run for etcd. One that never ran is not a member.
func (c *Cluster) HasQuorum() bool {
	members := xslices.Filter(c.ControlPlanes(), func(n Node) bool { return n.State != provider.StateCreated })
	return len(xslices.Filter(members, Node.IsRunning)) >= Quorum(len(members))
}

// CanServeAPI reports whether the machines run that the API needs.
func (c *Cluster) CanServeAPI() bool {
	front, _, err := APIPort(c.Machines)
	return err == nil && front.IsRunning() && c.HasQuorum()
}
