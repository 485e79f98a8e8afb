package reset

import (
	"context"
	"fmt"
	"net/netip"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/apiservers"
	"github.com/kluster-project/kluster/internal/cluster/clusterlock"
	"github.com/kluster-project/kluster/internal/cluster/localvolume"
	"github.com/kluster-project/kluster/internal/cluster/ready"
	"github.com/kluster-project/kluster/internal/ops/component"
	"github.com/kluster-project/kluster/internal/spec/changespec"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/store/etcddb"
)

const (
	// Version is the format version that this package writes.
	Version = 1
	// Created is the name of the checkpoint that is saved at the end of every create.
	Created = "created"
	// Default is the name of a checkpoint that the user did not name.
	Default = "default"
)

// Info describes a checkpoint. It is a stored format: fields may be added, but never changed.
type Info struct {
	Version    int       `json:"version"`
	Name       string    `json:"name"`
	ID         string    `json:"id"`
	Created    time.Time `json:"created"`
	Kubernetes string    `json:"kubernetesVersion"`
	Objects    int       `json:"objects"`
	Nodes      []Node    `json:"nodes"`
	// Mounts are the container paths of the nodes' extraMounts. A reset never changes their content.
	Mounts []string `json:"mounts,omitempty"`
	// Finished lists the pods that ran to completion while the cluster was prepared. They may be gone.
	Finished []FinishedPod `json:"finishedPods,omitempty"`
	// EmptyDirLimit is the largest size of a saved emptyDir volume. It is 0 if the checkpoint is too old to
	// have any.
	EmptyDirLimit int64 `json:"emptyDirLimit,omitempty"`
	// RecordsWriters is true if the checkpoint omits the emptyDir volumes that only init containers had written.
	RecordsWriters bool `json:"recordsWriters,omitempty"`
	// NotReady lists what was not ready in the cluster. A reset does not wait for that.
	NotReady ready.Problems `json:"notReady,omitempty"`
	// Replaced is true if the user overwrote the automatic "created" checkpoint with this one.
	Replaced bool `json:"replaced,omitempty"`
	// Damaged is true if the checkpoint cannot be read. Only Name is then set.
	Damaged bool `json:"damaged,omitempty"`
}

// FinishedPod is a pod that ran to completion, such as a Job's.
type FinishedPod struct {
	// Name is "NAMESPACE/NAME".
	Name   string   `json:"name"`
	Images []string `json:"images"`
}

func (i Info) hasVolumes() bool {
	return slices.ContainsFunc(i.Nodes, func(n Node) bool { return len(n.Volumes) > 0 })
}

// Node is a node at the time of a checkpoint.
type Node struct {
	Name    string       `json:"name"`
	Addrs   []netip.Addr `json:"addrs"`
	Runtime string       `json:"runtime"`
	// Machine is "<container ID>/<OCI runtime>". A reset is refused if the container has changed.
	Machine string `json:"machine,omitempty"`
	// Replaced names the components that were replaced with "kluster component set".
	Replaced []string `json:"replaced,omitempty"`
	// Volumes are the directories of the node's local volumes.
	Volumes []string `json:"volumes,omitempty"`
	// EmptyDirs are the emptyDir volumes whose data would not come back if their pods started again.
	EmptyDirs []EmptyDir `json:"emptyDirs,omitempty"`
}

func (n Node) String() string { return fmt.Sprintf("%s %v", n.Name, n.Addrs) }

func mountsOf(config clusterconfig.Record) (paths []string) {
	for _, n := range config.Nodes {
		for _, m := range n.Spec.ExtraMounts {
			paths = append(paths, m.ContainerPath)
		}
	}
	return xslices.Distinct(paths)
}

// source is the state to return to. It comes from a checkpoint or from a snapshot.
type source struct {
	Info
	title   string // such as `checkpoint "base"`
	db      *etcddb.DB
	volumes savedVolumes
	work    work
	// proofID names the nodes' record of this state.
	proofID string
	// swapped holds the objects that runtime swaps have changed since.
	swapped work
	// restoreVolume replaces a volume's directory with the saved one.
	restoreVolume func(context.Context, localvolume.Volume) error
}

// goal returns the saved state, with the work of its pods.
func (s *source) goal(with work) goal {
	return goal{newBaseline(s.swapped.applyTo(with.applyTo(stateOf(s.db)))), s.volumes, s.proofID}
}

