package configs_test

import (
	"os"
	"path/filepath"

	"filippo.io/age"
	dockernetwork "github.com/docker/docker/api/types/network"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// overruled is a configuration in which the flags must replace every value.
const overruled = `name: overruled
runtime: containerd
kubernetesVersion: v1.25
ephemeral: false
networking: {cni: none, apiBalancer: haproxy, kubeProxyMode: iptables}
ociRuntime: runc
`

var ofFlags = trial{
	name: "flags",
	setUp: func(ctx SpecContext, f *fixtures) (string, []string) {
		local := f.LocalRegistry(ctx)
		upstream := engine(ctx).StartUpstream(ctx, f.name+"-upstream", local.Image)
		engine(ctx).PushProgram(ctx, upstream.Address+"/team/app:v1", "from upstream")
		engine(ctx).PushProgram(ctx, local.Address+"/"+f.name+":v1", "from the host")
		f.values["local"] = local.Address
		f.values["version"] = f.Must(ctx, "get", "versions", "-o", "name").Lines()[0]
		DeferCleanup(func(ctx SpecContext) { f.Must(ctx, "registry", "delete", f.name+".example", "--force") })
		DeferCleanup(removeNetwork, engine(ctx), f.name+"-shared")
		archive, err := harness.ProgramImage(ctx, f.dir, "kluster.test/loaded:v1", "package main\n\nfunc main() { print(\"loaded\") }\n")
		Expect(err).NotTo(HaveOccurred())

		f.Env = []string{"KUBECONFIG=" + filepath.Join(f.dir, "unused")}
		return overruled, []string{
			"--name", f.name, "--kubeconfig", f.Kubeconfig, "--control-planes", "1", "--workers", "1",
			"--kubernetes-version", f.values["version"], "--image-from", "source", "--runtime", "cri-o", "--oci-runtime", "crun",
			"--ephemeral", "--simulated-nodes", "2", "--addon", "metrics-server",
			"--cni", "default", "--api-balancer", "keepalived", "--network", f.name + "-shared", "--set", "networking.kubeProxyMode=nftables",
			"--port", f.port("web") + ":80", "--registry", "--cache", f.name + ".example=" + upstream.URL,
			"--registry-mirror", "mirrored.example=http://registry.kluster.internal:5000",
			"--load", archive, "--manifest", f.write("map.yaml", configMap("from-flag")),
			"--trace", f.write("trace.json", "old"), "--force",
		}
	},
	effects: func(f *fixtures) []effect {
		return []effect{
			{"--name --config --output", check{run: func(_ SpecContext, c *made) { Expect(c.Summary.Name).To(Equal(f.name)) }}},
			{"--kubeconfig", check{run: func(SpecContext, *made) { Expect(filepath.Join(f.dir, "unused")).NotTo(BeAnExistingFile()) }}},
			{"--control-planes --workers", fieldIs("nodes -l type!=kwok", "{.items[*].metadata.name}", MatchRegexp(`^\S+control-plane-1 \S+worker-1$`))},
			{"--simulated-nodes", fieldIs("nodes -l type=kwok", "{.items[*].kind}", Equal("Node Node"))},
			{"--kubernetes-version", later(func() check { return nodePrints(first, "kubelet --version", HaveSuffix(f.values["version"]+"\n")) })},
			{"--image-from", compiled},
			{"--runtime", fieldIs("nodes -l type!=kwok", "{..containerRuntimeVersion}", MatchRegexp(`^cri-o\S+ cri-o\S+$`))},
			{"--oci-runtime", runsWith(first, "crun")},
			{"--ephemeral", flag("etcd", "unsafe-no-fsync", "true")},
			{"--privileged", privileged("--privileged")},
			{"--addon", fieldIs("apiservice/v1beta1.metrics.k8s.io", "{.status.conditions[0].status}", Equal("True"))},
			{"--cni", podPrints("worker-1", "ip -o link show eth0 | wc -l", "1")},
			{"--api-balancer", runsKeepalived},
			{"--network", onNetwork("shared")},
			{"--set", nodePrints(first, "nft list tables", ContainSubstring("kube-proxy"))},
			{"--port", later(func() check { return forwardsToService("127.0.0.1:" + f.port("web")) })},
			{"--registry", check{run: func(ctx SpecContext, c *made) { pulls(ctx, c, f.values["local"]+"/"+f.name+":v1", "from the host") }}},
			{"--cache", check{run: func(ctx SpecContext, c *made) { pulls(ctx, c, f.name+".example/team/app:v1", "from upstream") }}},
			{"--registry-mirror", check{run: func(ctx SpecContext, c *made) { pulls(ctx, c, "mirrored.example/"+f.name+":v1", "from the host") }}},
			{"--load", runsLoaded("kluster.test/loaded:v1")},
			{"--manifest", fieldIs("configmap/from-flag", "{.kind}", Equal("ConfigMap"))},
			{"--trace --force", check{run: func(SpecContext, *made) {
				Expect(os.ReadFile(filepath.Join(f.dir, "trace.json"))).To(ContainSubstring("traceEvents"))
			}}},
			{"--dry-run", check{run: func(ctx SpecContext, _ *made) {
				f.Must(ctx, "create", f.name+"-dry", "--dry-run")
				Expect(engine(ctx).Leftovers(ctx, f.name+"-dry")).To(BeEmpty())
				refused := f.Run(ctx, "create", f.name+"-dry", "--dry-run", "--image-from", "engine", "--kubernetes-version", "v1.31.1")
				Expect(refused.Stderr).To(ContainSubstring("no matching node image"))
			}}},
			{"--timeout --image", check{run: func(ctx SpecContext, c *made) { timesOut(ctx, f, c) }}},
			{"--identity", check{run: func(ctx SpecContext, c *made) { decrypts(ctx, f, c) }}},
		}
	},
}

// removeNetwork first disconnects the registries, which stay on a shared network for its other clusters.
func removeNetwork(ctx SpecContext, e *harness.Engine, name string) {
	found, err := e.API.NetworkInspect(ctx, name, dockernetwork.InspectOptions{})
	Expect(err).NotTo(HaveOccurred())
	for id := range found.Containers {
		Expect(e.API.NetworkDisconnect(ctx, name, id, false)).To(Succeed())
	}
	Expect(e.API.NetworkRemove(ctx, name)).To(Succeed())
}

func configMap(name string) string {
	return "{apiVersion: v1, kind: ConfigMap, metadata: {name: " + name + "}}\n"
}

func runsLoaded(ref string) check {
	return check{"a pod runs " + ref, func(ctx SpecContext, c *made) {
		Expect(c.FinishPod(ctx, c.Namespace(ctx), harness.Pod("loaded", c.node(first), harness.Command(ref)))).To(Equal("loaded"))
	}}
}

// timesOut creates a second cluster from the first one's image, and keeps it when its time is up.
func timesOut(ctx SpecContext, f *fixtures, c *made) {
	GinkgoHelper()
	late := &made{Cluster: &harness.Cluster{Name: f.name + "-late"}}
	image := c.container(ctx, first).Config.Image
	DeferCleanup(f.Delete, late.Name)
	r := f.Run(ctx, "create", late.Name, "--image", image, "--runtime", "cri-o", "--timeout", "1s", "--retain")
	Expect(r.Code).To(Equal(1), r.String())
	Expect(r.Stderr).To(ContainSubstring("within 1s"))
	hasImage(first, image).run(ctx, late)
}

func decrypts(ctx SpecContext, f *fixtures, c *made) {
	GinkgoHelper()
	identity, err := age.GenerateX25519Identity()
	Expect(err).NotTo(HaveOccurred())
	file := filepath.Join(f.dir, "saved.kluster")
	f.Must(ctx, "snapshot", "save", f.name, "--cluster", c.Name, "--to", file, "--encrypt="+identity.Recipient().String())

	restore := []string{"create", f.name + "-copy", "--from", file, "--dry-run"}
	Expect(f.Run(ctx, restore...).Stderr).To(ContainSubstring("encrypted"))
	f.Must(ctx, append(restore, "--identity", f.write("key", identity.String()))...)
}
