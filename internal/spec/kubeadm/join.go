package kubeadm

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// JoinInput describes a node to add to an existing cluster. It contains no secrets.
type JoinInput struct {
	// Cluster and Kubelet are the cluster's stored ClusterConfiguration and KubeletConfiguration,
	// as YAML.
	Cluster, Kubelet []byte
	// Kubernetes is the version of the node's binaries.
	Kubernetes string
	Node       clusterconfig.Node
	// Patches are those of the whole cluster. Cluster and Kubelet already include theirs.
	Patches clusterconfig.Patches
	// CgroupVersion is as in Input.
	CgroupVersion int
	// ProviderID is the node's spec.providerID. It is optional.
	ProviderID string
	// Addrs are the node's static IPs, with the primary IP family first. DualStack is true if pods
	// get both IPv4 and IPv6 addresses.
	Addrs     []netip.Addr
	DualStack bool
	// KubeadmDefaults is true if kluster's tuning is disabled for the cluster.
	KubeadmDefaults bool
	Runtime         Runtime
	// CA is the PEM-encoded cluster CA certificate.
	CA []byte
}

// Joining holds the files and commands for a node that joins a cluster.
type Joining struct {
	Node
	// Join is the "kubeadm join" configuration file for a control plane node. The caller writes it
	// when it is this node's turn, because control plane nodes join one at a time.
	Join nodespec.File
	// PatchDir is the directory with kubeadm's patches that Join names, or "".
	PatchDir string
}

// Phases of "kubeadm join" that are skipped, and why.
var (
	joinSkipAlways = []string{
		"preflight",              // kluster checked the cluster, and images are preloaded
		"kubelet-start",          // the kubelet is already configured and running
		"kubelet-wait-bootstrap", // the kubelet already has its certificate
	}
	// joinSkipFirst lists the phases postponed to a second run of "kubeadm join", after etcd has
	// joined. An API server started earlier would fail to reach etcd and back off exponentially.
	joinSkipFirst = []string{"control-plane-prepare/control-plane", "control-plane-join/mark-control-plane", "wait-control-plane"}
	// joinSkipThen lists the phases that the second "kubeadm join" skips, because the first run
	// completed them.
	joinSkipThen = []string{
		"control-plane-prepare/download-certs", "control-plane-prepare/certs", "control-plane-prepare/kubeconfig", "check-etcd", "etcd-join",
	}
)

// RenderJoin renders the files and commands for a new node. A worker gets the files that "kubeadm
// join" would write. A control plane node runs the join phases, and its etcd member starts as a
// learner.
func RenderJoin(in JoinInput) (Joining, error) {
	r, err := joinRenderer(in)
	if err != nil {
		return Joining{}, err
	}
	if r, err = r.forNode(in.Node, patches{}); err != nil {
		return Joining{}, err
	}
	node, reg, err := r.commonParts(in.Node, false, patches{})
	if err != nil {
		return Joining{}, err
	}
	out, controlPlane := Joining{Node: node}, in.Node.Role == nodespec.RoleControlPlane
	out.Files = append(out.Files, r.kubeletFiles(reg, controlPlane)...)
	if controlPlane {
		out.Commands, out.Join = r.joinCommands(), r.joinFile(reg)
		out.PatchDir = str(child(reg, "patches"), "directory")
	}
	return out, nil
}

// joinRenderer returns a renderer for an existing cluster's stored configuration.
func joinRenderer(in JoinInput) (*renderer, error) {
	r := &renderer{in: Input{
		Cluster: &clusterconfig.Cluster{Nodes: []clusterconfig.Node{in.Node}, Networking: clusterconfig.Networking{IPFamily: "ipv4"}, KubeadmDefaults: in.KubeadmDefaults},
		Addrs:   map[string][]netip.Addr{in.Node.Name: in.Addrs}, Runtimes: map[string]Runtime{in.Node.Name: in.Runtime}, CA: in.CA,
		ProviderIDs: map[string]string{in.Node.Name: in.ProviderID}, CgroupVersion: in.CgroupVersion,
	}}
	if in.DualStack {
		r.in.Cluster.Networking.IPFamily = "dual"
	}
	var err error
	if r.release, err = releaseOf(in.Kubernetes); err != nil {
		return nil, err
	}
	if r.patches, err = parsePatches(in.Patches); err != nil {
		return nil, err
	}
	for _, doc := range []struct {
		kind kind
		text []byte
		to   *object
	}{{clusterKind, in.Cluster, &r.cluster}, {kubeletKind, in.Kubelet, &r.kubelet}} {
		if err := yaml.Unmarshal(doc.text, doc.to); err != nil {
			return nil, fmt.Errorf("reading the cluster's %s: %w", doc.kind, err)
		}
		if got := str(*doc.to, "kind"); got != string(doc.kind) {
			return nil, fmt.Errorf("reading the cluster's %s: unexpected kind %q", doc.kind, got)
		}
	}
	return r, r.expandKubelet()
}

// joinCommands returns commands that wait for the node's turn to join and then run "kubeadm join"
// twice: first for etcd, and then for the rest of the control plane.
func (r *renderer) joinCommands() [][]string {
	join := func(skip []string) []string {
		skip = r.release.named(slices.Concat(skip, joinSkipAlways))
		return []string{"kubeadm", "join", "--config", nodespec.JoinFile, "--skip-phases=" + strings.Join(skip, ",")}
	}
	return [][]string{
		{"kluster-node", "await", "file", nodespec.JoinTurn},
		join(joinSkipFirst),
		join(joinSkipThen),
		{"rm", "-f", nodespec.JoinConf, nodespec.JoinFile, nodespec.JoinTurn},
	}
}

// joinFile returns the kubeadm configuration for a joining control plane node. The node discovers
// the cluster through a kubeconfig. This avoids a bootstrap token, which others could misuse.
func (r *renderer) joinFile(reg object) nodespec.File {
	doc := clone(reg)
	doc["discovery"] = object{"file": object{"kubeConfigPath": nodespec.JoinConf}}
	return nodespec.File{Path: nodespec.JoinFile, Mode: 0o600, Data: encode(r.document(joinKind, doc))}
}

// ClusterFacts are the parts of a ClusterConfiguration that are needed to add nodes.
type ClusterFacts struct {
	Kubernetes string // "v1.36.3"
	// ExternalEtcd is true if control plane nodes do not run etcd.
	ExternalEtcd bool
	// Mounted lists the read-only hostPath volumes of the control plane components.
	Mounted []string
}

// ReadCluster parses a cluster's stored ClusterConfiguration.
func ReadCluster(text []byte) (ClusterFacts, error) {
	var doc object
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return ClusterFacts{}, fmt.Errorf("reading the cluster's %s: %w", clusterKind, err)
	}
	f := ClusterFacts{Kubernetes: str(doc, "kubernetesVersion"), ExternalEtcd: child(doc, "etcd")["external"] != nil}
	for _, name := range components {
		volumes, _ := child(doc, name)["extraVolumes"].([]any)
		for _, v := range volumes {
			if o, ok := v.(object); ok && o["readOnly"] == true {
				f.Mounted = append(f.Mounted, str(o, "hostPath"))
			}
		}
	}
	return f, nil
}
