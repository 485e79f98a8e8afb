package kubeadm

import (
	"maps"
	"strings"
)

// takeRestrictedLabels returns the labels that a kubelet may not set on its own Node, and puts the
// rest in --node-labels. It considers both the given labels and those already in that flag.
func takeRestrictedLabels(registration object, wanted map[string]string) map[string]string {
	all := map[string]string{}
	maps.Copy(all, wanted)
	args, ok := argsOf(registration["kubeletExtraArgs"])
	if !ok {
		return all
	}
	if flag, ok := valueOf(args, "node-labels"); ok {
		for pair := range strings.SplitSeq(flag, ",") {
			if k, v, _ := strings.Cut(pair, "="); k != "" {
				all[k] = v
			}
		}
		args = without(args, map[string]bool{"node-labels": true})
	}
	restricted := map[string]string{}
	for k, v := range all {
		if !kubeletMaySet(k) {
			restricted[k] = v
			delete(all, k)
		}
	}
	if len(all) > 0 {
		args = append(args, arg{"node-labels", JoinPairs(all)})
	}
	registration["kubeletExtraArgs"] = argList(args)
	return restricted
}

// kubeletLabels are the labels with reserved prefixes that a kubelet may set
// (k8s.io/kubelet/pkg/apis, well_known_labels.go).
var kubeletLabels = map[string]bool{
	"kubernetes.io/hostname":                   true,
	"kubernetes.io/os":                         true,
	"kubernetes.io/arch":                       true,
	"node.kubernetes.io/instance-type":         true,
	"topology.kubernetes.io/zone":              true,
	"topology.kubernetes.io/region":            true,
	"failure-domain.beta.kubernetes.io/zone":   true,
	"failure-domain.beta.kubernetes.io/region": true,
	"beta.kubernetes.io/instance-type":         true,
	"beta.kubernetes.io/os":                    true,
	"beta.kubernetes.io/arch":                  true,
}

// kubeletMaySet reports whether a kubelet may set a label on its own Node. Only a few kubernetes.io
// and k8s.io labels are allowed.
func kubeletMaySet(key string) bool {
	ns, _, ok := strings.Cut(key, "/")
	if !ok || kubeletLabels[key] || within(ns, "kubelet.kubernetes.io") || within(ns, "node.kubernetes.io") {
		return true
	}
	return !within(ns, "kubernetes.io") && !within(ns, "k8s.io")
}

// within reports whether the label prefix ns equals the given domain or is a subdomain of it.
func within(ns, domain string) bool {
	return ns == domain || strings.HasSuffix(ns, "."+domain)
}
