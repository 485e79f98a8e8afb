// Package kubeadm renders each node's kubeadm and kubelet files, without doing any I/O. Control
// plane nodes get kubeadm's configuration and commands, workers get the files that "kubeadm join"
// would write, and both get the kubelet's kubeconfig and drop-ins.
//
// Instead of joining, all control plane nodes run "kubeadm init" concurrently with a static etcd
// member list. To match the result of init and join, InitConfiguration patches apply to the first
// control plane node, and JoinConfiguration patches to every other node.
package kubeadm

import (
	"fmt"
	"net/netip"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// Input holds a cluster's configuration and the values determined during creation. Keep its
// EncryptionKey secret. EtcdToken only identifies the etcd cluster, so it is less sensitive.
type Input struct {
	Cluster *clusterconfig.Cluster
	// Addrs maps each node name to its static IPs, primary family first.
	Addrs map[string][]netip.Addr
	// APIHost is the hostname of the control plane endpoint.
	APIHost string
	// SANs are additional names and IPs for the API server certificate, such as the addresses of
	// the load balancer and the host.
	SANs []string
	// ProviderIDs maps node names to their spec.providerID. It is optional.
	ProviderIDs map[string]string
	// Runtimes maps each node name to its container runtime.
	Runtimes map[string]Runtime
	// CgroupVersion is the host's cgroup version, 1 or 2, or 0 if each node detects it at boot.
	CgroupVersion int
	// Rootless is true for a rootless container engine, whose nodes cannot set conntrack timeouts.
	Rootless bool
	// RestrictOOM is true if processes on the nodes cannot lower their oom_score_adj.
	RestrictOOM bool
	// HostCPUs and HostMemory (in bytes) are the host's capacity. Every kubelet sees this full
	// capacity, even if its node has resource limits.
	HostCPUs   int
	HostMemory int64
	// CA is the PEM-encoded cluster CA certificate.
	CA []byte
	// EtcdToken is etcd's initial-cluster-token, random per cluster.
	EtcdToken string
	// EncryptionKey encrypts Secrets in a hardened cluster. It must be EncryptionKeySize random
	// bytes.
	EncryptionKey []byte
	// Restored is true if etcd is restored from EtcdSnapshotFile.
	Restored bool
	// AwaitsVolumes is true if a restored etcd must not start until VolumesRestoredFile exists.
	AwaitsVolumes bool
}

// Runtime holds the kubeadm and kubelet settings for a node's container runtime.
type Runtime struct {
	// Socket is the CRI endpoint, such as "unix:///run/containerd/containerd.sock".
	Socket string
	// DropIn is the kubelet configuration drop-in that the runtime needs, or nil.
	DropIn []byte
	// KubeletArgs override kubeadm's kubelet flags.
	KubeletArgs map[string]string
}

// Node holds the rendered files and commands for one node.
type Node struct {
	// Files are copied into the node before it first starts.
	Files []nodespec.File
	// Commands run on the node, in order, to set up the control plane. Workers have none.
	Commands [][]string
	// Labels are the labels that a kubelet cannot set on its own Node. They are set through the API
	// after the node registers.
	Labels map[string]string
	// Annotations are set on the Node through the API after the node registers.
	Annotations map[string]string
	// WithoutDNS is true if the user skipped a phase that cluster DNS depends on.
	WithoutDNS bool
	// RepelsDNS is the key of a taint that keeps CoreDNS from the node when it registers, or "".
	RepelsDNS string
	// Gates lists the feature gates of the node's kubelet and of the components that all nodes share.
	Gates []Gate
}

// Paths on a node.
const (
	// ConfigFile is kubeadm's configuration.
	ConfigFile = nodespec.KubeadmFile
	// EtcdConfigFile is a copy of ConfigFile that also lists the etcd members. Only the etcd phase
	// uses it. The list must stay out of the configuration that kubeadm stores in the cluster, or
	// later joins would use an outdated list.
	EtcdConfigFile = "/etc/kluster/kubeadm-etcd.yaml"
	// AloneConfigFile is a copy of ConfigFile that disables leader election. It is for clusters
	// with one control plane node.
	AloneConfigFile = "/etc/kluster/kubeadm-alone.yaml"
	// DropInDir holds the kubelet's drop-ins.
	DropInDir = nodespec.KubeletDropIns
	// superAdminConf is a kubeconfig that "kubeadm init" creates but "kubeadm join" does not.
	superAdminConf = "/etc/kubernetes/super-admin.conf"
)

// Render returns the files and commands for each node, by name. Errors indicate an invalid
// configuration, such as a patch that does not apply or an unsupported version.
func Render(in Input) (map[string]Node, error) {
	r, err := newRenderer(in)
	if err != nil {
		return nil, err
	}
	nodes := map[string]Node{}
	for i, n := range in.Cluster.Nodes {
		if nodes[n.Name], err = r.node(n, i == 0); err != nil {
			return nil, fmt.Errorf("rendering kubeadm configuration for node %s: %w", n.Name, err)
		}
	}
	return nodes, nil
}
