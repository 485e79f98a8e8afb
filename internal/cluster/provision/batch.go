// Package provision creates nodes. It holds the code shared by cluster creation and node addition.
package provision

import (
	"net/netip"
	"slices"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/devices"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/clusterconfig"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/internal/kube/kubeadm"
	"github.com/kluster-project/kluster/internal/kube/pki"
	"github.com/kluster-project/kluster/provider"
)

// Batch is a set of nodes that are created together: all nodes of a new cluster, or the nodes added
// to an existing one.
type Batch struct {
	*cluster.Env
	Cfg     *clusterconfig.Cluster // lists only the batch's nodes
	ID      string                 // unique cluster ID; set as a label so that rollback spares other clusters
	Began   time.Time
	Image   map[string]string            // node name to image
	Runs    map[string]nodeimages.Runs   // node name to its container and OCI runtimes
	Layers  map[string]map[string]string // image -> directory -> diff ID of the layer that holds it
	Devices map[string]devices.Set       // by node name
	Facts   cluster.Facts
	Labels  map[string]string // set on every machine
	Addrs   map[string][]netip.Addr
	Nodes   map[string]provider.Node // by name; includes the load balancer during a create
	CA      *pki.CAs
	Kubeadm map[string]kubeadm.Node
	Client  kubernetes.Interface
	Dynamic dynamic.Interface
	Notes   []string // shown to the user at the end
}

// New returns a batch for the nodes in cfg. It does not create them.
func New(env *cluster.Env, cfg *clusterconfig.Cluster) *Batch {
	return &Batch{
		Env: env, Cfg: cfg, Began: time.Now(), Image: map[string]string{}, Runs: map[string]nodeimages.Runs{}, Layers: map[string]map[string]string{},
		Addrs: map[string][]netip.Addr{}, Nodes: map[string]provider.Node{}, Devices: map[string]devices.Set{},
	}
}

// Balancer returns the name of the cluster's load balancer.
func (b *Batch) Balancer() string { return b.Cfg.Naming.LoadBalancer(b.Cfg.Name) }

// Note saves a message to show to the user when the operation ends.
func (b *Batch) Note(text string) { b.Notes = append(b.Notes, text) }

// Classes returns the OCI runtimes that pods can select by RuntimeClass on at least one node.
func (b *Batch) Classes() []string {
	return slices.DeleteFunc(cri.OCINames(), func(name string) bool {
		return !slices.ContainsFunc(b.Cfg.Nodes, func(n clusterconfig.Node) bool { return slices.Contains(b.Runs[n.Name].Classes(), name) })
	})
}
