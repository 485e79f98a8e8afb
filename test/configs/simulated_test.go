package configs_test

import (
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("Simulated nodes", func() {
	It("run only pods that opt in, and do not break stop, start or node commands", func(ctx SpecContext) {
		c := createText(ctx, "simulatedNodes: 300\n") // more nodes than the pod subnet has CIDRs for
		kubectl := func(args string) []string {
			GinkgoHelper()
			return c.Must(ctx, append([]string{"kubectl", "--cluster", c.Name, "--"}, strings.Fields(args)...)...).Lines()
		}
		simulate := func(name string) string {
			GinkgoHelper()
			pod := harness.Pod(name, "", harness.Idle("no-such-image"))
			pod.Spec.NodeSelector = map[string]string{"type": "kwok"}
			pod.Spec.Tolerations = []corev1.Toleration{{Key: "kwok.x-k8s.io/node", Operator: corev1.TolerationOpExists}}
			return c.RunPod(ctx, metav1.NamespaceDefault, pod).Status.PodIP
		}
		Expect(kubectl("get nodes -l type=kwok --no-headers")).To(And(HaveLen(300), HaveEach(ContainSubstring(" Ready "))))

		By("keeping ordinary pods and kube-proxy on real nodes")
		kubectl("run ordinary --image no-such-image --image-pull-policy Never")
		kubectl("wait pod/ordinary --for condition=PodScheduled")
		Expect(kubectl("get pods -A --no-headers -o custom-columns=:.spec.nodeName")).To(HaveEach(c.node("control-plane-1")))
		first := simulate("first")
		Expect(first).To(HavePrefix("10.244.128."))

		By("restarting the cluster, which makes the controller manager check all pod CIDRs")
		c.Must(ctx, "stop", c.Name)
		c.Must(ctx, "start", c.Name)
		Expect(simulate("second")).To(HavePrefix("10.244.128."))

		By("leaving a pod CIDR free for a real node")
		c.Must(ctx, "node", "add", "--cluster", c.Name)
		Expect(kubectl("get nodes -l type!=kwok --no-headers -o custom-columns=:.spec.podCIDR")).To(ConsistOf("10.244.0.0/24", "10.244.1.0/24"))
		c.Must(ctx, "node", "remove", "--cluster", c.Name, "worker-1")

		By("removing the simulated nodes by uninstalling kwok")
		c.Must(ctx, "addon", "uninstall", "kwok", "--cluster", c.Name)
		Expect(c.Nodes(ctx)).To(HaveLen(1))
	}, NodeTimeout(harness.CreateTimeout+20*time.Minute)) // kwok may have to be compiled
})
