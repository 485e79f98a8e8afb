package versions_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// Compiling v1.38 needs Go 1.27, or GOTOOLCHAIN=auto.
var _ = Describe("Three control planes on v1.37 with cri-dockerd", Ordered, func() {
	const newest = "v1.38.0"
	mayBuild := NodeTimeout(90 * time.Minute)
	app := harness.App{Databases: []string{"db"}, Replicas: 2}
	rows := app.Seeded("one")
	var c *harness.Cluster
	var writes *harness.Counter

	// change writes a row, runs a command, and checks that no write to the application or the API was lost.
	change := func(ctx context.Context, row string, command ...string) {
		GinkgoHelper()
		Expect(c.AskApp(ctx, "/add/"+row)).To(HavePrefix("one :"))
		rows += "," + row

		r := c.Must(ctx, append(command, "--cluster", c.Name, "--exit-code", "--timeout", "15m")...)

		AddReportEntry(strings.Join(command, " "), r.Took.Round(time.Second).String())
		Expect(c.AskApp(ctx, "/")).To(Equal(rows))
		Expect(writes.Verify(ctx, "during "+command[0]).Acknowledged).To(BeNumerically(">", 0))
		writes.Mark()
	}

	BeforeAll(func(ctx SpecContext) {
		k, name := harness.SuiteKluster(), harness.Name("newest")
		DeferCleanup(k.Delete, name)
		c = k.Create(ctx, name, "--control-planes", "3", "--workers", "0", "--kubernetes-version", "v1.37", "--runtime", "cri-dockerd")
		app.Deploy(ctx, c, "one")
		writes = harness.StartCounter(ctx, c)
	}, mayBuild)

	It("are upgraded to "+newest, func(ctx SpecContext) {
		change(ctx, "upgraded", "upgrade", "--to", newest)

		Expect(c.Nodes(ctx)).To(HaveEach(HaveField("Status.NodeInfo.KubeletVersion", newest)))
	}, mayBuild)

	It("serve exec, attach and port-forward over WebSockets", func(ctx SpecContext) {
		ns := c.Namespace(ctx)
		c.RunPod(ctx, ns, harness.Pod("web", "", harness.Web(c.Image(ctx, "agnhost"))))
		echo := harness.Command(c.Image(ctx, "busybox"), "head", "-n", "1")
		echo.Stdin = true
		c.RunPod(ctx, ns, harness.Pod("echo", "", echo))

		Expect(c.PodExec(ctx, ns, "web", "echo", "executed")).To(HaveField("Stdout", "executed\n"))

		attach := []string{"kubectl", "--cluster", c.Name, "--", "attach", "--stdin", "--namespace", ns, "echo"}
		Expect(c.RunIn(ctx, strings.NewReader("attached\n"), attach...)).To(HaveField("Code", 0))
		Eventually(ctx, func() string {
			return c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "logs", "--namespace", ns, "echo").Stdout
		}).WithTimeout(harness.PodTimeout).Should(Equal("attached\n"))

		port, err := c.PortForward(ctx, ns, "web", harness.WebPort)
		Expect(err).NotTo(HaveOccurred())
		harness.Answers(ctx, fmt.Sprintf("http://127.0.0.1:%d/hostname", port), Equal("web"))

		c.DeletePod(ctx, ns, "web")
		c.DeletePod(ctx, ns, "echo")
	})

	for _, version := range []string{"1.7", "2"} {
		It("are swapped to containerd "+version, func(ctx SpecContext) {
			change(ctx, "containerd"+version, "runtime", "swap", "--all", "--to", "containerd@"+version)

			reported := HavePrefix("containerd://" + version + ".")
			Expect(c.Nodes(ctx)).To(HaveEach(HaveField("Status.NodeInfo.ContainerRuntimeVersion", reported)))
		}, mayBuild)
	}
})
