package runtimes_test

import (
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// A pod can detect gVisor from the kernel log, which begins with "Starting gVisor...".
var _ = Describe("A cluster with gVisor", func() {
	It("sandboxes only pods with its RuntimeClass, and routes a Service to them", harness.Change, func(ctx SpecContext) {
		m := create(ctx, "", "--nodes", "1", "--oci-runtime", "runsc")
		node := m.Nodes(ctx)[0].Name
		ordinary := m.RunPod(ctx, m.ns, harness.Pod("ordinary", node, harness.Idle(m.busybox)))
		pod := harness.Pod("sandboxed", node, harness.Web(m.agnhost))
		pod.Spec.Containers = append(pod.Spec.Containers, corev1.Container{
			Name: "second", Image: m.busybox, ImagePullPolicy: corev1.PullNever, Command: []string{"sleep", "86400"},
		})
		class := "gvisor"
		pod.Spec.RuntimeClassName = &class
		m.RunPod(ctx, m.ns, pod)
		Expect(m.kubectl(ctx, "", "exec", pod.Name, "-c", "second", "--", "dmesg").Stdout).To(ContainSubstring("gVisor"))
		Expect(m.kubectl(ctx, "", "exec", ordinary.Name, "--", "uname", "-r").Stdout).
			NotTo(Equal(m.kubectl(ctx, "", "exec", pod.Name, "-c", "second", "--", "uname", "-r").Stdout))

		_, err := m.Client.CoreV1().Services(m.ns).Create(ctx, harness.Service("web", pod.Name, corev1.ServiceTypeClusterIP), metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
		Eventually(ctx, func() string {
			return m.PodExec(ctx, m.ns, ordinary.Name, "wget", "-q", "-T", "5", "-O", "-", "http://web/hostname").Stdout
		}).WithTimeout(reach).Should(Equal(pod.Name))
	}, createLimit)
})
