package ecosystem_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// ciliumBase returns Debian with the tools of Cilium's runtime image, as a tar file.
func ciliumBase(ctx context.Context) string {
	GinkgoHelper()
	base := harness.Cached("cilium-base.tar")
	if _, err := os.Stat(base); err != nil {
		run(ctx, "mmdebstrap", "--variant=essential", "--format=tar", "--include=clang-19,iproute2,iptables,ipset,kmod,mount",
			`--customize-hook=ln -s clang-19 "$1/usr/bin/clang"`, "trixie", base+".new")
		Expect(os.Rename(base+".new", base)).To(Succeed())
	}
	return base
}

// ciliumAgent returns an agent image with upstream's layout, but without Envoy, the Hubble CLI and
// the debugging tools.
func ciliumAgent(ctx context.Context) image {
	GinkgoHelper()
	m := ciliumModule
	return image{base: ciliumBase(ctx), files: map[string]string{
		"/usr/bin/cilium-agent":            m.Build(ctx, "daemon"),
		"/usr/bin/cilium-dbg":              m.Build(ctx, "cilium-dbg"),
		"/usr/bin/cilium-health-responder": m.Build(ctx, "cilium-health/responder"),
		"/usr/bin/cilium-mount":            m.Build(ctx, "tools/mount"),
		"/usr/bin/cilium-sysctlfix":        m.Build(ctx, "tools/sysctlfix"),
		"/opt/cni/bin/cilium-cni":          m.Build(ctx, "plugins/cilium-cni"),
		"/var/lib/cilium/bpf":              m.File(ctx, "bpf"),
		"/init-container.sh":               m.File(ctx, "images/cilium/init-container.sh"),
		"/install-plugin.sh":               m.File(ctx, "plugins/cilium-cni/install-plugin.sh"),
		"/cni-uninstall.sh":                m.File(ctx, "plugins/cilium-cni/cni-uninstall.sh"),
	}}
}

// protectingHelm is a wrapper for Helm that keeps Cilium from changing two sysctls in the host's
// kernel. One of the changes would be irreversible. Cilium tolerates the resulting errors.
const protectingHelm = `#!/bin/sh -e
for node in $(docker ps --quiet --filter "name=^%s-(control-plane|worker)"); do
	for name in unprivileged_bpf_disabled timer_migration; do
		docker exec "$node" mount --bind -o ro /proc/sys/kernel/$name /proc/sys/kernel/$name
	done
done
exec '%s' "$@"
`

const publishedChart = `  charts:
  - chart: cilium
    repo: https://helm.cilium.io
    version: %s
`

// builtChart turns off Envoy, which is not written in Go.
const builtChart = `  images: [%[2]q, %[3]q]
  charts:
  - chart: %[1]q
    args: ["--set=image.override=%[2]s,operator.image.override=%[3]s,envoy.enabled=false,l7Proxy=false"]
`

// ciliumExample returns a copy of configs/examples/cilium.yaml that uses the module's chart, and
// images that are built from the module.
func ciliumExample(ctx context.Context) string {
	GinkgoHelper()
	agent := ciliumAgent(ctx).build(ctx, "cilium")
	operator := image{files: map[string]string{"/usr/bin/cilium-operator-generic": ciliumModule.Build(ctx, "operator")}}.build(ctx, "cilium-operator")

	example := read("../../configs/examples/cilium.yaml")
	published := fmt.Sprintf(publishedChart, strings.TrimPrefix(ciliumModule.Version, "v"))
	Expect(example).To(ContainSubstring(published))
	built := fmt.Sprintf(builtChart, ciliumModule.File(ctx, "install/kubernetes/cilium"), agent, operator)
	text := strings.Replace(example, published, built, 1)

	file := filepath.Join(GinkgoT().TempDir(), "cilium.yaml")
	Expect(os.WriteFile(file, []byte(text), 0o600)).To(Succeed())
	return file
}

// createCilium creates a cluster from the example.
func createCilium(ctx context.Context) cluster {
	GinkgoHelper()
	k, name := harness.SuiteKluster(), harness.Name("ecosystem")
	dir := GinkgoT().TempDir()
	Expect(os.WriteFile(filepath.Join(dir, "helm"), fmt.Appendf(nil, protectingHelm, name, harness.Helm(ctx)), 0o700)).To(Succeed())
	GinkgoT().Setenv("PATH", dir+string(os.PathListSeparator)+os.Getenv("PATH"))
	config := ciliumExample(ctx)
	DeferCleanup(k.Delete, name)
	return cluster{k.Create(ctx, name, "--config", config)}
}

const ciliumPolicy = `apiVersion: cilium.io/v2
kind: CiliumNetworkPolicy
metadata: {name: web, namespace: %s}
spec:
  endpointSelector: {matchLabels: {app: web}}
  ingress: [{fromEndpoints: [{matchLabels: {app: allowed}}]}]
`

var _ = Describe("Cilium", func() {
	It("passes smoke, is reset, and enforces a policy in the example's cluster", limit, func(ctx SpecContext) {
		c := createCilium(ctx)
		Expect(c.NotReady(ctx)).To(BeEmpty())
		nodes := c.Nodes(ctx)
		c.Must(ctx, "e2e", "run", "--cluster", c.Name, "--suite", "smoke", "--report-dir", GinkgoT().TempDir())

		By("returning to the checkpoint that the create saved")
		c.kubectl(ctx, "create", "configmap", "leaked")
		c.kubectl(ctx, "delete", "pod", "--namespace=kube-system", "--selector=k8s-app=kube-dns")
		c.Must(ctx, "reset", "created", "--cluster", c.Name)
		c.Must(ctx, "diff", "created", "--cluster", c.Name, "--exit-code")

		By("reaching a pod on every node, and their Service by name")
		ns := c.Namespace(ctx)
		web := c.DeployEverywhere(ctx, ns, harness.DaemonSet("web", harness.Web(c.Image(ctx, "agnhost"))))
		c.kubectl(ctx, "create", "service", "clusterip", "web", "--tcp=80:8080", "--namespace", ns)
		for _, name := range []string{"allowed", "denied"} {
			c.RunPod(ctx, ns, harness.Pod(name, nodes[0].Name, harness.Idle(c.Image(ctx, "busybox"))))
		}
		get := func(client, host string) AsyncAssertion {
			return Eventually(ctx, func() harness.Result {
				return c.PodExec(ctx, ns, client, "wget", "-qO-", "-T", "5", "http://"+host+"/hostname")
			}).WithTimeout(2 * time.Minute)
		}
		for _, p := range web {
			get("denied", p.Status.PodIP+":8080").Should(HaveField("Stdout", p.Name))
		}
		get("denied", "web").Should(HaveField("Stdout", HavePrefix("web-")))

		By("allowing only one client")
		c.apply(ctx, fmt.Sprintf(ciliumPolicy, ns))
		for _, p := range web {
			get("denied", p.Status.PodIP+":8080").Should(HaveField("Stderr", ContainSubstring("timed out")))
			get("allowed", p.Status.PodIP+":8080").Should(HaveField("Stdout", p.Name))
		}

		By("passing Cilium's own health probes, which run every two minutes")
		Eventually(ctx, func() string {
			return c.kubectl(ctx, "exec", "--namespace=kube-system", "daemonset/cilium", "--", "cilium-dbg", "status")
		}).WithTimeout(5 * time.Minute).WithPolling(10 * time.Second).Should(ContainSubstring("3/3 reachable"))
	})
})
