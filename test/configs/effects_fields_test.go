package configs_test

import (
	"fmt"
	"net/netip"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const first = "control-plane-1"

var ofClusterFields = trial{
	name: "fields of the cluster",
	setUp: func(ctx SpecContext, f *fixtures) (string, []string) {
		DeferCleanup(engine(ctx).API.NetworkRemove, f.name+"-shared")
		return fmt.Sprintf(`name: %[1]s
runtime: cri-o
ociRuntime: crun
imageFrom: source
ephemeral: true
featureGates: {ContextualLogging: false}
runtimeConfig: {batch/v1/cronjobs: "false"}
addons: [metrics-server]
networking:
  podSubnet: 10.77.0.0/16
  serviceSubnet: 10.78.0.0/16
  network: %[1]s-shared
  kubeProxyMode: nftables
  apiBalancer: keepalived
  loadBalancerPorts: [{containerPort: 80, hostPort: %[2]s, listenAddress: 127.0.0.2, protocol: TCP}]
  apiServerAddress: 127.0.0.3
  apiServerPort: %[3]s
  dnsSearch: [effect.example]
patches:
  kubeadm: [{kind: ClusterConfiguration, apiServer: {extraArgs: {event-ttl: 7h}}}]
  kubelet: {maxPods: 77}
  kubeProxy: {metricsBindAddress: "0.0.0.0:10277"}
  crio: ['crio.runtime = {default_ulimits = ["nofile=3001:3002"], default_ulimit = ["typo"]}']
nodes:
- patches: {crio: ['crio.runtime.default_env = ["FROM=node"]']}
`, f.name, f.port("web"), f.port("api")), nil
	},
	effects: func(f *fixtures) []effect {
		return []effect{
			{"name", later(func() check { return fieldIs("nodes", "{.items[*].metadata.name}", Equal(f.name+"-"+first)) })},
			{"runtime", fieldIs("nodes", "{..containerRuntimeVersion}", HavePrefix("cri-o://"))},
			{"ociRuntime", runsWith(first, "crun")},
			{"imageFrom", compiled},
			{"ephemeral", flag("etcd", "unsafe-no-fsync", "true")},
			{"privileged", privileged("--set=privileged=true")},
			{"featureGates", all(flag(apiserver, "feature-gates", "ContextualLogging=false"), kubelet(first, false, "featureGates", "ContextualLogging"))},
			{"runtimeConfig", kubectlPrints("api-resources --api-group batch -o name", Equal("jobs.batch"))},
			{"addons", fieldIs("apiservice/v1beta1.metrics.k8s.io", "{.status.conditions[0].status}", Equal("True"))},
			{"networking.podSubnet", podSubnets("10.77.0.0/16")},
			{"networking.serviceSubnet", serviceSubnets("10.78.0.0/16")},
			{"networking.network", onNetwork("shared")},
			{"networking.kubeProxyMode", nodePrints(first, "nft list tables", ContainSubstring("kube-proxy"))},
			{"networking.apiBalancer", runsKeepalived},
			{
				"networking.loadBalancerPorts.containerPort networking.loadBalancerPorts.hostPort " +
					"networking.loadBalancerPorts.listenAddress networking.loadBalancerPorts.protocol",
				later(func() check { return forwardsToService("127.0.0.2:" + f.port("web")) }),
			},
			{"networking.apiServerAddress networking.apiServerPort", later(func() check { return server("127.0.0.3", f.port("api")) })},
			{"networking.dnsSearch", dnsSearch(first, "effect.example")},
			{"patches.kubeadm", flag(apiserver, "event-ttl", "7h")},
			{"patches.kubelet", maxPods(first, 77)},
			{"patches.kubeProxy", nodePrints(first, "ss -Hltn", ContainSubstring(":10277"))},
			{"patches.crio", all(podPrints(first, "ulimit -n", "3001"), notes("warning: CRI-O ignores patches.crio (crio.runtime.default_ulimit)\n"))},
			{"nodes.patches.crio", podPrints(first, "echo $FROM", "node")},
		}
	},
}

var ofNodeFields = trial{
	name: "fields of nodes",
	setUp: func(ctx SpecContext, f *fixtures) (string, []string) {
		shared := filepath.Join(f.dir, "shared")
		Expect(sharedFolder(shared)(ctx, f.Kluster)).To(BeEmpty())
		DeferCleanup(os.Remove, f.write("shared/file", "from the host"))
		f.values["image"] = taggedImage(ctx, f, "cluster")
		f.values["node image"] = taggedImage(ctx, f, "node", "--runtime", "cri-o")
		return fmt.Sprintf(`name: %s
image: %s
kubeadmDefaults: true
networking: {loadBalancer: none, nodeSubnet: 10.213.9.0/24}
patches: {containerd: ['plugins."io.containerd.cri.v1.images".max_concurrent_downloads = 7']}
nodes:
- role: control-plane
  ociRuntime: crun
  labels: {example.com/tier: gold}
  env: {EFFECT: a b}
  devices: [/dev/fuse]
  extraMounts: [{hostPath: %s, containerPath: /data, readOnly: true, selinuxRelabel: true, propagation: HostToContainer}]
  extraPortMappings: [{containerPort: 4321, hostPort: %s, listenAddress: 127.0.0.2, protocol: UDP}]
  patches:
    kubeadm: [{kind: ClusterConfiguration, apiServer: {extraArgs: {event-ttl: 8h}}}]
    kubeProxy: {metricsBindAddress: "0.0.0.0:10278"}
    containerd: ['oom_score = -77']
- role: worker
  count: 2
  image: %s
  runtime: cri-o
  taints: [{key: example.com/k, value: v, effect: PreferNoSchedule}]
  cpus: "1"
  memory: 2Gi
  patches: {kubelet: {maxPods: 55}}
`, f.name, f.values["image"], shared, f.port("udp"), f.values["node image"]), nil
	},
	effects: func(f *fixtures) []effect {
		return []effect{
			{"image", later(func() check { return hasImage(first, f.values["image"]) })},
			{"kubeadmDefaults", noFlag(manager, "kube-api-qps")},
			{"networking.loadBalancer", kubectlPrints("get crds,deployments -A -o name", Not(ContainSubstring("metallb")))},
			{"networking.nodeSubnet", check{run: func(ctx SpecContext, c *made) {
				address := harness.InternalIP(*c.object(ctx, first))
				Expect(within(netip.MustParseAddr(address), "10.213.9.0/24")).To(BeTrue(), address)
			}}},
			{"patches.containerd", containerd(first, 7, "plugins", criImages, "max_concurrent_downloads")},
			{"nodes.role nodes.count", kubectlPrints("get nodes -l !node-role.kubernetes.io/control-plane -o name", MatchRegexp(`^\S+worker-1\n\S+worker-2$`))},
			{"nodes.image", later(func() check { return hasImage("worker-2", f.values["node image"]) })},
			{"nodes.runtime", fieldIs("nodes", "{..containerRuntimeVersion}", MatchRegexp(`^containerd\S+ cri-o\S+ cri-o\S+$`))},
			{"nodes.ociRuntime", all(runsWith(first, "crun"), runsWith("worker-1", "runc"))},
			{"nodes.labels", all(label(first, "example.com/tier", "gold"), noLabel("worker-1", "example.com/tier"))},
			{"nodes.taints.key nodes.taints.value nodes.taints.effect", taints("worker-2", "example.com/k=v:PreferNoSchedule")},
			{"nodes.cpus nodes.memory", limited("worker-2", "1", "2Gi")},
			{"nodes.env", nodePrints(first, `grep -z ^EFFECT= /proc/$(pidof kubelet)/environ`, Equal("EFFECT=a b\x00"))},
			{"nodes.devices", check{run: func(ctx SpecContext, c *made) {
				Eventually(ctx, func() corev1.ResourceList { return c.object(ctx, first).Status.Allocatable }).
					WithTimeout(settle).Should(HaveKey(corev1.ResourceName("devices.kluster.dev/fuse")))
			}}},
			{"nodes.extraMounts.hostPath nodes.extraMounts.containerPath", later(func() check {
				return sees(first, "/data/file", filepath.Join(f.dir, "shared/file"))
			})},
			{"nodes.extraMounts.readOnly", readOnly(first, "/data")},
			{"nodes.extraMounts.propagation", later(func() check { return propagates(first, "/data", filepath.Join(f.dir, "shared"), "master") })},
			{"nodes.extraMounts.selinuxRelabel", check{run: func(ctx SpecContext, c *made) { // the engine relabels, if the host has SELinux
				Expect(c.container(ctx, first).HostConfig.Binds).To(ContainElement(MatchRegexp(`:/data:.*\b[zZ]\b`)))
			}}},
			{
				"nodes.extraPortMappings.containerPort nodes.extraPortMappings.hostPort " +
					"nodes.extraPortMappings.listenAddress nodes.extraPortMappings.protocol",
				later(func() check { return publishes(first, "4321/udp", "127.0.0.2", f.port("udp")) }),
			},
			{"nodes.patches.kubeadm", flag(apiserver, "event-ttl", "8h")},
			{"nodes.patches.kubeProxy", nodePrints(first, "ss -Hltn", ContainSubstring(":10278"))},
			{"nodes.patches.containerd", containerd(first, -77, "oom_score")},
			{"nodes.patches.kubelet", all(maxPods("worker-2", 55), maxPods(first, 110))},
		}
	},
}

var ofOlderWorker = trial{
	name: "Kubernetes versions",
	setUp: func(ctx SpecContext, f *fixtures) (string, []string) {
		versions := f.Must(ctx, "get", "versions", "-o", "name").Lines()
		f.values["cluster"], f.values["worker"] = versions[0], versions[1]
		return fmt.Sprintf("name: %s\nkubernetesVersion: %s\nnodes: [{}, {role: worker, kubernetesVersion: %s}]\n", f.name, versions[0], versions[1]), nil
	},
	effects: func(f *fixtures) []effect {
		return []effect{{"kubernetesVersion nodes.kubernetesVersion", later(func() check {
			return fieldIs("nodes", "{..kubeletVersion}", Equal(f.values["cluster"]+" "+f.values["worker"]))
		})}}
	},
}

// taggedImage builds a node image with crun under a name that no default has.
func taggedImage(ctx SpecContext, f *fixtures, tag string, flags ...string) string {
	GinkgoHelper()
	ref := f.name + ":" + tag
	f.Must(ctx, append([]string{"build", "node-image", "--oci-runtime", "crun", "--tag", ref}, flags...)...)
	DeferCleanup(func(ctx SpecContext) { (&harness.Kluster{Bin: "docker"}).Must(ctx, "image", "rm", ref) })
	return ref
}
