package reset

import (
	"maps"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kluster-project/kluster/internal/store/relocate"
)

// A pod gets a new address whenever it starts again, and keeps it across a reset. Restoring the pod
// network's records would therefore mark addresses as free that are in use.

// networkState maps the key prefixes of such records to their CRDs. It includes those in which MetalLB
// notes the node that announces a Service, because it replaces them whenever the Service's pods restart.
var networkState = func() map[string]string {
	all := maps.Clone(relocate.PodNetworkState)
	all["metallb.io/servicel2statuses/"] = "servicel2statuses.metallb.io"
	return all
}()

// isNetworkState reports whether o is such a record. If the checkpoint lacks its CRD, the pod network
// itself is new, and its records go with it.
func (b *baseline) isNetworkState(o *object) bool {
	for prefix, crd := range networkState {
		if o.is(prefix) {
			return b.state[crds+crd] != nil
		}
	}
	return false
}

// keepNetworkState replaces the saved records in the values for a hard reset with the live ones.
func (b *baseline) keepNetworkState(values map[string][]byte, live state) {
	for prefix, crd := range networkState {
		if b.state[crds+crd] == nil || live[crds+crd] == nil {
			continue
		}
		maps.DeleteFunc(values, func(key string, _ []byte) bool { return hasPrefix(key, prefix) })
		for _, o := range live.under(prefix) {
			values[o.key] = o.stored
		}
	}
}

// setNetworkAnnotations replaces the pod network's annotations of a pod with those in from.
func setNetworkAnnotations(pod *unstructured.Unstructured, from map[string]string) {
	all := pod.GetAnnotations()
	if all == nil {
		all = map[string]string{}
	}
	for _, name := range relocate.PodNetworkAnnotations {
		delete(all, name)
		if value, ok := from[name]; ok {
			all[name] = value
		}
	}
	if len(all) == 0 {
		all = nil
	}
	pod.SetAnnotations(all)
}
