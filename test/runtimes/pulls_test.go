package runtimes_test

import (
	"context"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// expectRefusal checks that the kubelet does not let a pod without a pull secret use the node's copy of an image.
func (m *made) expectRefusal(ctx context.Context, node, image string) {
	GinkgoHelper()
	m.MustExec(ctx, node, "crictl", "inspecti", image)
	container := harness.Command(image, "/busybox", "sleep", "3600")
	container.ImagePullPolicy = corev1.PullIfNotPresent
	pods := m.Client.CoreV1().Pods(m.ns)
	_, err := pods.Create(ctx, harness.Pod("stranger", node, container), metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())

	var state corev1.ContainerState
	Eventually(ctx, func(g Gomega) {
		pod, err := pods.Get(ctx, "stranger", metav1.GetOptions{})
		g.Expect(err).NotTo(HaveOccurred())
		g.Expect(pod.Status.ContainerStatuses).To(HaveLen(1))
		state = pod.Status.ContainerStatuses[0].State
		g.Expect(state.Running != nil || state.Waiting != nil && strings.Contains(state.Waiting.Reason, "ImagePull")).To(BeTrue())
	}).WithTimeout(2 * reach).Should(Succeed())
	Expect(state.Running).To(BeNil(), "the pod runs without a pull secret")
	m.DeletePod(ctx, m.ns, "stranger")
}

func brokenIn(result runtimeswap.Swapped) []string {
	return xslices.Map(result.Verdict.Broken, func(b workload.Broken) string { return b.Name })
}

func notCheckedIn(result runtimeswap.Swapped) []string {
	return xslices.Map(result.Verdict.NotChecked, func(w workload.Warning) string { return w.Name })
}

var _ = Describe("A swap pulls the real images", ofVerdicts, Ordered, func() {
	var m *made
	var c *company
	var node string

	expectFirstBuild := func(ctx context.Context) {
		GinkgoHelper()
		container := harness.Command(c.address+"/app:1", "/busybox", "cat", "/build")
		container.ImagePullPolicy = corev1.PullIfNotPresent
		Expect(m.FinishPod(ctx, m.ns, harness.Pod("build", node, container))).To(Equal("first"))
		m.DeletePod(ctx, m.ns, "build")
	}

	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, "", "--runtime", "containerd@1.7")
		node = m.Nodes(ctx)[0].Name
		c = m.startCompany(ctx)
		m.configureNodes(ctx, c, trustForContainerd+mirrorForContainerd+trustForCRIO)
		m.loadImage(ctx, shellImage(ctx, c.address+"/app:loaded"))

		private := m.scriptIn(c.address+"/private:1", "private", "sleep 3600")
		private.Spec.Template.Spec.ImagePullSecrets = m.pullSecret(ctx, c)
		m.deployAll(ctx, private,
			m.scriptIn(c.address+"/app:1", "moved", "sleep 3600"),
			m.scriptIn(c.address+"/app:loaded", "loaded", "sleep 3600"),
			m.scriptIn(c.address+"/limited:1", "limited", "sleep 3600"),
			m.scriptIn(c.blocked+"/mirrored:1", "mirrored", "sleep 3600"),
		)
		m.Must(ctx, "checkpoint", "--cluster", m.Name, "deployed")
		c.push(ctx, "app", "second")
	}, createLimit)

	for _, to := range []string{"containerd@2.4", "containerd@1.7"} {
		It("with "+to+", and keeps the build of a tag that has moved", func(ctx SpecContext) {
			images := m.MustExec(ctx, node, "crictl", "images", "--quiet")
			c.takeRequests()

			result, _ := m.swapOnlyNode(ctx, to, 0)

			Expect(notCheckedIn(result)).To(BeEmpty())
			requests := c.takeRequests()
			Expect(requests).To(ContainElements(HaveSuffix("/private/manifests/1"), HaveSuffix("/mirrored/manifests/1")))
			Expect(requests).NotTo(ContainElement(HaveSuffix("/loaded")))
			Expect(strings.Fields(m.MustExec(ctx, node, "crictl", "images", "--quiet"))).To(ConsistOf(strings.Fields(images)))
			expectFirstBuild(ctx)
		}, swapLimit)
	}

	It("with CRI-O, which lacks the mirror and meets a rate limit", harness.Change, func(ctx SpecContext) {
		c.isLimited.Store(true)

		result, stderr := m.swapOnlyNode(ctx, "cri-o", 3)

		Expect(brokenIn(result)).To(HaveExactElements("mirrored"))
		Expect(notCheckedIn(result)).To(HaveExactElements("limited"))
		Expect(stderr).To(ContainSubstring("--oci-runtime crun"))
		sharedLayers := m.MustExec(ctx, node, "find", "/var/lib/kubelet/kluster/stores/cri-o", "-name", "diff", "-type", "l")
		Expect(sharedLayers).NotTo(BeEmpty(), "CRI-O should adopt the preloaded layers")
		expectFirstBuild(ctx)
	}, swapLimit)

	It("and its copy of a private image needs the pull secret, also after a reset", harness.Change, func(ctx SpecContext) {
		m.expectRefusal(ctx, node, c.address+"/private:1")
		m.Must(ctx, "reset", "--cluster", m.Name, "deployed")
		m.expectRefusal(ctx, node, c.address+"/private:1")
	}, swapLimit)

	It("and says which it could not check without a network", func(ctx SpecContext) {
		c.server.Close()

		result, _ := m.swapOnlyNode(ctx, "containerd", 3)

		Expect(brokenIn(result)).To(HaveExactElements("mirrored"), "no runtime has pulled it since it was lost")
		Expect(notCheckedIn(result)).To(ConsistOf("private", "moved", "limited"))
	}, swapLimit)

	It("and an added node's copy needs the pull secret too", func(ctx SpecContext) {
		m.Must(ctx, "node", "add", "--cluster", m.Name)
		added := m.Name + "-worker-1"

		m.expectRefusal(ctx, added, c.address+"/private:1")

		pod := harness.Pod("member", added, harness.Command(c.address+"/private:1", "/busybox", "cat", "/build"))
		pod.Spec.Containers[0].ImagePullPolicy = corev1.PullIfNotPresent
		pod.Spec.ImagePullSecrets = []corev1.LocalObjectReference{{Name: "company"}}
		Expect(m.FinishPod(ctx, m.ns, pod)).To(Equal("first"))
	}, createLimit)
})

