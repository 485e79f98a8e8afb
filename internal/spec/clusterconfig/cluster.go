// Package clusterconfig resolves flags, a kluster.dev/v1alpha1 file or a kind file into a defaulted
// and validated Cluster. It reports all problems at once, each with its file, line and field.
package clusterconfig

import (
	"net/netip"

	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/internal/spec/naming"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Cluster is a resolved configuration. All defaults are applied except the node subnet and the API
// port, which depend on the host.
type Cluster struct {
	Name string
	// Naming determines the names of the containers and the kubeconfig context.
	Naming naming.Scheme `json:",omitempty"`
	// SharedNetwork names a network that the nodes share with other containers. If empty, the
	// cluster gets its own network.
	SharedNetwork string `json:",omitempty"`
	// KubernetesVersion is a full version such as "v1.36.3". Image, if set, overrides the default
	// image for that version. If only Image is set, the version comes from the image's label. If
	// both are set, they must agree.
	KubernetesVersion string
	Image             string
	// ImageFrom selects where the node image comes from. If empty, the fastest available source is
	// used.
	ImageFrom string `json:",omitempty"`
	// IsOCIChosen is true if the user has named the default OCI runtime.
	IsOCIChosen bool `json:",omitzero"`
	// Runtime and OCIRuntime are the defaults for nodes that do not set their own. Versions has the
	// versions that were chosen for them.
	Runtime, OCIRuntime string
	Versions            cri.Versions `json:",omitempty"`
	// Ephemeral trades durability for speed: a host power failure may corrupt the cluster.
	Ephemeral bool
	// Hardened enables stricter security, such as Secret encryption; see docs/security.md.
	Hardened bool `json:",omitempty"`
	// KubeadmDefaults turns off the tuning that docs/differences.md lists.
	KubeadmDefaults bool `json:",omitempty"`
	// Privileged runs nodes as privileged containers, with root access to the container engine's
	// host.
	Privileged bool `json:",omitempty"`
	Nodes      []Node
	Networking Networking
	Registries Registries `json:",omitzero"`
	// CertificateAuthorities are trusted by processes on the nodes, but not by pods.
	CertificateAuthorities []CAFile `json:",omitempty"`
	// Proxy is the nodes' HTTP proxy, or nil to use the host's.
	Proxy        *Proxy `json:",omitempty"`
	FeatureGates map[string]bool
	// RuntimeConfig is kube-apiserver's --runtime-config.
	RuntimeConfig map[string]string
	Patches       Patches
	// SimulatedNodes is the number of nodes that kwok simulates. They are not listed in Nodes.
	SimulatedNodes int `json:",omitempty"`
	// Addons are the names of the requested add-ons, without duplicates.
	Addons []string `json:",omitempty"`
	// Prepare lists the images, manifests and charts to install after the add-ons. Local paths are
	// always absolute, so filepath.IsAbs distinguishes them from image and chart names. Every chart
	// has a name and a namespace. Pull is nil unless it is true.
	Prepare v1alpha1.Prepare `json:",omitzero"`
	// Notes are messages for the user about how the configuration was interpreted.
	Notes []string `json:"-"`
	// Asked is the configuration as the user requested it: the file merged with the flags, without
	// defaults. Use it to read fields that need no defaults or conversion.
	Asked v1alpha1.Cluster `json:"-"`
	// Origin decides which flaws in the patches are refused.
	Origin Origin `json:"-"`
}

// Origin is where a configuration comes from.
type Origin int

const (
	// Stored is a configuration that the user cannot edit, such as a snapshot's.
	Stored Origin = iota
	// Given is a kluster file, or flags.
	Given
	// KindFile is a file in kind's format.
	KindFile
)

// Node is a resolved node. Cluster.Nodes lists control plane nodes first, and otherwise keeps the
// requested order.
type Node struct {
	Name  string // "NAME-control-plane-1"
	Role  nodespec.Role
	Image string // "" for the cluster's image
	// KubernetesVersion is the kubelet version, or "" for the cluster's version.
	KubernetesVersion string `json:",omitempty"`
	// IsOCIChosen is true if the user has named the node's OCI runtime.
	IsOCIChosen bool `json:",omitzero"`
	// Runtime and OCIRuntime are the node's container runtime and OCI runtime. Versions has the
	// versions that were chosen for them.
	Runtime, OCIRuntime string
	Versions            cri.Versions `json:",omitempty"`
	Labels              map[string]string
	// Taints are passed to kubeadm. They are nil on a schedulable control plane node.
	Taints []Taint
	// KeepExcludeLB keeps kubeadm's exclude-from-external-load-balancers label.
	KeepExcludeLB bool
	CPUs          float64
	Memory        int64 // bytes
	Mounts        []Mount
	Devices       []string `json:",omitempty"` // paths and CDI names
	Ports         []PortMapping
	Env           map[string]string
	// Patches apply to this node only, after the cluster's patches.
	Patches Patches
}

// Taint is a node taint.
type Taint struct{ Key, Value, Effect string }

// Mount is a host path mounted into a node.
type Mount struct {
	HostPath, ContainerPath  string
	ReadOnly, SELinuxRelabel bool
	Propagation              string // "", "None", "HostToContainer", "Bidirectional"
}

// PortMapping publishes a node's port on the host.
type PortMapping struct {
	ContainerPort int
	HostPort      int // 0: kluster picks a free one
	ListenAddress string
	Protocol      string // "TCP", "UDP", "SCTP"
}

// Networking holds the cluster's resolved network settings.
type Networking struct {
	// PodSubnets and ServiceSubnets hold one prefix per family, primary first.
	PodSubnets     []netip.Prefix
	ServiceSubnets []netip.Prefix
	// NodeSubnets are the subnets of the node network. If empty, kluster picks free ones.
	NodeSubnets   []netip.Prefix
	IPFamily      string // "ipv4", "ipv6", "dual"
	KubeProxyMode string // "iptables", "nftables", "ipvs", "none"
	// CNI is the pod network: "default" (built into kluster), "none", or the name of an add-on.
	CNI string
	// APIBalancer names the API load balancer (see internal/spec/loadbalancer), or is "" for the
	// default.
	APIBalancer  string `json:",omitempty"`
	LoadBalancer string // for Services: "default", "none"
	// LoadBalancerPorts are the TCP host ports that forward to LoadBalancer Services.
	LoadBalancerPorts []PortMapping
	APIServerAddress  netip.Addr
	APIServerPort     int // 0: kluster picks a free one
	// DNSSearch, if not nil, replaces the nodes' DNS search list.
	DNSSearch *[]string
}

// Patches holds the user's changes to the generated configuration of kubeadm and the runtimes.
type Patches struct {
	// Kubeadm holds YAML merge patches (RFC 7386). Each patch's "kind" field selects the document
	// to patch: InitConfiguration, ClusterConfiguration, JoinConfiguration, KubeletConfiguration or
	// KubeProxyConfiguration. The patches are already converted to v1beta4, so extraArgs is a list.
	//
	// A list in a patch replaces the original list, with two exceptions: extraArgs and
	// kubeletExtraArgs are merged by name (a null value removes the argument), and certSANs is
	// extended. JoinConfiguration applies to every node except the first control plane node.
	Kubeadm []string
	// KubeadmJSON6902 holds RFC 6902 patches, which are applied after the merge patches. A node's
	// patches are applied after the cluster's patches.
	KubeadmJSON6902 []JSON6902
	// Containerd holds TOML documents to merge into containerd's version 3 configuration.
	// ContainerdJSON6902 holds RFC 6902 patches in JSON, which are applied afterwards.
	Containerd         []string
	ContainerdJSON6902 []string
	// ContainerdSources holds Containerd as the user wrote it, for messages.
	ContainerdSources []string `json:"-"`
	// Docker holds at most one JSON merge patch for daemon.json. CRIO holds TOML documents to merge into
	// crio.conf.
	Docker []string `json:",omitempty"`
	CRIO   []string `json:",omitempty"`
}

// JSON6902 is an RFC 6902 patch for the kubeadm configuration document named by Kind. Version
// determines the form of extraArgs and kubeletExtraArgs: maps in v1beta3, lists in v1beta4.
type JSON6902 struct {
	Group, Version, Kind string
	Patch                string // JSON
}
