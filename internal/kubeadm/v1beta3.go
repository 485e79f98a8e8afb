package kubeadm

import "maps"

// Versions of kubeadm's own configuration.
const (
	v1beta3 = "v1beta3"
	v1beta4 = "v1beta4"
)

// document is what was rendered, in the form that the cluster's kubeadm reads.
func (r *renderer) document(k kind, o object) object {
	o = headed(k, o)
	older, has := inV1beta3[k]
	if r.release.api != v1beta3 || !has {
		return o
	}
	o["apiVersion"] = "kubeadm.k8s.io/" + v1beta3
	o = eachArgs(o, func(args []arg) any { return argMap(args) })
	older(o)
	if k == clusterKind && r.tuned() {
		ensure(o, "apiServer")["timeoutForControlPlane"] = noTimeout
	}
	return o
}

// inV1beta3 put what v1beta4 says otherwise, or alone, where v1beta3 has it.
var inV1beta3 = map[kind]func(object){
	initKind: func(o object) { delete(o, "timeouts") },
	joinKind: func(o object) { delete(o, "timeouts") },
	clusterKind: func(o object) {
		if o["encryptionAlgorithm"] == ecdsa {
			ensure(o, "featureGates")["PublicKeysECDSA"] = true
		}
		maps.DeleteFunc(o, func(key string, _ any) bool { return key == "encryptionAlgorithm" || key == "proxy" })
	},
}
