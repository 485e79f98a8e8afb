package kubeadm

import (
	"slices"
	"strings"
)

// uninitializedTaint stays on the node of a kubelet with an external cloud provider until a cloud
// controller removes it.
const uninitializedTaint = "node.cloudprovider.kubernetes.io/uninitialized:NoSchedule"

// dnsTolerates lists the keys of the taints that kubeadm's CoreDNS tolerates.
var dnsTolerates = []string{"CriticalAddonsOnly", "node-role.kubernetes.io/control-plane"}

// initialTaints returns the taints that a patched nodeRegistration results in, as "key=value:effect".
func (r *renderer) initialTaints(node object) []string {
	args, _ := argsOf(node["kubeletExtraArgs"])
	registered, isSet := valueOf(args, "register-with-taints")
	if !isSet {
		registered = taintFlag(r.kubelet["registerWithTaints"])
	}
	taints := strings.Split(taintFlag(node["taints"])+","+registered, ",")
	if provider, _ := valueOf(args, "cloud-provider"); provider == "external" {
		taints = append(taints, uninitializedTaint)
	}
	return taints
}

func (r *renderer) taintAgainstDNS(node object) string {
	for _, taint := range r.initialTaints(node) {
		pair, effect, _ := strings.Cut(taint, ":")
		key, _, _ := strings.Cut(pair, "=")
		repels := effect == "NoSchedule" || effect == "NoExecute"
		if repels && !slices.Contains(dnsTolerates, key) {
			return key
		}
	}
	return ""
}
