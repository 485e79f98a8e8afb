package kubeadm

import (
	"encoding/json"
	"fmt"
	"math"
	"net/netip"
	"strconv"

	jsonpatch "gopkg.in/evanphx/json-patch.v4"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/client-go/tools/clientcmd/api"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/spec/pki"
)

// kubeletZero holds the KubeletConfiguration fields that kubeadm writes even when they are unset.
var kubeletZero = object{
	"authentication": object{"webhook": object{"cacheTTL": "0s"}},
	"authorization": object{"webhook": object{
		"cacheAuthorizedTTL": "0s", "cacheUnauthorizedTTL": "0s",
	}},
	"containerRuntimeEndpoint": "", "crashLoopBackOff": object{}, "memorySwap": object{},
	"logging": object{
		"flushFrequency": 0, "verbosity": 0,
		"options": object{"json": object{"infoBufferSize": "0"}, "text": object{"infoBufferSize": "0"}},
	},
	"cpuManagerReconcilePeriod": "0s", "evictionPressureTransitionPeriod": "0s",
	"fileCheckFrequency": "0s", "httpCheckFrequency": "0s",
	"imageMaximumGCAge": "0s", "imageMinimumGCAge": "0s",
	"nodeStatusReportFrequency": "0s", "nodeStatusUpdateFrequency": "0s",
	"runtimeRequestTimeout": "0s", "streamingConnectionIdleTimeout": "0s",
	"shutdownGracePeriod": "0s", "shutdownGracePeriodCriticalPods": "0s",
	"syncFrequency": "0s", "volumeStatsAggPeriod": "0s",
}

// forNode returns a copy of r with one node's kubelet settings. The settings are written to
// drop-ins, because "kubeadm upgrade" overwrites config.yaml. If the kubelet does not support
// drop-ins, they are written to config.yaml instead.
func (r *renderer) forNode(n clusterconfig.Node, own patches) (*renderer, error) {
	mine := *r
	limits := object{}
	if reserved := r.reserved(n); len(reserved) > 0 {
		limits["systemReserved"] = reserved
	}
	patched, err := own.apply(kubeletKind, r.kubelet, r.asked(kubeletKind, r.kubelet))
	if err != nil {
		return nil, err
	}
	r.keepCgroupfs(patched)
	mine.nodeKubelet = patched
	diff, err := difference(r.kubelet, patched)
	if err != nil {
		return nil, err
	}
	kubelet := r.release
	if n.KubernetesVersion != "" {
		if kubelet, err = releaseOf(n.KubernetesVersion); err != nil {
			return nil, err
		}
	}
	if kubelet.noDropIns {
		mine.expanded = kubelet.known(clone(r.expanded))
		merge(mine.expanded, limits)
		merge(mine.expanded, diff)
		return &mine, nil
	}
	if own := r.in.Runtimes[n.Name].DropIn; own != nil {
		mine.dropIns = append(mine.dropIns, nodespec.File{Path: nodespec.RuntimeDropIn, Mode: 0o644, Data: own})
	}
	for _, part := range []struct {
		name string
		doc  object
	}{{"10-limits.conf", limits}, {"20-patches.conf", diff}} {
		if len(part.doc) > 0 {
			mine.dropIns = append(mine.dropIns, nodespec.File{Path: DropInDir + "/" + part.name, Mode: 0o644, Data: encode(headed(kubeletKind, part.doc))})
		}
	}
	return &mine, nil
}

// reserved returns the systemReserved values that make a node's allocatable resources equal its
// limits. This is needed because a kubelet in a container detects the capacity of the whole host.
func (r *renderer) reserved(n clusterconfig.Node) object {
	out := object{}
	if n.CPUs > 0 && n.CPUs < float64(r.in.HostCPUs) {
		out["cpu"] = strconv.Itoa(r.in.HostCPUs*1000-int(math.Round(n.CPUs*1000))) + "m"
	}
	if n.Memory > 0 && n.Memory < r.in.HostMemory {
		out["memory"] = strconv.FormatInt(r.in.HostMemory-n.Memory, 10)
	}
	return out
}

// difference returns the merge patch that turns the first object into the second.
func difference(from, to object) (object, error) {
	patch, err := jsonpatch.CreateMergePatch(encoded(from, json.Marshal), encoded(to, json.Marshal))
	if err != nil {
		return nil, err
	}
	var out object
	return out, json.Unmarshal(patch, &out)
}

// kubeletConf renders the kubelet's kubeconfig. The entry names match those from "kubeadm init" on
// the first control plane node, and those from the kubelet's TLS bootstrap on other nodes.
func (r *renderer) kubeletConf(n clusterconfig.Node, first bool) (nodespec.File, error) {
	server := "https://" + str(r.cluster, "controlPlaneEndpoint")
	if n.Role == nodespec.RoleControlPlane && gate(r.cluster, gateLocalKubelet, r.release.localKubelet) {
		server = "https://" + netip.AddrPortFrom(r.in.Addrs[n.Name][0], nodespec.APIServerPort).String()
	}
	cluster, user, context, namespace := "default-cluster", "default-auth", "default-context", "default"
	if first {
		cluster, user, namespace = str(r.cluster, "clusterName"), "system:node:"+n.Name, ""
		context = user + "@" + cluster
	}
	c := api.NewConfig()
	c.Clusters[cluster] = &api.Cluster{Server: server, CertificateAuthorityData: r.in.CA}
	c.AuthInfos[user] = &api.AuthInfo{ClientCertificate: pki.KubeletClientPEM, ClientKey: pki.KubeletClientPEM}
	c.Contexts[context] = &api.Context{Cluster: cluster, AuthInfo: user, Namespace: namespace}
	c.CurrentContext = context
	b, err := clientcmd.Write(*c)
	if err != nil {
		return nodespec.File{}, fmt.Errorf("encoding %s: %w", nodespec.KubeletConf, err)
	}
	return nodespec.File{Path: nodespec.KubeletConf, Mode: 0o600, Data: b}, nil
}
