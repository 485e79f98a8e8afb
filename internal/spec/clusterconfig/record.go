package clusterconfig

import (
	"cmp"
	"encoding/json"
	"net/netip"
	"slices"
	"strings"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Record is the cluster configuration that is stored on control plane nodes and in snapshots. It is
// a persistent format, so fields may be added but never changed.
type Record struct {
	// Cluster is the configuration without patches, CAs and nodes, which have their own fields. It
	// also omits the add-ons and the "prepare" section, because those are already installed.
	Cluster     v1alpha1.Cluster `json:"cluster"`
	Patches     Patches          `json:"patches"`
	Authorities []CAFile         `json:"authorities,omitempty"`
	Nodes       []RecordedNode   `json:"nodes"`
}

// RecordedNode is the stored configuration of one node.
type RecordedNode struct {
	Name    string        `json:"name"`
	Spec    v1alpha1.Node `json:"spec"`
	Patches Patches       `json:"patches"`
}

// Record returns the configuration to store on nodes and in snapshots. Defaults such as the pod
// subnet are written out, so that a kluster release with other defaults can restore the cluster.
func (c *Cluster) Record() Record {
	file, _ := c.File() // fails only for JSON patches, which are recorded separately
	file.Nodes, file.Patches, file.CertificateAuthorities = nil, v1alpha1.Patches{}, nil
	file.Addons, file.SimulatedNodes, file.ImageFrom, file.Prepare = nil, nil, "", v1alpha1.Prepare{}
	file.Image = c.Image
	file.Runtime = c.RuntimeText()
	// An OCI runtime that is named overrides the one in a mounted file, so the default is not written out.
	if c.IsOCIChosen {
		file.OCIRuntime = c.OCIText()
	}
	file.Hardened, file.Privileged = new(c.Hardened), new(c.Privileged)
	to, is := &file.Networking, c.Networking
	to.PodSubnet, to.ServiceSubnet, to.CNI, to.KubeProxyMode = written(is.PodSubnets), written(is.ServiceSubnets), is.CNI, is.KubeProxyMode

	r := Record{Cluster: file, Patches: c.Patches, Authorities: c.CertificateAuthorities}
	for _, n := range c.Nodes {
		spec := c.fileNode(n)
		spec.Patches, spec.Taints = v1alpha1.Patches{}, []v1alpha1.Taint{}
		for _, t := range n.Taints {
			spec.Taints = append(spec.Taints, v1alpha1.Taint(t))
		}
		r.Nodes = append(r.Nodes, RecordedNode{n.Name, spec, n.Patches})
	}
	return r
}

func written(subnets []netip.Prefix) string {
	var texts []string
	for _, p := range subnets {
		texts = append(texts, p.String())
	}
	return strings.Join(texts, ",")
}

// Another returns the configuration for a new node with the given role. A control plane node copies
// the first node's configuration, because its static pods may need the same mounts.
func (r Record) Another(role nodespec.Role) RecordedNode {
	if role != nodespec.RoleControlPlane || len(r.Nodes) == 0 {
		return RecordedNode{Spec: v1alpha1.Node{Role: string(role)}}
	}
	n := r.Nodes[0]
	n.Spec.ExtraPortMappings, n.Spec.Labels, n.Spec.Devices = nil, nil, nil
	return n
}

func (r Record) withRole(role nodespec.Role) []RecordedNode {
	return slices.DeleteFunc(slices.Clone(r.Nodes), func(n RecordedNode) bool { return n.Spec.Role != string(role) })
}

// Resolve applies the flags to the stored configuration. Validation errors have type *Invalid.
func (r Record) Resolve(f Flags, o Options) (*Cluster, error) {
	var own Record // deep copy, since r may be reused for other clusters
	if err := json.Unmarshal(encode.JSON(r), &own); err != nil {
		return nil, err
	}
	p := &problems{file: "the snapshot's configuration", at: map[string]position{}, broken: map[string]bool{}}
	w := rawConfig{Cluster: own.Cluster, patches: own.Patches}
	for _, n := range own.resized(f, p) {
		w.Nodes, w.nodePatches = append(w.Nodes, n.Spec), append(w.nodePatches, n.Patches)
	}
	if f.Name != "" && f.Name != w.Name {
		w.clearHostResources()
	}
	f.Nodes, f.ControlPlanes, f.Workers = nil, nil, nil
	w.applyFlags(f, p)
	c, err := resolve(w, o, p)
	if err != nil {
		return nil, err
	}
	c.Origin = Stored
	c.CertificateAuthorities = append(c.CertificateAuthorities, own.Authorities...)
	return c, nil
}

// resized returns the stored node list, grown or shrunk to the node counts in the flags. A role
// without a count keeps its nodes.
func (r Record) resized(f Flags, p *problems) []RecordedNode {
	workers := len(r.withRole(nodespec.RoleWorker))
	if f.Nodes == nil {
		f.ControlPlanes, f.Workers = cmp.Or(f.ControlPlanes, new(len(r.Nodes)-workers)), cmp.Or(f.Workers, &workers)
	}
	var counts rawConfig
	counts.nodesFromFlags(f, p)
	var all []RecordedNode
	for _, group := range counts.Nodes {
		role := nodespec.Role(group.Role)
		all = append(all, append(r.withRole(role), slices.Repeat([]RecordedNode{r.Another(role)}, *group.Count)...)[:*group.Count]...)
	}
	if lostWorkers := workers > 0 && len(counts.Nodes) == 1; counts.shorthand || lostWorkers {
		for i, n := range all {
			all[i].Spec.Taints = slices.DeleteFunc(slices.Clone(n.Spec.Taints), func(t v1alpha1.Taint) bool { return Taint(t) == controlPlaneTaint })
		}
	}
	return all
}

// clearHostResources clears the host ports and the node subnet, so that a copy of a cluster does
// not conflict with the original.
func (w *rawConfig) clearHostResources() {
	w.Networking.NodeSubnet, w.Networking.APIServerPort = "", 0
	lists := [][]v1alpha1.PortMapping{w.Networking.LoadBalancerPorts}
	for _, n := range w.Nodes {
		lists = append(lists, n.ExtraPortMappings)
	}
	for _, ports := range lists {
		for i := range ports {
			ports[i].HostPort = 0
		}
	}
}

// fixedFields are the settings that cannot change when a snapshot is restored, because the saved
// Kubernetes objects depend on them.
var fixedFields = []struct {
	name string
	of   func(v1alpha1.Cluster) any
}{
	{"kubernetesVersion", func(c v1alpha1.Cluster) any { return c.KubernetesVersion }},
	{"hardened", func(c v1alpha1.Cluster) any { return c.Hardened != nil && *c.Hardened }},
	{"kubeadmDefaults", func(c v1alpha1.Cluster) any { return c.KubeadmDefaults != nil && *c.KubeadmDefaults }},
	{"networking.podSubnet", func(c v1alpha1.Cluster) any { return c.Networking.PodSubnet }},
	{"networking.serviceSubnet", func(c v1alpha1.Cluster) any { return c.Networking.ServiceSubnet }},
	{"networking.cni", func(c v1alpha1.Cluster) any { return c.Networking.CNI }},
	{"networking.kubeProxyMode", func(c v1alpha1.Cluster) any { return c.Networking.KubeProxyMode }},
}

// Fits checks that a snapshot with configuration r can be restored into the cluster c.
func (r Record) Fits(c *Cluster) error {
	p, asked := &problems{}, c.Record().Cluster
	for _, field := range fixedFields {
		if was, is := field.of(r.Cluster), field.of(asked); was != is {
			p.add(field.name, "keep the snapshot's value; it cannot be changed on restore", "is %v in the snapshot, not %v", was, is)
		}
	}
	return p.err()
}
