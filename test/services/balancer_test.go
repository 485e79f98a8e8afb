package services_test

import (
	"context"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// addresses is the size of the LoadBalancer address pool in a /24.
const addresses = 64

var _ = Describe("Services of type LoadBalancer", Ordered, func() {
	var ns string
	var first *corev1.Service

	BeforeAll(func(ctx SpecContext) {
		ns = c.Namespace(ctx)
		c.Deploy(ctx, ns, harness.Deployment("web", 1, harness.Web(c.Image(ctx, "agnhost"))))
		made := time.Now()
		first = c.Expose(ctx, ns, harness.Service("web", "web", corev1.ServiceTypeLoadBalancer))
		harness.Answers(ctx, "http://"+harness.BalancerIP(first)+"/hostname", HavePrefix("web-"))
		AddReportEntry("time until the first Service responds", time.Since(made).Round(100*time.Millisecond).String())
	})

	It("are reachable through a host port of the create, which cannot be removed", func(ctx SpecContext) {
		harness.Answers(ctx, "http://"+hostPort(ctx)+"/hostname", HavePrefix("web-"))
		r := c.Run(ctx, "port", "remove", hostPort(ctx), "--cluster", c.Name)
		Expect(r.Code).To(Equal(2), r.String())
		Expect(r.Stderr).To(ContainSubstring("it was published when the cluster was created"))
	})

	It("are reached by name when another Service has the same port", func(ctx SpecContext) {
		c.Deploy(ctx, ns, harness.Deployment("other", 1, harness.Web(c.Image(ctx, "agnhost"))))
		c.Expose(ctx, ns, harness.Service("other", "other", corev1.ServiceTypeLoadBalancer))
		DeferCleanup(func(ctx context.Context) {
			Expect(c.Client.CoreV1().Services(ns).Delete(ctx, "other", metav1.DeleteOptions{})).To(Succeed())
		})
		for _, name := range []string{"other", "web"} {
			at := c.Must(ctx, "port", "add", "0:svc/"+name+":80", "-n", ns, "--cluster", c.Name).Lines()[0]
			DeferCleanup(func(ctx context.Context) { c.Must(ctx, "port", "remove", at, "--cluster", c.Name) })
			harness.Answers(ctx, "http://"+at+"/hostname", HavePrefix(name+"-"))
			Expect(c.Must(ctx, "port", "list", "--cluster", c.Name).Lines()).To(ContainElement(MatchRegexp(`^%s +%s/%s +80 `, at, ns, name)))
		}
	})

	It("get an AllocationFailed event when the IP pool is exhausted", func(ctx SpecContext) {
		services := c.Client.CoreV1().Services(ns)
		for i := range addresses {
			_, err := services.Create(ctx, harness.Service(fmt.Sprintf("web-%d", i), "web", corev1.ServiceTypeLoadBalancer), metav1.CreateOptions{})
			Expect(err).NotTo(HaveOccurred())
		}
		Eventually(ctx, func(ctx context.Context) (given int, err error) {
			list, err := services.List(ctx, metav1.ListOptions{})
			seen := map[string]bool{}
			for _, s := range list.Items {
				for _, at := range s.Status.LoadBalancer.Ingress {
					seen[at.IP] = true
				}
			}
			return len(seen), err
		}).WithTimeout(harness.BalancerTimeout).Should(Equal(addresses), "each Service should have its own address")
		Eventually(ctx, func(ctx context.Context) ([]string, error) {
			list, err := c.Client.CoreV1().Events(ns).List(ctx, metav1.ListOptions{FieldSelector: "reason=AllocationFailed"})
			var told []string
			for _, e := range list.Items {
				told = append(told, e.Message)
			}
			return told, err
		}).WithTimeout(time.Minute).Should(ContainElement(ContainSubstring("no available IPs")))
	})
})
