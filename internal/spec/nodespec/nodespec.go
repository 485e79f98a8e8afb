package nodespec

import (
	"net/netip"
	"strings"
)

// Labels on containers, volumes, networks and images.
const (
	// LabelCluster holds the cluster name. Every object of a cluster has it.
	LabelCluster = "io.kluster.cluster"
	// LabelCreation holds a random ID that is unique to each attempt to create a cluster. A
	// rollback uses it to remove only the objects of its own attempt.
	LabelCreation = "io.kluster.creation"
	// LabelCreator identifies the process that created the object; see cluster.Creator.
	LabelCreator = "io.kluster.creator"
	// LabelRole holds a Role.
	LabelRole = "io.kluster.role"
	// LabelNode holds a node's name. It is set on the node and on the objects that belong to it.
	LabelNode = "io.kluster.node"
	// LabelSpec is set on each node. It holds the settings that later commands need (version, API
	// port, subnets) as JSON. It contains no secrets.
	LabelSpec = "io.kluster.spec"
	// LabelManifest, on images, holds a Manifest as JSON.
	LabelManifest = "io.kluster.manifest"
	// LabelProtocol, on images, holds the Protocol version of the image's kluster-node.
	LabelProtocol = "io.kluster.protocol"
	// LabelLayers, on node images, is a JSON map from directory to layer diff ID. It lets kluster
	// mount just the layer that contains preloaded images or a large binary.
	LabelLayers = "io.kluster.layers"
	// LabelKubernetes, on images, holds the Kubernetes version, such as "v1.36.3".
	LabelKubernetes = "io.kluster.kubernetes"
)

// ImageRepository is the repository for node images, as in
// "kluster/node:v1.36.3-0123456789ab".
const ImageRepository = "kluster/node"

// Protocol is the version of the node configuration format and file paths in this package. kluster
// and the kluster-node binary in a node image must agree on it.
const Protocol = 6

// Role is the purpose of a container that kluster creates, such as worker or load balancer.
type Role string

// Container roles. Those from RoleRegistry onward are helper containers, not cluster members.
const (
	RoleControlPlane Role = "control-plane"
	RoleWorker       Role = "worker"
	RoleLoadBalancer Role = "load-balancer"
	// RoleRegistry is a registry that serves images to the nodes.
	RoleRegistry Role = "registry"
	// RoleLock is a container that serves as a lock while a command changes the cluster's nodes. It
	// is never started.
	RoleLock Role = "lock"
	// RoleFault is a container that is never started and only records an injected fault. It is used
	// for faults that must be reverted from outside the affected nodes.
	RoleFault Role = "fault"
	// RolePort forwards a host port to the cluster's Services.
	RolePort Role = "port"
)

// Ports.
const (
	// APIPort is the port of the node-local proxy and the load balancer. It cannot be 6443, because
	// kube-apiserver already listens on that port on every address.
	APIPort = 16443
	// APIServerPort is the port of kube-apiserver itself.
	APIServerPort = 6443
	// EtcdPort is the port on which etcd serves clients.
	EtcdPort = 2379
	// MirrorsPort is the port of the registry mirror proxy, which listens on 127.0.0.1. The proxy
	// serves container runtimes that have no mirror setting of their own.
	MirrorsPort = 16444
	// HostNamePort is the first UDP port on which a node answers queries for HostName.
	HostNamePort = 16445
	// FirstServicePort is the start of the load balancer's port range for LoadBalancer Services.
	FirstServicePort = 20000
)

// InternalDomain is the DNS suffix of services that are shared between clusters. Requests to these
// names bypass HTTP proxies.
const InternalDomain = ".kluster.internal"

// HostName resolves to the host in nodes and pods.
const HostName = "host" + InternalDomain

