package configs_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
)

var _ = It("A cluster comes up with the systemd cgroup driver, and waits for its cloud controller", func(ctx SpecContext) {
	const taint = "node.cloudprovider.kubernetes.io/uninitialized"
	c := createText(ctx, `patches:
  containerd: ['plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options.SystemdCgroup = true']
  kubelet: {cgroupDriver: systemd}
  kubeadm:
  - {kind: InitConfiguration, nodeRegistration: {kubeletExtraArgs: [{name: cloud-provider, value: external}]}}
`)
	Expect(c.Notes).To(ContainElement(MatchRegexp("did not wait for DNS.*" + taint)))
	c.Must(ctx, "reset", "--cluster", c.Name)

	c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "taint", "nodes", "--all", taint+"-")
	c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "rollout", "status", "-n", "kube-system", "deployment/coredns")
}, limit)
