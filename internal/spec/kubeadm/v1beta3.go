package kubeadm

import (
	"fmt"
	"maps"
	"slices"
)

// Versions of kubeadm's configuration API.
const (
	v1beta3 = "v1beta3"
	v1beta4 = "v1beta4"
)

// document converts a rendered document to the API version that the cluster's kubeadm reads.
func (r *renderer) document(k kind, o object) object {
	o = headed(k, o)
	older, has := inV1beta3[k]
	if r.release.api != v1beta3 || !has {
		return o
	}
	o["apiVersion"] = "kubeadm.k8s.io/" + v1beta3
	o = eachArgs(o, func(_ string, args []arg) any { return argMap(args) })
	older(o)
	if k == clusterKind && r.tuned() {
		ensure(o, "apiServer")["timeoutForControlPlane"] = noTimeout
	}
	return o
}

// checkRepeated returns an error if a v1beta3 document repeats a flag. That API version stores
// flags in a map, so it would keep only one of the values.
func (r *renderer) checkRepeated(k kind, doc object) error {
	if _, converted := inV1beta3[k]; !converted || r.release.api != v1beta3 {
		return nil
	}
	lists := argsIn(doc)
	for _, path := range slices.Sorted(maps.Keys(lists)) {
		for _, a := range lists[path] {
			if len(slices.Compact(named(lists[path], a.name))) > 1 {
				return fmt.Errorf("%s.%s repeats the flag %s, which needs Kubernetes v1.31 or newer", k, path, a.name)
			}
		}
	}
	return nil
}

// inV1beta3 maps each kind to a function that converts a v1beta4 document to v1beta3. The function
// changes or drops the fields that differ.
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