// Paths in a node.
const (
	// NodeFile holds the Node as JSON. It is copied in before the node first starts.
	NodeFile = "/etc/kluster/node.json"
	// ManifestFile holds the updated Manifest after software is installed on the node.
	ManifestFile = "/etc/kluster/manifest.json"
	// RecordFile holds the configuration that the cluster was created with. It is stored on control
	// plane nodes and used for snapshots.
	RecordFile = "/etc/kluster/cluster.json"
	// KubeadmFile is the node's kubeadm configuration.
	KubeadmFile = "/etc/kluster/kubeadm.yaml"
	// ReadyFile is written on every control plane node when cluster creation succeeds. A cluster
	// without it is incomplete.
	ReadyFile = "/etc/kluster/created"
	// BootedFile is written once systemd and the container runtime are up. It is a regular file on
	// the root filesystem, so kluster can read it without "docker exec". On cgroup v2, an exec
	// breaks the node's cgroup hierarchy if it runs before systemd has moved to its own cgroup.
	BootedFile = "/etc/kluster/booted"
	// BootstrapFile holds the commands that bootstrap a control plane node, as a JSON array of
	// argument lists. BootstrapResult holds their result.
	BootstrapFile   = "/etc/kluster/bootstrap.json"
	BootstrapResult = "/etc/kluster/bootstrapped.json"
	// JoinFile is the "kubeadm join" configuration of a new control plane node, and JoinConf is its
	// discovery kubeconfig. JoinTurn is an empty file, written last, that tells the node to join. All
	// three files are removed afterwards.
	JoinFile = "/etc/kluster/join.yaml"
	JoinConf = "/etc/kluster/join.conf"
	JoinTurn = "/etc/kluster/join"
	// JoinedFile is written on a node once it has been added to a cluster successfully.
	JoinedFile = "/etc/kluster/joined"
	// StoreDir holds the preloaded images in the node image's read-only layers, with one directory
	// per runtime ("/opt/kluster/store/containerd").
	StoreDir = "/opt/kluster/store"
	// SnapshotStoreDir is like StoreDir, but holds the container images restored from a snapshot. A
	// runtime's subdirectory is used only if it contains the file SnapshotStoreMark.
	SnapshotStoreDir  = "/opt/kluster/snapshot"
	SnapshotStoreMark = ".complete"
	// NetworkFile holds the node's pod CIDRs as PodRanges JSON. The pod network service writes it
	// for the CNI plugin.
	NetworkFile = "/run/kluster/pod-ranges.json"
	// PolicySocket is the Unix socket that tells the IPAM plugin when a new pod's NetworkPolicies are
	// enforced. The socket and the marker file PolicyMark exist only while the cluster has
	// NetworkPolicies. Only the marker file survives a node restart.
	PolicySocket = "/run/kluster/policy.sock"
	PolicyMark   = "/var/lib/kluster/policies"
	// BootRecord holds the timings of kluster-node's steps during the last boot, as one JSON object
	// per line: name, start, end, error.
	BootRecord = "/run/kluster/boot-steps.jsonl"
	// NodeBinary is the binary built from cmd/kluster-node. It is the image's entrypoint ("init")
	// and also runs under other names through symlinks.
	NodeBinary = "/usr/local/bin/kluster-node"
	// KubeletConf is the kubelet's kubeconfig, in kubeadm's location.
	KubeletConf = "/etc/kubernetes/kubelet.conf"
	// KubeletDropIns is the kubelet's drop-in directory. RuntimeDropIn holds the settings that are
	// specific to the container runtime.
	KubeletDropIns = "/etc/kubernetes/kubelet.conf.d"
	RuntimeDropIn  = KubeletDropIns + "/05-runtime.conf"
	// AuthoritiesDir is Debian's directory for additional trusted CA certificates, stored as PEM
	// files named NAME.crt.
	AuthoritiesDir = "/usr/local/share/ca-certificates"
	// MirrorsDir holds the node's registry mirrors, as JSON files that each contain a []Mirror.
	// Mirrors are tried in file name order.
	MirrorsDir = "/etc/kluster/mirrors.d"
	// MirrorsTrusted is the directory that holds the CA certificate of the node's registry mirror
	// proxy. Runtimes that use the proxy trust this CA in addition to the system CAs.
	MirrorsTrusted   = "/run/kluster/mirrors/trusted"
	MirrorsAuthority = MirrorsTrusted + "/kluster-mirrors.pem"
	// BalancerManifests is the kustomization directory for MetalLB, which implements Services of
	// type LoadBalancer.
	BalancerManifests = "/usr/local/share/kluster/metallb"
	// AdminConf is kubeadm's admin kubeconfig, on control plane nodes.
	AdminConf = "/etc/kubernetes/admin.conf"
	// ManifestsDir is kubeadm's directory for the manifests of static pods.
	ManifestsDir = "/etc/kubernetes/manifests"
	// CheckpointDir is the directory in which a node stores checkpoints.
	CheckpointDir = "/var/lib/kubelet/kluster-checkpoints"
	// LoadBalancerConfig is the HAProxy configuration file in the load balancer.
	LoadBalancerConfig = "/etc/haproxy/haproxy.cfg"
)

// Volumes lists the write-heavy directories of a node, which are mounted as volumes. The PVC
// directory also needs a volume because nested clusters run overlayfs in PVCs, and overlayfs does
// not work on top of overlayfs. Container runtimes list their own volumes in package cri.
var Volumes = []string{"/var/lib/kubelet", "/var/lib/etcd", "/var/log", "/var/local-path-provisioner"}

// Special values of Node.CNI. Any other value is the name of a CNI add-on.
const (
	OwnNetwork = "default" // kluster's built-in network
	NoNetwork  = "none"    // the user may install a CNI plugin
)

// AddonNetwork returns the name of the add-on that provides the given pod network, or "" if no
// add-on does.
func AddonNetwork(cni string) string {
	if cni == OwnNetwork || cni == NoNetwork {
		return ""
	}
	return cni
}

