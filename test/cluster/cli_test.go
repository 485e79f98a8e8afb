package cluster_test

import (
	"os"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// info is a cluster as described in kluster's JSON output.
type info struct {
	Name, KubernetesVersion, Runtime, State, Server string
	Nodes                                           []harness.Machine
}

var _ = Describe("kluster get", harness.Gate, func() {
	It("lists clusters", func(ctx SpecContext) {
		Expect(c.Must(ctx, "get", "clusters", "-o", "name").Lines()).To(ContainElement(c.Name))
		var list []info
		c.Must(ctx, "get", "clusters", "-o", "json").Decode(&list)
		Expect(list).To(ContainElement(And(
			HaveField("Name", c.Name), HaveField("State", "running"), HaveField("Runtime", "containerd"),
			HaveField("KubernetesVersion", c.Nodes(ctx)[0].Status.NodeInfo.KubeletVersion),
			HaveField("Server", c.Config.Host), HaveField("Nodes", HaveLen(nodes+1)),
		)))
		Expect(c.Must(ctx, "get", "clusters").Stdout).To(ContainSubstring(c.Name))
	})

	It("lists nodes", func(ctx SpecContext) {
		names := c.Must(ctx, "get", "nodes", "--cluster", c.Name, "-o", "name").Lines()
		Expect(names).To(ContainElements(controlPlane(1), controlPlane(2), controlPlane(3)))
		var list []harness.Machine
		c.Must(ctx, "get", "nodes", "--cluster", c.Name, "-o", "json").Decode(&list)
		for _, n := range c.Nodes(ctx) {
			Expect(list).To(ContainElement(And(
				HaveField("Name", n.Name), HaveField("Cluster", c.Name), HaveField("Role", "control-plane"),
				HaveField("State", "running"), HaveField("Addresses", ContainElement(harness.InternalIP(n))),
			)))
		}
	})

	It("lists node images with their manifests", func(ctx SpecContext) {
		Expect(c.Must(ctx, "get", "images", "-o", "name").Lines()).NotTo(BeEmpty())
		r := c.Must(ctx, "get", "images", "-o", "json")
		var list []struct{ Manifest struct{ Kubernetes string } }
		r.Decode(&list)
		version := c.Nodes(ctx)[0].Status.NodeInfo.KubeletVersion
		Expect(list).To(ContainElement(HaveField("Manifest.Kubernetes", version)), r.String())
	})

	It("prints a kubeconfig that works", func(ctx SpecContext) {
		file := GinkgoT().TempDir() + "/alone"
		out := c.Must(ctx, "get", "kubeconfig", "--cluster", c.Name).Stdout
		Expect(os.WriteFile(file, []byte(out), 0o600)).To(Succeed())
		alone := &harness.Kluster{Bin: c.Bin, Kubeconfig: file}
		again, err := harness.Connect(alone, c.Name)
		Expect(err).NotTo(HaveOccurred())
		Expect(again.Nodes(ctx)).To(HaveLen(nodes))
	})
})

var _ = Describe("kluster exec", harness.Gate, func() {
	It("passes through the exit status, stdout and stderr", func(ctx SpecContext) {
		r := c.Exec(ctx, controlPlane(1), "sh", "-c", "echo out; echo err >&2; exit 42")
		Expect(r).To(And(HaveField("Code", 42), HaveField("Stdout", "out\n"), HaveField("Stderr", ContainSubstring("err"))), r.String())
	})

	It("passes through stdin unchanged", func(ctx SpecContext) {
		text := strings.Repeat("0123456789abcdef\n", 1<<14) + "\x00\xff"
		r := c.RunIn(ctx, strings.NewReader(text), "exec", "-i", "--cluster", c.Name, controlPlane(2), "--", "cat")
		Expect(r.Code).To(Equal(0))
		Expect(r.Stdout == text).To(BeTrue(), "%d bytes in, %d out", len(text), len(r.Stdout))
	})

	It("names an unknown node in its error", func(ctx SpecContext) {
		r := c.Exec(ctx, "no-such-node", "true")
		Expect(r.Code).To(BeElementOf(1, 2), r.String())
		Expect(r.Stderr).To(ContainSubstring("no-such-node"))
	})
})

var _ = Describe("kluster kubectl", harness.Gate, func() {
	It("talks to the cluster", func(ctx SpecContext) {
		r := c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "get", "nodes", "-o", "name")
		Expect(r.Lines()).To(ConsistOf("node/"+controlPlane(1), "node/"+controlPlane(2), "node/"+controlPlane(3)))
	})

	It("takes manifests on stdin", func(ctx SpecContext) {
		ns := c.Namespace(ctx)
		manifest := "apiVersion: v1\nkind: ConfigMap\nmetadata: {name: from-stdin}\n"
		r := c.RunIn(ctx, strings.NewReader(manifest), "kubectl", "--cluster", c.Name, "--", "apply", "-n", ns, "-f", "-")
		Expect(r.Code).To(Equal(0), r.String())
		Expect(r.Stdout).To(ContainSubstring("from-stdin"))
	})

	It("passes through kubectl's exit status", func(ctx SpecContext) {
		r := c.Run(ctx, "kubectl", "--cluster", c.Name, "--", "get", "nonsense")
		Expect(r.Code).To(Equal(1), r.String())
	})
})

var _ = It("kluster top, status and doctor describe a healthy cluster", harness.Change, func(ctx SpecContext) {
	Expect(c.Must(ctx, "top", "--once", "--cluster", c.Name).Stdout).To(ContainSubstring(controlPlane(nodes)))
	Expect(c.Must(ctx, "status", c.Name).Stdout).To(ContainSubstring("running"))
	Expect(c.Must(ctx, "doctor").Stdout).To(MatchRegexp(`subnets +ok`))
})
