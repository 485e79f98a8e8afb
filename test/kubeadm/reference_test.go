package kubeadm_test

import (
	"context"
	"fmt"
	"net/netip"
	"strings"
	"time"

	"github.com/docker/docker/api/types/network"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"sigs.k8s.io/yaml"

	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// minimal is the smallest kubeadm configuration that works in containers. It sets the cluster's
// name, version, endpoint and subnets. Its other settings keep the kubelet and kube-proxy from
// exiting, and keep pods from being evicted because of the host's disk usage.
const minimal = `apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
clusterName: %s
kubernetesVersion: %s
controlPlaneEndpoint: %s:%d
networking: {podSubnet: %s, serviceSubnet: %s}
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupRoot: /kubelet
failSwapOn: false
evictionHard: {imagefs.available: 0%%, imagefs.inodesFree: 0%%, nodefs.available: 0%%, nodefs.inodesFree: 0%%}
imageGCHighThresholdPercent: 100
%s---
apiVersion: kubeproxy.config.k8s.io/v1alpha1
kind: KubeProxyConfiguration
conntrack: {maxPerCore: 0}
`

const onCgroupV1 = "cgroupDriver: cgroupfs\nfailCgroupV1: false\n"

// ignored skips kubeadm's preflight errors, which are caused by running in a container.
const ignored = "--ignore-preflight-errors=all"

// reference creates a cluster with plain kubeadm: "kubeadm init" on one bare node, then "kubeadm
// join" on each of the others in turn. The cluster has the same nodes as the kluster cluster.
func reference(ctx context.Context, e *harness.Engine, p provider.Provider) clusterUnderTest {
	GinkgoHelper()
	ref := clusterUnderTest{name: harness.Name("ref")}
	DeferCleanup(c.Kluster.Delete, ref.name)
	subnet := makeNetwork(ctx, e, p, ref.name)
	addr := subnet.Masked().Addr().Next()
	for _, n := range underTest(ctx, e).nodes {
		addr = addr.Next()
		ref.nodes = append(ref.nodes, bareNode{
			Name: ref.name + strings.TrimPrefix(n.Name, c.Name), Role: n.Role, Addr: addr, Cluster: ref.name, Network: ref.name,
		})
	}
	for _, n := range ref.nodes {
		n.APIServers = ref.apiServers()
		n.boot(ctx, e, p, c.Name+"-control-plane-1")
	}
	first := ref.nodes[0]
	host, err := p.Host(ctx)
	Expect(err).NotTo(HaveOccurred())
	node := first.file(ctx, e, c.Name+"-control-plane-1")
	conf := fmt.Sprintf(minimal, ref.name, c.Summary.KubernetesVersion, node.APIHost, nodespec.APIPort, node.PodSubnets[0], node.ServiceSubnets[0],
		map[int]string{1: onCgroupV1}[host.CgroupVersion])
	write(ctx, p, first.Name, "/root", "init.yaml", []byte(conf))
	sh(ctx, e, first.Name, "kubeadm init --config /root/init.yaml --upload-certs "+ignored)
	for _, n := range ref.nodes[1:] {
		join(ctx, e, p, first.Name, n)
	}
	return ref
}

// makeNetwork creates a network that allows static IP addresses. The engine picks the subnet.
func makeNetwork(ctx context.Context, e *harness.Engine, p provider.Provider, name string) netip.Prefix {
	GinkgoHelper()
	probe, err := e.API.NetworkCreate(ctx, name+"-probe", network.CreateOptions{Driver: "bridge"})
	Expect(err).NotTo(HaveOccurred())
	found, err := e.API.NetworkInspect(ctx, probe.ID, network.InspectOptions{})
	Expect(e.API.NetworkRemove(ctx, probe.ID)).To(Succeed())
	Expect(err).NotTo(HaveOccurred())
	subnet := netip.MustParsePrefix(found.IPAM.Config[0].Subnet)
	_, err = p.CreateNetwork(ctx, provider.NetworkSpec{
		Name: name, Labels: map[string]string{nodespec.LabelCluster: name}, Subnets: []netip.Prefix{subnet},
	})
	Expect(err).NotTo(HaveOccurred())
	return subnet
}

// apiServers returns the addresses on which the API servers will listen.
func (r clusterUnderTest) apiServers() []string {
	var all []string
	for _, n := range r.nodes {
		if n.Role == nodespec.RoleControlPlane {
			all = append(all, netip.AddrPortFrom(n.Addr, nodespec.APIServerPort).String())
		}
	}
	return all
}

// join joins a bare node the way a user would: with a new token and, for a control plane, with
// uploaded certificates.
func join(ctx context.Context, e *harness.Engine, p provider.Provider, via string, n bareNode) {
	GinkgoHelper()
	words := strings.Fields(sh(ctx, e, via, "kubeadm token create --print-join-command"))
	conf := map[string]any{
		"apiVersion": "kubeadm.k8s.io/v1beta4", "kind": "JoinConfiguration",
		"discovery": map[string]any{"bootstrapToken": map[string]any{
			"apiServerEndpoint": words[2],
			"token":             after(words, "--token"), "caCertHashes": []any{after(words, "--discovery-token-ca-cert-hash")},
		}},
	}
	if n.Role == nodespec.RoleControlPlane {
		conf["controlPlane"] = map[string]any{"certificateKey": uploadCerts(ctx, e, via)}
	}
	data, err := yaml.Marshal(conf)
	Expect(err).NotTo(HaveOccurred())
	write(ctx, p, n.Name, "/root", "join.yaml", data)
	began := time.Now()
	sh(ctx, e, n.Name, "kubeadm join --config /root/join.yaml "+ignored)
	AddReportEntry("kubeadm join "+string(n.Role), time.Since(began).Round(100*time.Millisecond).String())
}

// uploadCerts stores the control plane's encrypted keys in a Secret and returns the decryption key.
func uploadCerts(ctx context.Context, e *harness.Engine, via string) string {
	GinkgoHelper()
	out := strings.Fields(sh(ctx, e, via, "kubeadm init phase upload-certs --upload-certs"))
	Expect(out).NotTo(BeEmpty())
	return out[len(out)-1]
}

// after returns the word that follows the given flag.
func after(words []string, flag string) string {
	GinkgoHelper()
	for i, w := range words[:len(words)-1] {
		if w == flag {
			return words[i+1]
		}
	}
	Fail(fmt.Sprintf("no %s in %q", flag, words))
	return ""
}