// File is a root-owned file to copy into a node before it first starts.
type File struct {
	Path string // absolute
	Mode uint32 // permission bits
	Data []byte
	Link string // symlink target; if set, Mode and Data are ignored
}

// Node is the configuration that a node reads at boot. It contains no secrets.
type Node struct {
	Protocol int    `json:"protocol"`
	Cluster  string `json:"cluster"`
	Name     string `json:"name"`
	Role     Role   `json:"role"`
	Runtime  string `json:"runtime"`
	// OCIRuntime is the OCI runtime for containers, or "" for the container runtime's default.
	OCIRuntime string `json:"ociRuntime,omitempty"`
	// IsOCIChosen is true if the user has named OCIRuntime, which may be the default.
	IsOCIChosen bool `json:"ociRuntimeChosen,omitempty"`
	// Addrs are the node's fixed addresses, the primary family first.
	Addrs []netip.Addr `json:"addrs"`
	// APIHost is the hostname of the cluster's API endpoint. It resolves to 127.0.0.1 (or ::1) on
	// every node.
	APIHost string `json:"apiHost"`
	// APIServers lists the "host:port" of every kube-apiserver. The node-local proxy forwards to
	// them, and prefers the server on its own node.
	APIServers []string `json:"apiServers"`
	// PodSubnets and ServiceSubnets are the cluster's CIDRs, the primary family first.
	PodSubnets     []netip.Prefix `json:"podSubnets"`
	ServiceSubnets []netip.Prefix `json:"serviceSubnets"`
	// CNI is the pod network that the node was created for: OwnNetwork, NoNetwork or the name of an
	// add-on.
	CNI string `json:"cni"`
	// APIBalancer names the load balancer implementation (see internal/spec/loadbalancer), or is ""
	// for the default.
	APIBalancer string `json:"apiBalancer,omitempty"`
	// VirtualAddr is the virtual IP of the API server, which moves between control plane nodes. It
	// is the zero value if there is none.
	VirtualAddr netip.Addr `json:"virtualAddr,omitzero"`
	// HostAddr is the host's address, if the node's gateway does not belong to the host.
	HostAddr netip.Addr `json:"hostAddr,omitzero"`
	// CNIFile is the name of the CNI configuration file, or "" for the default.
	CNIFile string `json:"cniFile,omitempty"`
	// BalancerAddrs are the address pools for Services of type LoadBalancer. The list is empty if
	// kluster does not implement such Services for this cluster.
	BalancerAddrs []AddrRange `json:"balancerAddrs,omitempty"`
	// BalancerYields is true if MetalLB must give way to cloud-provider-kind, which finds the cluster
	// by kind's labels.
	BalancerYields bool `json:"balancerYields,omitempty"`
	// DNSSearch, if not nil, replaces the search list of resolv.conf.
	DNSSearch []string `json:"dnsSearch,omitempty"`
	// KeepDNSSearch keeps resolv.conf's search list. It is true if the user did not set DNSSearch.
	KeepDNSSearch bool `json:"keepDNSSearch"`
	// MissingCaps are the Linux capabilities that the container engine could not grant to the node.
	// The node adapts its container runtime's configuration to work without them.
	MissingCaps []string `json:"missingCaps,omitempty"`
	// PauseImage is the sandbox image of every pod, as kubeadm names it
	// ("registry.k8s.io/pause:3.10.2").
	PauseImage string `json:"pauseImage,omitempty"`
	// RuntimePatches are TOML documents to merge into containerd's configuration, and RuntimeJSONPatches
	// are RFC 6902 patches for it. DockerPatches are JSON merge patches for daemon.json, and CRIOPatches are
	// TOML documents to merge into crio.conf. A node has all of them, because it may switch runtimes later.
	RuntimePatches     []string `json:"runtimePatches,omitempty"`
	RuntimeJSONPatches []string `json:"runtimeJSONPatches,omitempty"`
	DockerPatches      []string `json:"dockerPatches,omitempty"`
	CRIOPatches        []string `json:"crioPatches,omitempty"`
	// RuntimePatchSources holds RuntimePatches as the user wrote them, for messages. It may be incomplete.
	RuntimePatchSources []string `json:"runtimePatchSources,omitempty"`
	// KubeadmDefaults makes the node use kubeadm's default settings instead of kluster's tuned
	// ones.
	KubeadmDefaults bool `json:"kubeadmDefaults,omitempty"`
	// SelfSignedKubelet is true if the kubelet signs its own serving certificate, as it does by
	// default with kubeadm.
	SelfSignedKubelet bool `json:"selfSignedKubelet,omitempty"`
	// Mounts are the paths at which the user mounted files and directories.
	Mounts []string `json:"mounts,omitempty"`
}

