package kubeadm

import (
	"maps"
	"slices"
)

// A key whose content is commented out is null in YAML, and null removes a field. That may undo kluster's
// defaults, but not what the user has asked for elsewhere, such as a hardened cluster.

// asked returns the settings of an unpatched document that follow from the configuration.
func (r *renderer) asked(k kind, doc object) object {
	var keys []string
	switch k {
	case clusterKind:
		cluster := *r.in.Cluster
		cluster.KubeadmDefaults = true
		untuned := *r
		untuned.in.Cluster = &cluster
		return clone(untuned.clusterConfiguration())
	case kubeletKind:
		keys = []string{"featureGates"}
		if r.in.Cluster.Hardened {
			keys = slices.AppendSeq(keys, maps.Keys(hardenedKubelet))
		}
	case proxyKind:
		keys = []string{"featureGates", "mode"}
	case initKind, joinKind:
		keys = []string{"nodeRegistration", "localAPIEndpoint", "controlPlane"}
	}

	asked := clone(doc)
	maps.DeleteFunc(asked, func(key string, _ any) bool { return !slices.Contains(keys, key) })
	return asked
}

// keepAsked puts back into a merged document what the patch's empty values have removed of the asked settings.
func keepAsked(doc, patch, asked object) {
	for key, value := range patch {
		kept, isAsked := asked[key]
		if !isAsked || argLists[key] { // flags are removed only by name
			continue
		}

		list, isList := value.([]any)
		isEmptyList := isList && len(list) == 0 && key != "taints" // "taints: []" is kubeadm's way to untaint a node
		if value == nil || isEmptyList {
			doc[key] = kept
		} else if nested, isObject := value.(object); isObject {
			keepAsked(child(doc, key), nested, child(asked, key))
		}
	}
}
