// Package provision creates nodes. It holds the code shared by cluster creation and node addition.
package provision

import (
	"net/netip"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/devices"
	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/kubeadm"
	"github.com/kluster-project/kluster/internal/spec/pki"
)

// Batch is a set of nodes that are created together: all nodes of a new cluster, or the nodes added
// to an existing one. Each stage of their creation has a type that embeds the one before it: Batch,
// Imaged, Placed and Rendered. A function takes the earliest stage that has what it needs.
type Batch struct {
	*cluster.Env
	Cfg    *clusterconfig.Cluster // lists only the batch's nodes
	ID     string                 // unique cluster ID; set as a label so that rollback spares other clusters
	Began  time.Time
	Labels map[string]string       // set on every machine
	Nodes  map[string]cluster.Node // those created so far, by name; includes the load balancer during a create
	Notes  []string                // shown to the user at the end
}

// Imaged is a batch whose node images are chosen.
type Imaged struct {
	*Batch
	Image  map[string]string            // node name to image
	Runs   map[string]cri.Choice        // node name to its container and OCI runtimes
	Layers map[string]map[string]string // image -> directory -> diff ID of the layer that holds it
}

// Placed is a batch that has its place in a cluster and its network.
type Placed struct {
	*Imaged
	Facts cluster.Facts
	Addrs map[string][]netip.Addr
}

// Rendered is a batch that has everything to create its nodes.
type Rendered struct {
	*Placed
	CA      *pki.CAs
	Kubeadm map[string]kubeadm.Node
	Devices map[string]devices.Set // by node name
	Proxies map[string]string      // the proxy variables that all nodes get
}

// New returns a batch for the nodes in cfg. It does not create them.
func New(env *cluster.Env, cfg *clusterconfig.Cluster) *Batch {
	return &Batch{Env: env, Cfg: cfg, Began: time.Now(), Nodes: map[string]cluster.Node{}}
}

// NewImaged starts the stage after b.
func NewImaged(b *Batch) *Imaged {
	return &Imaged{Batch: b, Image: map[string]string{}, Runs: map[string]cri.Choice{}, Layers: map[string]map[string]string{}}
}

// NewPlaced starts the stage after b.
func NewPlaced(b *Imaged, facts cluster.Facts) *Placed {
	return &Placed{Imaged: b, Facts: facts, Addrs: map[string][]netip.Addr{}}
}

// Balancer returns the name of the cluster's load balancer.
func (b *Batch) Balancer() string { return b.Cfg.Naming.LoadBalancer(b.Cfg.Name) }

// Note saves a message to show to the user when the operation ends.
func (b *Batch) Note(text string) { b.Notes = append(b.Notes, text) }

// Classes returns the OCI runtimes that pods can select by RuntimeClass on at least one node.
func (b *Imaged) Classes() []string {
	return slices.DeleteFunc(cri.OCINames(), func(name string) bool {
		return !slices.ContainsFunc(b.Cfg.Nodes, func(n clusterconfig.Node) bool { return slices.Contains(b.Runs[n.Name].RuntimeClasses(), name) })
	})
}
