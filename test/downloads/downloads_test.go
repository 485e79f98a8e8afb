package downloads_test

import (
	"path/filepath"
	"strings"
	"time"

	"github.com/docker/docker/api/types/container"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("a release binary without a toolchain", Serial, func() {
	It("creates a cluster from downloads despite transient faults, and the next one from its cache", harness.Change, func(ctx SpecContext) {
		h := newHost(ctx)
		h.inject("503:1:^/token", "429:1:/manifests/", "truncate:1:/kubelet$", "truncate:1:^/storage/", "redirect:1:/kubeadm$", `503:1:\.deb$`)
		c := h.create(ctx)
		mapped := harness.Pod("mapped", "", harness.Command(c.Image(ctx, "busybox"), "grep", "-qv", "4294967295", "/proc/self/uid_map"))
		mapped.Spec.HostUsers = new(false)
		c.FinishPod(ctx, "default", mapped)
		h.delete(ctx, c)
		Expect(h.bed.Heal()).To(BeEmpty(), "every fault was injected")

		requests := len(h.bed.Requests())
		h.delete(ctx, h.create(ctx))
		Expect(h.bed.Requests()[requests:]).To(BeEmpty())
	}, fillTimeout)
})

var everything = []string{"--nodes", "3", "--registry", "--addon", "metrics-server"}

var _ = Describe("a container with only kluster and the Docker socket", Ordered, ContinueOnFailure, Serial, func() {
	var (
		h *host
		c *harness.Cluster
	)

	BeforeAll(func(ctx SpecContext) {
		h = newHost(ctx, "registry", "metrics-server", "cri-dockerd", "e2e")
		h.useContainer(ctx, nil, h.Path("sock")+":/var/run/docker.sock")
		c = h.create(ctx, everything...)
	}, fillTimeout)

	It("has three nodes and their metrics", func(ctx SpecContext) {
		expectMetrics(ctx, c, 3)
	}, commandTimeout)

	It("loads an image", func(ctx SpecContext) {
		const ref = "downloads/app:1"
		h.importImage(ctx, ref, map[string]string{"kluster": release})
		h.must(ctx, "load", ref, "--cluster", c.Name)
		app := harness.Command(ref, "/kluster", "version")
		app.ImagePullPolicy = corev1.PullNever
		Expect(c.FinishPod(ctx, "default", harness.Pod("app", "", app))).To(ContainSubstring("kluster"))
	}, commandTimeout)

	It("swaps the container runtime", func(ctx SpecContext) {
		h.must(ctx, "runtime", "swap", "--cluster", c.Name, "--all", "--to", "cri-dockerd")
		Expect(c.Nodes(ctx)).To(HaveEach(HaveField("Status.NodeInfo.ContainerRuntimeVersion", HavePrefix("docker://"))))
		expectWorking(ctx, c)
	}, commandTimeout)

	It("passes the smoke suite", func(ctx SpecContext) {
		r := h.must(ctx, "e2e", "run", "--suite", "smoke", "--cluster", c.Name)
		Expect(r.Stdout + r.Stderr).To(MatchRegexp(`ok: all \d+ specs passed`))
	}, commandTimeout)

	It("deletes the cluster", func(ctx SpecContext) { h.delete(ctx, c) }, commandTimeout)
})

func expectMetrics(ctx SpecContext, c *harness.Cluster, nodes int) {
	GinkgoHelper()
	Expect(c.Nodes(ctx)).To(HaveLen(nodes))
	Eventually(ctx, func() (int, error) {
		list, err := c.Client.Discovery().RESTClient().Get().AbsPath("/apis/metrics.k8s.io/v1beta1/nodes").DoRaw(ctx)
		return strings.Count(string(list), `"usage"`), err
	}).WithTimeout(harness.PodTimeout).Should(Equal(nodes))
}

var _ = Describe("a container with only kluster and DOCKER_HOST=tcp://", Serial, func() {
	It("creates a cluster with a registry and an add-on", func(ctx SpecContext) {
		const address = "tcp://127.0.0.1:2375" // in the isolated host's network namespace
		h := newHost(ctx, "registry", "metrics-server")
		h.EndEngine(ctx, "TERM")
		h.Flags = []string{"--host", address, "--tls=false"}
		h.StartEngine(ctx)
		h.useContainer(ctx, []string{"DOCKER_HOST=" + address})
		c := h.create(ctx, everything...)
		expectMetrics(ctx, c, 3)
		h.delete(ctx, c)
	}, fillTimeout)
})

var _ = Describe("a patch release that is not in the version table", Ordered, ContinueOnFailure, Serial, func() {
	var h *host

	BeforeAll(func(ctx SpecContext) { h = newHost(ctx, "patch") }, fillTimeout)

	DescribeTable("can be selected for a cluster", func(ctx SpecContext, flag, value string) {
		c := h.create(ctx, flag, strings.ReplaceAll(value, "PATCH", h.bed.Patch))
		Expect(c.Client.Discovery().ServerVersion()).To(HaveField("GitVersion", h.bed.Patch))
		Expect(c.Nodes(ctx)).To(HaveEach(HaveField("Status.NodeInfo.KubeletVersion", h.bed.Patch)))
		Expect(h.bed.Requests()).To(ContainElement(And(ContainSubstring(h.bed.Patch), HaveSuffix("/kubelet.sha256"))))
		h.delete(ctx, c)
	},
		harness.Sample("selections", 1, []TableEntry{
			Entry("by version", commandTimeout, "--kubernetes-version", "PATCH"),
			Entry("by kind's image", commandTimeout, "--image", "kindest/node:PATCH"),
			Entry("by version marker", commandTimeout, "--kubernetes-version", "stable"),
		}),
	)
})

var _ = Describe("a persistent download fault", Ordered, ContinueOnFailure, Serial, func() {
	var h *host

	BeforeAll(func(ctx SpecContext) { h = newHost(ctx) }, fillTimeout)

	DescribeTable("fails with one clear error", func(ctx SpecContext, fault, message string) {
		h.inject(fault)
		defer h.bed.Heal()
		name := harness.Name("downloads")
		r := h.run(ctx, "create", "--name", name)
		GinkgoWriter.Println(r)
		AddReportEntry(fault, r.Took.Round(100*time.Millisecond).String())
		Expect(r.Code).To(Equal(1), "%s", r)
		Expect(strings.Count(r.Stderr, "error:")).To(Equal(1), "%s", r)
		Expect(r.Stderr).To(And(MatchRegexp("error: .*"+message), ContainSubstring("hint:"), Not(ContainSubstring("compiling"))))
		Expect(h.Engine().Leftovers(ctx, name)).To(BeEmpty())
		Expect(h.API.ContainerList(ctx, container.ListOptions{All: true})).To(BeEmpty())
	},
		Entry("wrong bytes in a binary", commandTimeout, "corrupt:always:/kubelet$", "kubelet failed verification"),
		Entry("a stall", commandTimeout, "stall:always:/kubelet$", "kubelet: no data received"),
		Entry("truncation", commandTimeout, "truncate:always:/kubelet$", "kubelet: the server closed the connection early"),
		Entry("a redirect loop", commandTimeout, "redirect:always:/kubelet$", "kubelet: more than 10 redirects"),
		Entry("429", commandTimeout, "429:always:/kubelet$", "kubelet: the server returned 429"),
		Entry("503", commandTimeout, "503:always:/kubelet$", "kubelet: the server returned 503"),
	)

	It("does not affect a later create", func(ctx SpecContext) {
		h.delete(ctx, h.create(ctx))
		Expect(filepath.Glob(h.Path("home/.cache/kluster/tmp/*.partial"))).To(BeEmpty())
	}, commandTimeout)
})
