// Package versions_test creates clusters of the Kubernetes minor versions besides the default.
package versions_test

import (
	"fmt"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestVersions(t *testing.T) { harness.RunSuite(t, "kluster: other Kubernetes versions") }

func init() { harness.GatherOnFailure() }

var _ = Describe("A cluster of Kubernetes", func() {
	for _, minor := range []string{"v1.30", "v1.29", "v1.28", "v1.27", "v1.26"} {
		It(minor+" has three Ready nodes and serves a Deployment through its Service", func(ctx SpecContext) {
			k, name := harness.SuiteKluster(), harness.Name("version")
			DeferCleanup(k.Delete, name)
			c := k.Create(ctx, name, "--nodes", "3", "--kubernetes-version", minor, "--wait", "15m")
			Expect(c.Nodes(ctx)).To(And(HaveLen(3), HaveEach(HaveField("Status.NodeInfo.KubeletVersion", HavePrefix(minor+".")))))
			Expect(c.NotReady(ctx)).To(BeEmpty())
			Expect(c.Client.Discovery().ServerVersion()).To(HaveField("GitVersion", HavePrefix(minor+".")))

			ns := c.Namespace(ctx)
			c.Deploy(ctx, ns, harness.Deployment("web", 3, harness.Web(c.Image(ctx, "agnhost"))))

			By("reaching it from the host, through a load balancer")
			service := c.Expose(ctx, ns, harness.Service("web", "web", corev1.ServiceTypeLoadBalancer))
			harness.Answers(ctx, fmt.Sprintf("http://%s/hostname", harness.BalancerIP(service)), HavePrefix("web-"))

			By("reaching it from a pod, by name")
			c.AwaitDeployment(ctx, metav1.NamespaceSystem, "coredns")
			c.RunPod(ctx, ns, harness.Pod("client", "", harness.Idle(c.Image(ctx, "busybox"))))
			Eventually(ctx, func() string {
				return c.PodExec(ctx, ns, "client", "wget", "-qO-", "-T", "5", "http://web/hostname").Stdout
			}).WithTimeout(2 * time.Minute).Should(HavePrefix("web-"))
		}, NodeTimeout(90*time.Minute)) // the node image may need to be built first
	}
})