// Base names of the files in MirrorsDir, in the order in which their mirrors are tried.
const (
	MirrorsOfCluster = "10-cluster"
	MirrorsOfUser    = "20-user"
	MirrorsOfCaches  = "30-caches"
)

// Mirror lists the mirrors of one registry.
type Mirror struct {
	// Of names the registry being mirrored, as in image references: "docker.io" or
	// "registry.example:5000". The default port, 443, is omitted.
	Of string `json:"of"`
	// Endpoints are the mirror URLs, such as "http://cache.example:5000". They are tried in order
	// before the registry itself. If a URL has a path, the path is prepended to repository names.
	// For example, "https://mirror.example/hub" turns "library/nginx" into "hub/library/nginx".
	Endpoints []string `json:"endpoints"`
}

// AddrRange is an inclusive range of addresses in one IP family.
type AddrRange struct {
	First netip.Addr `json:"first"`
	Last  netip.Addr `json:"last"`
}

// String returns "FIRST-LAST".
func (r AddrRange) String() string { return r.First.String() + "-" + r.Last.String() }

// PodRanges holds a node's pod CIDRs and MTU for the CNI plugin. It is stored in NetworkFile.
type PodRanges struct {
	Ranges []netip.Prefix `json:"ranges"`
	MTU    int            `json:"mtu"`
}

// Manifest describes the contents of a node image.
type Manifest struct {
	Kubernetes string            `json:"kubernetes"` // "v1.36.3"
	Arch       string            `json:"arch"`
	Runtimes   []string          `json:"runtimes"`
	Recipe     string            `json:"recipe"` // digest of all inputs, "sha256:..."
	Components []ComponentRecord `json:"components"`
	Packages   []PackageRecord   `json:"packages"` // Debian packages in the base image
	Images     []ImageRecord     `json:"images"`   // preloaded container images
	// UserImages lists the images of --preload. They are not in Images, so that they count as loaded
	// images, which follow runtime swaps, new nodes and snapshots.
	UserImages []ImageRecord `json:"userImages,omitempty"`
	// Unavailable lists the URLs and image references that could not be downloaded. Those artifacts
	// were built from source instead.
	Unavailable []string `json:"unavailable,omitempty"`
	// KubeadmDefaults is true if the node image supports --kubeadm-defaults.
	KubeadmDefaults bool `json:"kubeadmDefaults,omitempty"`
	// ChosenVersions maps the runtimes' products, such as "containerd", to the full versions that the user
	// chose instead of the defaults.
	ChosenVersions map[string]string `json:"chosenVersions,omitempty"`
	// ConfiguresVersions is true if kluster-node configures a runtime according to its version.
	ConfiguresVersions bool `json:"configuresVersions,omitempty"`
	// PatchesAllRuntimes is true if kluster-node applies Node.DockerPatches and Node.CRIOPatches.
	PatchesAllRuntimes bool `json:"patchesAllRuntimes,omitempty"`
	// AdoptsImages is true if the image's binaries support cri.Store.AdoptCommand.
	AdoptsImages bool `json:"adoptsImages,omitempty"`
}

// ComponentRecord describes one binary in the image.
type ComponentRecord struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Source  string `json:"source"` // "module example.com/x@v1", "release URL", "debian", "file"
	Digest  string `json:"digest"` // "sha256:..." of the binary or its layer
	// Differs describes how the binary differs from the upstream release. If this field is set,
	// Version ends in "+kluster".
	Differs string `json:"differs,omitempty"`
}

// UserNamespaceGate is the kubelet feature gate that a node turns on if it runs in a user namespace.
const UserNamespaceGate = "KubeletInUserNamespace"

// Modified is the version suffix of a binary that kluster built with changes from upstream.
const Modified = "+kluster"

// Release returns the upstream version that a component's version is based on.
func Release(version string) string { return strings.TrimSuffix(version, Modified) }

// PackageRecord is one Debian package.
type PackageRecord struct {
	Name    string `json:"name"`
	Version string `json:"version"`
}

// ImageRecord is one preloaded container image.
type ImageRecord struct {
	Ref    string `json:"ref"` // "registry.k8s.io/pause:3.10.2"
	Digest string `json:"digest"`
	Size   int64  `json:"size"` // bytes, unpacked
	// Upstream is the image's digest in its upstream registry, and ID is the digest of its config.
	// Both are set only for images that were pulled rather than built.
	Upstream string `json:"upstream,omitempty"`
	ID       string `json:"id,omitempty"`
	// Without lists the container runtimes for which the image is not preloaded. Nodes that use
	// those runtimes pull the image instead.
	Without []string `json:"without,omitempty"`
}

// PullRecordsDir holds a record for each image that the kubelet has pulled, since Kubernetes v1.35.
const PullRecordsDir = "/var/lib/kubelet/image_manager/pulled"
