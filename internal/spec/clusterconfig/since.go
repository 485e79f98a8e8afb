package clusterconfig

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"
)

// since lists the settings that require a minimum Kubernetes version.
var since = []struct {
	field, version, what string
	asked                func(*Cluster) bool
}{
	{"networking.kubeProxyMode", "v1.31", "the nftables mode of kube-proxy", func(c *Cluster) bool {
		return c.Networking.KubeProxyMode == "nftables" && !c.FeatureGates["NFTablesProxyMode"]
	}},
	{"featureGates", "v1.29", "the NFTablesProxyMode feature gate", func(c *Cluster) bool { return c.FeatureGates["NFTablesProxyMode"] }},
	{"addons", "v1.36", "MutatingAdmissionPolicy, which the gvisor add-on requires", func(c *Cluster) bool { return slices.Contains(c.Addons, "gvisor") }},
	{"hardened", "v1.31", "limiting anonymous requests to health endpoints", func(c *Cluster) bool { return c.Hardened }},
}

// sinceV1beta4 lists, by kind, the kubeadm configuration fields that require v1.31 or newer.
var sinceV1beta4 = map[string][]string{
	"ClusterConfiguration": {
		"apiServer.extraEnvs", "caCertificateValidityPeriod", "certificateValidityPeriod", "controllerManager.extraEnvs", "dns.disabled",
		"encryptionAlgorithm", "etcd.external.httpEndpoints", "etcd.local.extraEnvs", "proxy.disabled", "scheduler.extraEnvs",
	},
	"InitConfiguration": {"nodeRegistration.imagePullSerial"},
	"JoinConfiguration": {"nodeRegistration.imagePullSerial"},
}

// usesV1beta4 returns the first v1beta4-only field in the cluster's patches, or "".
func usesV1beta4(c *Cluster) string {
	docs := slices.Clone(c.Patches.Kubeadm)
	for _, n := range c.Nodes {
		docs = append(docs, n.Patches.Kubeadm...)
	}
	for _, doc := range docs {
		roots, err := new(budget).parseYAML([]byte(doc))
		if err != nil || len(roots) != 1 {
			continue // already reported
		}
		kind := get(roots[0], "kind").Value
		for _, field := range sinceV1beta4[kind] {
			at := roots[0]
			for key := range strings.SplitSeq(field, ".") {
				at = get(at, key)
			}
			if !isNull(at) {
				return kind + "." + field
			}
		}
	}
	return ""
}

// Lacking returns a problem for each setting that the cluster's Kubernetes version does not
// support.
func (c *Cluster) Lacking() []Problem {
	var list []Problem
	requireVersion := func(version, field, what string) {
		if c.KubernetesVersion != "" && semver.Compare(semver.MajorMinor(c.KubernetesVersion), version) < 0 {
			list = append(list, Problem{
				Field: field, Message: fmt.Sprintf("Kubernetes %s does not support %s", c.KubernetesVersion, what), Hint: "use " + version + " or newer",
			})
		}
	}
	for _, s := range since {
		if s.asked(c) {
			requireVersion(s.version, s.field, s.what)
		}
	}
	for _, n := range c.Nodes {
		choice, unknown := n.Choice()
		version := cmp.Or(n.KubernetesVersion, c.KubernetesVersion)
		if unknown != nil || version == "" { // checked elsewhere
			continue
		}
		// The versions are checked with the node image, because they depend on its source.
		if err := choice.CheckKubelet(version, nil); err != nil {
			list = append(list, Problem{Field: "runtime", Message: err.Error()})
			break
		}
	}
	if field := usesV1beta4(c); field != "" {
		requireVersion("v1.31", "patches", field)
	}
	return list
}
