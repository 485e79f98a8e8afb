package kubeadm

import (
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kluster-project/kluster/internal/spec/clusterconfig"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/testutil/golden"
)

var controlPlaneTaint = []clusterconfig.Taint{{Key: "node-role.kubernetes.io/control-plane", Effect: "NoSchedule"}}

// input returns the Input for an IPv4 cluster with the given numbers of nodes.
func input(version string, controlPlanes, workers int) Input {
	c := &clusterconfig.Cluster{
		Name: "demo", KubernetesVersion: version, Runtime: "containerd",
		Networking: clusterconfig.Networking{
			PodSubnets:     []netip.Prefix{netip.MustParsePrefix("10.244.0.0/16")},
			ServiceSubnets: []netip.Prefix{netip.MustParsePrefix("10.96.0.0/16")},
			IPFamily:       "ipv4", KubeProxyMode: "iptables", CNI: "default",
		},
	}
	in := Input{
		Cluster: c, Addrs: map[string][]netip.Addr{}, APIHost: "demo-api",
		SANs:     []string{"demo-load-balancer", "172.28.0.2", "127.0.0.1"},
		Runtimes: map[string]Runtime{}, CgroupVersion: 2,
		HostCPUs: 8, HostMemory: 32 << 30, CA: []byte("CA\n"), EtcdToken: "token",
	}
	for i := range controlPlanes + workers {
		n := clusterconfig.Node{Name: fmt.Sprintf("demo-control-plane-%d", i+1), Role: nodespec.RoleControlPlane}
		if i >= controlPlanes {
			n = clusterconfig.Node{Name: fmt.Sprintf("demo-worker-%d", i-controlPlanes+1), Role: nodespec.RoleWorker}
		} else if workers > 0 {
			n.Taints = controlPlaneTaint
		}
		c.Nodes = append(c.Nodes, n)
		in.Runtimes[n.Name] = Runtime{Socket: "unix:///run/containerd/containerd.sock"}
		in.Addrs[n.Name] = []netip.Addr{netip.AddrFrom4([4]byte{172, 28, 0, byte(3 + i)})}
	}
	return in
}

func TestRenderGolden(t *testing.T) {
	tests := []struct {
		name string
		in   Input
		with func(*Input)
	}{
		{name: "single", in: input("v1.36.3", 1, 0)},
		{name: "ha-v1.36", in: input("v1.36.3", 3, 1)},
		{name: "ha-v1.33-cgroup1", in: input("v1.33.13", 3, 1), with: func(in *Input) { in.CgroupVersion = 1 }},
		{name: "v1.34", in: input("v1.34.4", 1, 1)},
		{name: "v1.35", in: input("v1.35.4", 1, 1)},
		{name: "dual-stack", in: input("v1.36.3", 3, 1), with: dualStack},
		{name: "ephemeral", in: input("v1.36.3", 1, 1), with: ephemeral},
		{name: "hardened", in: input("v1.36.3", 3, 1), with: hardened},
		{name: "kubeadm-defaults", in: input("v1.36.3", 1, 0), with: kubeadmDefaults},
		{name: "kubeadm-defaults-v1.30", in: input("v1.30.14", 1, 0), with: kubeadmDefaults},
		{name: "v1.25", in: input("v1.25.0", 3, 1), with: limited},
		{name: "v1.27", in: input("v1.27.16", 3, 1), with: limited},
		{name: "v1.30", in: input("v1.30.14", 3, 1), with: limited},
		{name: "v1.23", in: input("v1.23.17", 3, 1), with: withDockershim},
		{name: "v1.32", in: input("v1.32.13", 3, 0)},
		{name: "hardened-v1.31", in: input("v1.31.14", 1, 0), with: hardened},
		{name: "hardened-v1.33", in: input("v1.33.13", 1, 0), with: hardened},
		{name: "runtimes", in: input("v1.36.3", 3, 1), with: runtimes},
		{name: "everything", in: input("v1.36.3", 3, 1), with: everything},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if tt.with != nil {
				tt.with(&tt.in)
			}
			nodes, err := Render(tt.in)
			if err != nil {
				t.Fatal(err)
			}
			golden.Check(t, filepath.Join("testdata", tt.name+".golden"), print(tt.in, nodes))
		})
	}
}

func kubeadmDefaults(in *Input) { in.Cluster.KubeadmDefaults = true }

// limited gives one worker a CPU limit and its own kubelet configuration.
func limited(in *Input) {
	worker := &in.Cluster.Nodes[3]
	worker.CPUs, worker.Patches.Kubeadm = 2, []string{"kind: KubeletConfiguration\nmaxPods: 20\n"}
}

