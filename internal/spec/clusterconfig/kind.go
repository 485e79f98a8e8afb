package clusterconfig

import (
	"github.com/kluster-project/kluster/configs/v1alpha1"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
)

// kindAPIVersion is the only supported version of the kind configuration file. All its documented
// fields are supported; fromKind lists the differences in behavior.
const kindAPIVersion = "kind.x-k8s.io/v1alpha4"

type kindCluster struct {
	APIVersion      string            `json:"apiVersion"`
	Kind            string            `json:"kind"`
	Name            string            `json:"name"`
	Nodes           []kindNode        `json:"nodes"`
	Networking      kindNetworking    `json:"networking"`
	FeatureGates    map[string]bool   `json:"featureGates"`
	RuntimeConfig   map[string]string `json:"runtimeConfig"`
	Kubeadm         []string          `json:"kubeadmConfigPatches"`
	KubeadmJSON     []kindJSON6902    `json:"kubeadmConfigPatchesJSON6902"`
	Containerd      []string          `json:"containerdConfigPatches"`
	ContainerdJSONs []string          `json:"containerdConfigPatchesJSON6902"`
}

type kindNode struct {
	Role              string                 `json:"role"`
	Image             string                 `json:"image"`
	Labels            map[string]string      `json:"labels"`
	ExtraMounts       []v1alpha1.Mount       `json:"extraMounts"`
	ExtraPortMappings []v1alpha1.PortMapping `json:"extraPortMappings"`
	Kubeadm           []string               `json:"kubeadmConfigPatches"`
	KubeadmJSON       []kindJSON6902         `json:"kubeadmConfigPatchesJSON6902"`
}

type kindNetworking struct {
	IPFamily          string    `json:"ipFamily"`
	APIServerPort     int       `json:"apiServerPort"`
	APIServerAddress  string    `json:"apiServerAddress"`
	PodSubnet         string    `json:"podSubnet"`
	ServiceSubnet     string    `json:"serviceSubnet"`
	DisableDefaultCNI bool      `json:"disableDefaultCNI"`
	KubeProxyMode     string    `json:"kubeProxyMode"`
	DNSSearch         *[]string `json:"dnsSearch"`
}

// fromKind converts a kind file to an unresolved configuration. It differs from kind as follows:
//   - The default cluster name is kluster.
//   - A kindest/node image only selects the Kubernetes version.
//   - Without workers, all control plane nodes are schedulable.
//   - Port -1 means a free port that kluster picks once and keeps.
//   - A kubeadm patch for an older API version is applied unless a patch for a newer one exists.
//   - A patch with an unknown "kind" field is an error instead of being ignored.
func fromKind(k kindCluster, p *problems) rawConfig {
	w := rawConfig{kind: true}
	w.Name, w.FeatureGates, w.RuntimeConfig = k.Name, k.FeatureGates, k.RuntimeConfig
	w.Networking = kindNetwork(k.Networking)
	w.patches = kindPatches(k.Kubeadm, k.KubeadmJSON, "", p)
	w.patches.Containerd, w.patches.ContainerdSources = containerdPatches(numbered(k.Containerd, "containerdConfigPatches"), p)
	w.patches.ContainerdJSON6902 = containerdJSONPatches(numbered(k.ContainerdJSONs, "containerdConfigPatchesJSON6902"), p)
	for i, n := range k.Nodes {
		w.Nodes = append(w.Nodes, v1alpha1.Node{
			Role: n.Role, Image: n.Image, Labels: n.Labels,
			ExtraMounts: n.ExtraMounts, ExtraPortMappings: n.ExtraPortMappings,
		})
		w.nodePatches = append(w.nodePatches, kindPatches(n.Kubeadm, n.KubeadmJSON, item("nodes", i), p))
	}
	return w
}

func kindNetwork(k kindNetworking) v1alpha1.Networking {
	cni := ""
	if k.DisableDefaultCNI {
		cni = nodespec.NoNetwork
	}
	return v1alpha1.Networking{
		PodSubnet: k.PodSubnet, ServiceSubnet: k.ServiceSubnet, IPFamily: k.IPFamily,
		KubeProxyMode: k.KubeProxyMode, CNI: cni,
		APIServerAddress: k.APIServerAddress, APIServerPort: k.APIServerPort, DNSSearch: k.DNSSearch,
	}
}

// kindPatches parses the kubeadm patches of the cluster (path "") or of a node.
func kindPatches(merge []string, json []kindJSON6902, path string, p *problems) Patches {
	return Patches{
		Kubeadm:         kubeadmPatches(numbered(merge, child(path, "kubeadmConfigPatches")), p),
		KubeadmJSON6902: kubeadmJSONPatches(json, child(path, "kubeadmConfigPatchesJSON6902"), p),
	}
}
