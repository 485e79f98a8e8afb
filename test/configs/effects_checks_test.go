package configs_test

import (
	"context"
	"strings"

	"github.com/docker/docker/api/types/container"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// kubectlPrints checks the output of kubectl, whose arguments are separated by spaces.
func kubectlPrints(args string, want OmegaMatcher) check {
	return check{"kubectl " + args, func(ctx SpecContext, c *made) {
		r := c.Must(ctx, append([]string{"kubectl", "--cluster", c.Name, "--"}, strings.Fields(args)...)...)
		Expect(strings.TrimSpace(r.Stdout)).To(want)
	}}
}

func fieldIs(objects, path string, want OmegaMatcher) check {
	return kubectlPrints("get "+objects+" -o jsonpath="+path, want)
}

// nodePrints waits until a script in a node has some output.
func nodePrints(node, script string, want OmegaMatcher) check {
	return check{script + " in " + node, func(ctx SpecContext, c *made) {
		Eventually(ctx, func() string { return c.Exec(ctx, c.node(node), "sh", "-c", script).Stdout }).WithTimeout(settle).Should(want)
	}}
}

func podPrints(node, script, want string) check {
	return check{script + " in a pod on " + node, func(ctx SpecContext, c *made) {
		pod := harness.Pod("probe", c.node(node), harness.Command(c.Image(ctx, "busybox"), "sh", "-c", script))
		Expect(c.FinishPod(ctx, c.Namespace(ctx), pod)).To(Equal(want + "\n"))
	}}
}

func notes(text string) check {
	return check{"create reports " + text, func(_ SpecContext, c *made) { Expect(c.Talk).To(ContainSubstring(text)) }}
}

func (c *made) container(ctx SpecContext, node string) container.InspectResponse {
	GinkgoHelper()
	found, err := engine(ctx).API.ContainerInspect(ctx, c.node(node))
	Expect(err).NotTo(HaveOccurred())
	return found
}

func hasImage(node, ref string) check {
	return check{node + " has the image " + ref, func(ctx SpecContext, c *made) { Expect(c.container(ctx, node).Config.Image).To(Equal(ref)) }}
}

// runsWith recognizes an OCI runtime by the file in which it keeps a container's state.
func runsWith(node, oci string) check {
	files := map[string]string{"runc": "state.json", "crun": "status"}
	return nodePrints(node, `find /run -maxdepth 5 -regex '.*/[0-9a-f]+/\(state.json\|status\)' -printf '%f\n' | sort -u`, Equal(files[oci]+"\n"))
}

// privileged needs a cluster of its own, because an older engine that lacks a capability must refuse it.
func privileged(flag string) check {
	return check{"a privileged node, or a refusal", func(ctx SpecContext, c *made) {
		k, name := harness.New(), harness.Name("privileged")
		DeferCleanup(k.Delete, name)
		image := c.container(ctx, first).Config.Image
		probe := (&harness.Kluster{Bin: "docker"}).Run(ctx, "run", "--rm", "--privileged", "--entrypoint", "true", image)
		if probe.Code == 0 {
			own := &made{Cluster: k.Create(ctx, name, flag)}
			Expect(own.container(ctx, first).HostConfig.Privileged).To(BeTrue())
			return
		}

		refused := k.Run(ctx, "create", name, flag)
		Expect(refused.Code).To(Equal(4), refused.Stderr)
		Expect(refused.Stderr).To(ContainSubstring("CAP_"))
		Expect(engine(ctx).Leftovers(ctx, name)).To(BeEmpty())
	}}
}

var compiled = check{"a compiled kubelet", func(ctx SpecContext, c *made) {
	Expect(c.container(ctx, first).Config.Labels).To(ContainElement(ContainSubstring(`"module k8s.io/kubernetes`)))
}}

// onNetwork checks that the nodes are on the network that has the cluster's name and a suffix.
func onNetwork(suffix string) check {
	return check{"the network " + suffix, func(ctx SpecContext, c *made) {
		Expect(c.container(ctx, first).NetworkSettings.Networks).To(HaveKey(c.Name + "-" + suffix))
	}}
}

var runsKeepalived = nodePrints(first, "systemctl is-active keepalived", Equal("active\n"))

// forwardsToService checks that a host address reaches the first LoadBalancer Service with port 80.
func forwardsToService(address string) check {
	return check{address + " forwards to a Service", func(ctx SpecContext, c *made) {
		ns := c.Namespace(ctx)
		c.RunPod(ctx, ns, harness.Pod("web", c.node(first), harness.Web(c.Image(ctx, "agnhost")))) // not on a simulated node
		c.Expose(ctx, ns, harness.Service("web", "web", corev1.ServiceTypeLoadBalancer))
		harness.Answers(ctx, "http://"+address+"/hostname", Equal("web"))
	}}
}

// pulls checks that a node runs an image that prints a text.
func pulls(ctx context.Context, c *made, ref, text string) {
	GinkgoHelper()
	Expect(c.FinishPod(ctx, c.Namespace(ctx), harness.Pod("pulled", c.node(first), harness.Pulled(ref)))).To(Equal(text))
}
