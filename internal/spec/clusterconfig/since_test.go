package clusterconfig

import (
	"strings"
	"testing"
)

// TestLacking checks that settings are rejected if the Kubernetes version does not support them.
func TestLacking(t *testing.T) {
	o := testOptions()
	o.KubernetesVersions = []string{"v1.36.3", "v1.35.4", "v1.25.0", "v1.23.17"}
	o.Runtimes = append(o.Runtimes, "dockershim")
	o.Addons, o.OCIRuntimes = []string{"gvisor"}, []string{"runc", "runsc"}
	for _, test := range []struct{ file, want string }{
		{"kubernetesVersion: v1.25.0\nnetworking: {kubeProxyMode: iptables}\n", ""},
		{"kubernetesVersion: v1.36.3\nhardened: true\nnetworking: {kubeProxyMode: nftables}\n", ""},
		{"kubernetesVersion: v1.25.0\nnetworking: {kubeProxyMode: nftables}\n", "f:4:14: networking.kubeProxyMode: Kubernetes v1.25.0 does not support the nftables mode of kube-proxy (use v1.31 or newer)"},
		{"kubernetesVersion: v1.36.3\naddons: [gvisor]\n", ""},
		{"kubernetesVersion: v1.35.4\naddons: [gvisor]\n", "f:4:1: addons: Kubernetes v1.35.4 does not support MutatingAdmissionPolicy"},
		{"kubernetesVersion: v1.23.17\nruntime: dockershim\n", ""},
		{"kubernetesVersion: v1.25.0\nruntime: dockershim\n", "f:4:1: runtime: dockershim is not available in Kubernetes v1.25.0: it was removed after v1.23"},
		{"kubernetesVersion: v1.36.3\nnodes: [{role: control-plane}, {role: worker, runtime: dockershim}]\n", "f:1:1: runtime: dockershim is not available in Kubernetes v1.36.3"},
		{"kubernetesVersion: v1.29.2\nnetworking: {kubeProxyMode: nftables}\nfeatureGates: {NFTablesProxyMode: true}\n", ""},
		{"kubernetesVersion: v1.28.2\nfeatureGates: {NFTablesProxyMode: true}\n", "f:4:1: featureGates: Kubernetes v1.28.2 does not support the NFTablesProxyMode feature gate"},
		{"kubernetesVersion: v1.25.0\nhardened: true\n", "f:4:1: hardened: Kubernetes v1.25.0 does not support "},
		{"kubernetesVersion: v1.25.0\npatches: {kubeadm: [\"kind: ClusterConfiguration\\nproxy: {disabled: true}\"]}\n", "f:4:1: patches: Kubernetes v1.25.0 does not support ClusterConfiguration.proxy.disabled"},
	} {
		_, err := Parse("f", []byte(kluster(test.file)), Flags{}, o)
		if (err == nil) != (test.want == "") || err != nil && !strings.HasPrefix(err.Error(), test.want) {
			t.Errorf("%q: got %v, want %q", test.file, err, test.want)
		}
	}
}