// withDockershim makes every node except the worker use dockershim.
func withDockershim(in *Input) {
	for _, n := range in.Cluster.Nodes[:3] {
		in.Runtimes[n.Name] = Runtime{
			Socket: "unix:///var/run/dockershim.sock", KubeletArgs: map[string]string{"container-runtime": "docker", "network-plugin": "cni"},
		}
	}
}

func dualStack(in *Input) {
	net := &in.Cluster.Networking
	net.IPFamily, net.KubeProxyMode = "dual", "nftables"
	net.PodSubnets = append(net.PodSubnets, netip.MustParsePrefix("fd00:10:244::/56"))
	net.ServiceSubnets = append(net.ServiceSubnets, netip.MustParsePrefix("fd00:10:96::/112"))
	for i, n := range in.Cluster.Nodes {
		in.Addrs[n.Name] = append(in.Addrs[n.Name], netip.MustParseAddr(fmt.Sprintf("fd00:1::%d", 3+i)))
	}
}

// everything enables all cluster options at once.
func everything(in *Input) {
	c := in.Cluster
	in.Rootless = true
	c.FeatureGates = map[string]bool{"B": false, "A": true}
	c.RuntimeConfig = map[string]string{"api/beta": "true", "api/alpha": "false"}
	c.Patches.Kubeadm = []string{`
kind: ClusterConfiguration
apiServer:
  certSANs: [api.example.com]
  extraArgs: [{name: audit-log-path, value: /var/log/audit.log}]
etcd: {local: {extraArgs: [{name: quota-backend-bytes, value: "1"}]}}
---
kind: InitConfiguration
nodeRegistration: {kubeletExtraArgs: [{name: v, value: "4"}]}
---
kind: JoinConfiguration
nodeRegistration: {kubeletExtraArgs: {v: "5", node-labels: "x=y,node-role.kubernetes.io/z="}}
---
kind: KubeletConfiguration
maxPods: 50
---
kind: KubeProxyConfiguration
conntrack: {maxPerCore: 1}
`}
	worker := &c.Nodes[3]
	worker.Labels = map[string]string{"zone": "a", "node-role.kubernetes.io/worker": "", "topology.kubernetes.io/zone": "b"}
	worker.Taints = []clusterconfig.Taint{{Key: "dedicated", Value: "db", Effect: "NoExecute"}, {Key: "slow", Effect: "NoSchedule"}}
	worker.CPUs, worker.Memory = 1.1, 2<<30
	worker.Patches.Kubeadm = []string{"kind: KubeletConfiguration\nmaxPods: 20\n"}
	c.Nodes[0].Patches.KubeadmJSON6902 = []clusterconfig.JSON6902{{
		Group: "kubeadm.k8s.io", Version: "v1beta3", Kind: "ClusterConfiguration",
		Patch: "- {op: add, path: /scheduler/extraArgs/v, value: \"2\"}",
	}}
}

// print formats the rendered nodes as readable text. It omits the third control plane node, which
// would repeat the second.
func print(in Input, nodes map[string]Node) string {
	var b strings.Builder
	for _, n := range in.Cluster.Nodes {
		if n.Name == "demo-control-plane-3" {
			continue
		}
		node := nodes[n.Name]
		fmt.Fprintf(&b, "##### %s\n", n.Name)
		for _, c := range node.Commands {
			fmt.Fprintf(&b, "$ %s\n", strings.Join(c, " "))
		}
		fmt.Fprintf(&b, "labels: %v annotations: %v\n", node.Labels, node.Annotations)
		for _, f := range node.Files {
			fmt.Fprintf(&b, "=== %s %o\n%s", f.Path, f.Mode, f.Data)
		}
	}
	return b.String()
}

func file(t *testing.T, n Node, path string) string {
	t.Helper()
	i := slices.IndexFunc(n.Files, func(f nodespec.File) bool { return f.Path == path })
	if i < 0 {
		t.Fatalf("no file %s", path)
	}
	return string(n.Files[i].Data)
}

// runtimes switches one control plane node to cri-dockerd and one worker to CRI-O.
func runtimes(in *Input) {
	in.Runtimes["demo-control-plane-1"] = Runtime{
		Socket: "unix:///run/cri-dockerd.sock", DropIn: dropIn(),
	}
	in.Runtimes["demo-worker-1"] = Runtime{Socket: "unix:///var/run/crio/crio.sock"}
}

// dropIn returns the kubelet drop-in that cri-dockerd requires.
func dropIn() []byte {
	return []byte("apiVersion: kubelet.config.k8s.io/v1beta1\nfeatureGates:\n  ExtendWebSocketsToKubelet: false\nkind: KubeletConfiguration\n")
}
