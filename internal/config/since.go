package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/internal/cri"
)

// since are settings for what Kubernetes has since a minor version, of those that some version
// in the table of components lacks.
var since = []struct {
	field, version, what string
	asked                func(*Cluster) bool
}{
	{"networking.kubeProxyMode", "v1.31", "nftables mode of kube-proxy", func(c *Cluster) bool {
		return c.Networking.KubeProxyMode == "nftables" && !c.FeatureGates["NFTablesProxyMode"]
	}},
	{"featureGates", "v1.29", "feature gate NFTablesProxyMode", func(c *Cluster) bool { return c.FeatureGates["NFTablesProxyMode"] }},
	{"addons", "v1.36", "MutatingAdmissionPolicy, by which the add-on gvisor works", func(c *Cluster) bool { return slices.Contains(c.Addons, "gvisor") }},
	{"hardened", "v1.31", "way to limit what kube-apiserver tells anybody", func(c *Cluster) bool { return c.Hardened }},
}

// sinceV1beta4 are fields of kubeadm's configuration, by kind, that no kubeadm before v1.31 has.
var sinceV1beta4 = map[string][]string{
	"ClusterConfiguration": {
		"apiServer.extraEnvs", "caCertificateValidityPeriod", "certificateValidityPeriod", "controllerManager.extraEnvs", "dns.disabled",
		"encryptionAlgorithm", "etcd.external.httpEndpoints", "etcd.local.extraEnvs", "proxy.disabled", "scheduler.extraEnvs",
	},
	"InitConfiguration": {"nodeRegistration.imagePullSerial"},
	"JoinConfiguration": {"nodeRegistration.imagePullSerial"},
}

// usesV1beta4 finds such a field in the patches of a cluster, "" if there is none.
func usesV1beta4(c *Cluster) string {
	docs := slices.Clone(c.Patches.Kubeadm)
	for _, n := range c.Nodes {
		docs = append(docs, n.Patches.Kubeadm...)
	}
	for _, doc := range docs {
		roots, err := new(spent).parseYAML([]byte(doc))
		if err != nil || len(roots) != 1 {
			continue // which has been said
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

// pastRuntime says which container runtime a node's version of Kubernetes no longer knows.
func (c *Cluster) pastRuntime() error {
	for _, n := range c.Nodes {
		runtime, unknown := cri.Get(n.Runtime)
		version := cmp.Or(n.KubernetesVersion, c.KubernetesVersion)
		if unknown != nil || version == "" { // which others tell of
			continue
		}
		if err := runtime.Fits(version); err != nil {
			return err
		}
	}
	return nil
}

// Lacking is what is asked for that the cluster's version of Kubernetes does not have.
func (c *Cluster) Lacking() []Problem {
	var list []Problem
	lacks := func(version, field, what string) {
		if c.KubernetesVersion != "" && semver.Compare(semver.MajorMinor(c.KubernetesVersion), version) < 0 {
			list = append(list, Problem{
				Field: field, Message: fmt.Sprintf("Kubernetes %s has no %s", c.KubernetesVersion, what), Hint: "it needs " + version + " or newer",
			})
		}
	}
	for _, s := range since {
		if s.asked(c) {
			lacks(s.version, s.field, s.what)
		}
	}
	if err := c.pastRuntime(); err != nil {
		list = append(list, Problem{Field: "runtime", Message: err.Error()})
	}
	if field := usesV1beta4(c); field != "" {
		lacks("v1.31", "patches", field)
	}
	return list
}
