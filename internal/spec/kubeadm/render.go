package kubeadm

import (
	"fmt"
	"slices"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// renderer holds the configuration that all nodes share.
type renderer struct {
	in            Input
	release       release
	patches       patches
	cluster       object // ClusterConfiguration, patched
	kubelet       object // KubeletConfiguration, patched
	expanded      object // KubeletConfiguration with kubeadm's defaults
	proxy         object // KubeProxyConfiguration, patched; nil without kube-proxy
	controlPlanes []clusterconfig.Node
	dropIns       []nodespec.File // one node's kubelet drop-ins; see forNode
	nodeKubelet   object          // KubeletConfiguration with one node's patches
}

// newRenderer renders the cluster-wide documents. As in a cluster built with "kubeadm join", these
// documents come from the first control plane node, so that node's patches affect all nodes.
func newRenderer(in Input) (*renderer, error) {
	r := &renderer{in: in}
	var err error
	if r.release, err = releaseOf(in.Cluster.KubernetesVersion); err != nil {
		return nil, err
	}
	for _, n := range in.Cluster.Nodes {
		if len(in.Addrs[n.Name]) == 0 {
			return nil, fmt.Errorf("node %s has no address", n.Name)
		}
		if in.Runtimes[n.Name].Socket == "" {
			return nil, fmt.Errorf("node %s has no container runtime", n.Name)
		}
		if n.Role == nodespec.RoleControlPlane {
			r.controlPlanes = append(r.controlPlanes, n)
		}
	}
	if len(r.controlPlanes) == 0 || in.Cluster.Nodes[0].Role != nodespec.RoleControlPlane {
		return nil, fmt.Errorf("the first node of cluster %s is not a control plane", in.Cluster.Name)
	}
	if n := len(in.EncryptionKey); in.Cluster.Hardened && n != EncryptionKeySize {
		return nil, fmt.Errorf("the Secret encryption key has %d bytes, expected %d", n, EncryptionKeySize)
	}
	if r.patches, err = parsePatches(in.Cluster.Patches); err != nil {
		return nil, err
	}
	return r, r.renderShared()
}

func (r *renderer) renderShared() (err error) {
	first, err := parsePatches(r.controlPlanes[0].Patches)
	if err != nil {
		return fmt.Errorf("node %s: %w", r.controlPlanes[0].Name, err)
	}
	if r.cluster, err = r.patched(clusterKind, r.clusterConfiguration(), first); err != nil {
		return err
	}
	r.restoreRequired(r.cluster)
	if r.kubelet, err = r.patched(kubeletKind, r.kubeletConfiguration(), first); err != nil {
		return err
	}
	if r.in.Cluster.Networking.KubeProxyMode != "none" {
		if r.proxy, err = r.patched(proxyKind, r.proxyConfiguration(), first); err != nil {
			return err
		}
	}
	return r.expandKubelet()
}

// patched returns doc with the cluster's patches and then the node's patches applied.
func (r *renderer) patched(k kind, doc object, node patches) (object, error) {
	asked := r.asked(k, doc)
	doc, err := r.patches.apply(k, doc, asked)
	if err != nil {
		return nil, err
	}
	if doc, err = node.apply(k, doc, asked); err != nil {
		return nil, err
	}
	r.keepCgroupfs(doc)
	return doc, r.checkRepeated(k, doc)
}

// keepCgroupfs undoes patches of the kubelet's cgroup driver. On cgroup v1, nodes are set up only for cgroupfs.
func (r *renderer) keepCgroupfs(doc object) {
	if r.in.CgroupVersion != 1 {
		return
	}
	if doc["cgroupDriver"] != nil {
		doc["cgroupDriver"] = "cgroupfs"
	}
	node := child(doc, "nodeRegistration")
	args, _ := argsOf(node["kubeletExtraArgs"])
	if _, isSet := valueOf(args, "cgroup-driver"); isSet {
		node["kubeletExtraArgs"] = argList(override(args, []arg{{"cgroup-driver", "cgroupfs"}}))
	}
}

func (r *renderer) node(n clusterconfig.Node, first bool) (Node, error) {
	own, err := parsePatches(n.Patches)
	if err != nil {
		return Node{}, err
	}
	if first {
		own.merges = slices.DeleteFunc(own.merges, func(m mergePatch) bool { return m.kind == kubeletKind })
		own.json = slices.DeleteFunc(slices.Clone(own.json), func(j clusterconfig.JSON6902) bool { return kind(j.Kind) == kubeletKind })
	}
	if r, err = r.forNode(n, own); err != nil {
		return Node{}, err
	}
	out, reg, err := r.commonParts(n, first, own)
	if err != nil {
		return Node{}, err
	}
	if n.Role == nodespec.RoleControlPlane {
		r.controlPlane(&out, reg, first)
		if r.in.Restored {
			out.Commands = slices.Insert(out.Commands, 1, r.restoreEtcd(n.Name)...) // after the certificates
		}
	} else {
		out.Files = append(out.Files, r.kubeletFiles(reg, false)...)
	}
	return out, nil
}

// commonParts renders the kubelet files, labels and annotations that every node needs. It also
// returns the node's InitConfiguration or JoinConfiguration.
func (r *renderer) commonParts(n clusterconfig.Node, first bool, own patches) (out Node, reg object, err error) {
	out.Files = slices.Clone(r.dropIns)
	if reg, err = r.registration(n, first, own); err != nil {
		return out, nil, err
	}
	out.Gates = r.gatesOf(n, reg)
	out.RepelsDNS = r.taintAgainstDNS(child(reg, "nodeRegistration"))
	out.Labels = takeRestrictedLabels(child(reg, "nodeRegistration"), n.Labels)
	if !first && !r.instanceConfig() {
		out.Annotations = map[string]string{criSocketAnnotation: str(child(reg, "nodeRegistration"), "criSocket")}
	}
	conf, err := r.kubeletConf(n, first)
	out.Files = append(out.Files, conf)
	return out, reg, err
}
