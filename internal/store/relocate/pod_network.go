package relocate

// PodNetworkState maps the etcd key prefixes under which Calico and Cilium record the addresses and
// identities of running pods to the names of their CRDs. Such a record is wrong once its pod has
// started again.
var PodNetworkState = map[string]string{
	"crd.projectcalico.org/blockaffinities/": "blockaffinities.crd.projectcalico.org",
	"crd.projectcalico.org/ipamblocks/":      "ipamblocks.crd.projectcalico.org",
	"crd.projectcalico.org/ipamhandles/":     "ipamhandles.crd.projectcalico.org",
	"cilium.io/ciliumendpoints/":             "ciliumendpoints.cilium.io",
	"cilium.io/ciliumidentities/":            "ciliumidentities.cilium.io",
	"cilium.io/ciliumnodes/":                 "ciliumnodes.cilium.io",
}

// PodNetworkAnnotations are the annotations in which Calico records a pod's sandbox and addresses.
var PodNetworkAnnotations = []string{"cni.projectcalico.org/containerID", "cni.projectcalico.org/podIP", "cni.projectcalico.org/podIPs"}