// target is a running cluster.
type target struct {
	*cluster.Cluster
	kubernetes string
	// nodes is sorted by name, with the control planes first.
	nodes    []apiservers.Member
	replaced []component.Replaced
}

func open(ctx context.Context, env *cluster.Env, name string) (*target, error) {
	t, err := find(ctx, env, name)
	if err != nil {
		return nil, err
	}
	return t, t.readConfigs(ctx, nil)
}

// find is like open, but leaves out what readConfigs adds. That is enough to send requests to the nodes.
func find(ctx context.Context, env *cluster.Env, name string) (*target, error) {
	c, err := cluster.Open(ctx, env, name)
	if err != nil {
		return nil, err
	}
	facts, err := c.Facts(ctx)
	if err != nil {
		return nil, err
	}
	controlPlanes := c.ControlPlanes()
	if len(controlPlanes) == 0 {
		return nil, apiservers.ErrNoAPI
	}
	workers := slices.DeleteFunc(c.Nodes(), cluster.Node.IsControlPlane)
	nodes := xslices.Map(slices.Concat(controlPlanes, workers), func(n cluster.Node) apiservers.Member { return apiservers.Member{Node: n} })
	return &target{Cluster: c, kubernetes: facts.Kubernetes, nodes: nodes}, nil
}

// readConfigs adds the nodes' configurations and replaced components. It takes the configurations
// from an observation if there is one, which is quicker than copying them from the nodes.
func (t *target) readConfigs(ctx context.Context, seen *observation) (err error) {
	t.replaced, err = component.ListIn(ctx, t.Machines)
	if err != nil {
		return err
	}
	if seen == nil {
		t.nodes, err = apiservers.Members(ctx, apiservers.MachinesIn(t.nodes))
		return err
	}
	for i := range t.nodes {
		n := &t.nodes[i]
		n.NodeConf = seen.nodes[n.Name].Conf
		n.Addrs = n.NodeConf.Addrs
	}
	return nil
}

func (t *target) controlPlanes() []apiservers.Member {
	return xslices.Filter(t.nodes, func(n apiservers.Member) bool { return n.IsControlPlane() })
}

func (t *target) lock(ctx context.Context, w changespec.Kind) (context.Context, func(), error) {
	return clusterlock.Acquire(ctx, t.Env, w, t.Name, t.Machines)
}

func nodeOf(n apiservers.Member) Node {
	return Node{Name: n.Name, Addrs: n.Addrs, Runtime: n.NodeConf.Runtime, Machine: path.Join(n.ID, n.NodeConf.OCIRuntime)}
}

// fits returns an error if the cluster has changed in a way that a reset cannot undo.
func (t *target) fits(s *source) error {
	now := xslices.Map(t.nodes, func(n apiservers.Member) string { return nodeOf(n).String() })
	then := xslices.Map(s.Nodes, Node.String)
	slices.Sort(now)
	slices.Sort(then)
	replaced := slices.IndexFunc(s.Nodes, func(saved Node) bool {
		return saved.Machine != "" && !slices.ContainsFunc(t.nodes, func(n apiservers.Member) bool { return n.ID == saved.containerID() })
	})
	added := slices.IndexFunc(t.replaced, func(r component.Replaced) bool {
		return r.InAPI() && !slices.ContainsFunc(s.Nodes, func(saved Node) bool { return saved.Name == r.Node && slices.Contains(saved.Replaced, r.Name) })
	})
	var why string
	switch {
	case s.Kubernetes != t.kubernetes:
		why = fmt.Sprintf("it has Kubernetes %s, but the cluster runs %s", s.Kubernetes, t.kubernetes)
	case !slices.Equal(now, then):
		why = fmt.Sprintf("it has the nodes %s, but the cluster has %s", strings.Join(then, ", "), strings.Join(now, ", "))
	case replaced >= 0:
		why = fmt.Sprintf("node %s was replaced", s.Nodes[replaced].Name)
	case added >= 0:
		why = fmt.Sprintf("the reset would remove API objects needed by the local build of %s on node %s", t.replaced[added].Name, t.replaced[added].Node)
	default:
		return nil
	}
	return cluster.PreconditionError(fmt.Errorf("cannot reset cluster %q to %s: %s", t.Name, s.title, why),
		"a reset cannot undo upgrades or changes to nodes; save a new checkpoint: kluster checkpoint --cluster %s", t.Name)
}