var _ = It("A swap of a copy from a snapshot pulls what kluster has not loaded", ofVerdicts, func(ctx SpecContext) {
	m := create(ctx, "")
	c := m.startCompany(ctx)
	m.configureNodes(ctx, c, trustForContainerd)
	m.loadImage(ctx, shellImage(ctx, "kluster.test/loaded:1"))
	m.deployAll(ctx, m.scriptIn(c.address+"/app:1", "shop", idle), m.scriptIn("kluster.test/loaded:1", "loaded", idle))
	file := filepath.Join(GinkgoT().TempDir(), "base.kluster")
	m.Must(ctx, "snapshot", "save", "base", "--cluster", m.Name, "--to", file)
	fork := create(ctx, "", "--from", file)
	fork.configureNodes(ctx, c, trustForContainerd)

	result, _ := fork.swapOnlyNode(ctx, "cri-o", 3)

	Expect(brokenIn(result)).To(HaveExactElements("shop"))
	Expect(result.Images).To(ConsistOf(HaveField("Outcome", runtimeswap.ImageLost), HaveField("Outcome", runtimeswap.ImageLoaded)))
}, createLimit)

var _ = It("Swaps of a cluster that has lost its network blame no workload", ofVerdicts, func(ctx SpecContext) {
	m := create(ctx, "", "--runtime", "containerd@1.7")
	c := m.startCompany(ctx)
	m.configureNodes(ctx, c, trustForContainerd)
	m.deployAll(ctx, m.scriptIn(c.address+"/app:1", "shop", "sleep 3600"))
	c.server.Close()

	for _, to := range []string{"containerd@2.4", "containerd@1.7", "cri-o"} {
		result, stderr := m.swapOnlyNode(ctx, to, 0)

		Expect(notCheckedIn(result)).To(HaveExactElements("shop"), to)
		Expect(stderr).To(ContainSubstring("not checked: Deployment " + m.ns + "/shop"))
	}
}, createLimit)
