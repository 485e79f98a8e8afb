package docs_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/servers"
)

const nodeOfEachRuntime = `nodes:
- {role: control-plane, runtime: containerd, taints: []}
- {role: worker, runtime: cri-dockerd}
- {role: worker, runtime: cri-o}
`

// write creates a file in the shell's directory, and returns its path.
func (s shell) write(name, text string) string {
	GinkgoHelper()
	file := filepath.Join(s.dir, name)
	Expect(os.WriteFile(file, []byte(text), 0o600)).To(Succeed())
	return file
}

var _ = DescribeTable("docs/images.md", func(ctx SpecContext, heading string, hasTLS, hasLogin bool) {
	sh, name := newShell()
	ca, cert := servers.PrivateCA()
	if !hasTLS {
		cert = nil
	}
	registry := servers.NewRegistry(cert, hasLogin)
	registry.Push(ctx, servers.Image(ctx, sh.dir), "team/app:1", ca.Certificate())
	caFile := sh.write("ca.pem", string(ca.Certificate()))

	ours := strings.NewReplacer("registry.example", registry.Addr, "/etc/company/ca.pem", caFile)
	config := ours.Replace(onlyBlock(section("images.md", heading), "yaml")) + nodeOfEachRuntime
	if hasLogin {
		// This is what "docker login" stores. A real registry would have a certificate from a public CA.
		sh.write("config.json", fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, registry.Addr, servers.BasicAuth()))
		GinkgoT().Setenv("DOCKER_CONFIG", sh.dir)
		config += fmt.Sprintf("certificateAuthorities: [%q]\n", caFile)
	}
	sh.must(ctx, "kluster create "+name+" --config "+sh.write("cluster.yaml", config))

	c, err := harness.Connect(sh.kluster, name)
	Expect(err).NotTo(HaveOccurred())
	nodes := c.Nodes(ctx)
	Expect(nodes).To(HaveLen(3))
	for _, n := range nodes {
		By("pulling with " + n.Status.NodeInfo.ContainerRuntimeVersion)
		pod := harness.Pod(n.Name, n.Name, corev1.Container{Name: "app", Image: registry.Addr + "/team/app:1"})
		Expect(c.FinishPod(ctx, "default", pod)).To(Equal("ran\n"))
	}
},
	Entry("pulls with a login on each runtime", SpecTimeout(limit), "A login", true, true),
	Entry("pulls over plain HTTP on each runtime", SpecTimeout(limit), "Plain HTTP", false, false),
	Entry("pulls with a company CA on each runtime", SpecTimeout(limit), "A company CA", true, false),
)

var _ = Describe("docs/addons.md", func() {
	It("shares a ReadWriteMany volume between nodes", func(ctx SpecContext) {
		shared := GinkgoT().TempDir()
		sh, name := newShell()
		ours := strings.NewReplacer("name: dev", "name: "+name, "/srv/shared", shared)
		text := ours.Replace(section("addons.md", "ReadWriteMany volumes"))
		files := blocks(text, "yaml")
		Expect(files).To(HaveLen(2))
		sh.write("shared.yaml", files[0])
		sh.write("volume.yaml", files[1])
		sh.follow(ctx, steps(text)...)

		c, err := harness.Connect(sh.kluster, name)
		Expect(err).NotTo(HaveOccurred())
		appendOn := func(node string) string {
			GinkgoHelper()
			script := fmt.Sprintf("echo %s >>/data/log; cat /data/log", node)
			container := harness.Command(c.Image(ctx, "busybox"), "sh", "-c", script)
			return c.FinishPod(ctx, "default", harness.ClaimPod(node, name+"-"+node, "shared", container))
		}
		const both = "worker-1\nworker-2\n"
		Expect(appendOn("worker-1")).To(Equal("worker-1\n"))
		Expect(appendOn("worker-2")).To(Equal(both))

		sh.kluster.Delete(ctx, name)
		Expect(os.ReadFile(filepath.Join(shared, "log"))).To(BeEquivalentTo(both))
	}, SpecTimeout(limit))
})
