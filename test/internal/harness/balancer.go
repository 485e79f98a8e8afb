package harness

import (
	"context"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// BalancerTimeout is how long a LoadBalancer Service may take to get an address and respond. It
// includes the startup of MetalLB, which the cluster's first such Service triggers.
const BalancerTimeout = 2 * time.Minute

// Expose creates a LoadBalancer Service and returns it once it has an address.
func (c *Cluster) Expose(ctx context.Context, ns string, s *corev1.Service) *corev1.Service {
	ginkgo.GinkgoHelper()
	services := c.Client.CoreV1().Services(ns)
	created, err := services.Create(ctx, s, metav1.CreateOptions{})
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	gomega.Eventually(ctx, func(ctx context.Context) ([]corev1.LoadBalancerIngress, error) {
		created, err = services.Get(ctx, s.Name, metav1.GetOptions{})
		return created.Status.LoadBalancer.Ingress, err
	}).WithTimeout(BalancerTimeout).Should(gomega.Not(gomega.BeEmpty()), "Service %s should get an address", s.Name)
	return created
}

// BalancerIP returns the first address of a Service returned by Expose.
func BalancerIP(s *corev1.Service) string { return s.Status.LoadBalancer.Ingress[0].IP }

// Answers polls url from the host until the response body matches text.
func Answers(ctx context.Context, url string, text gomega.OmegaMatcher) {
	ginkgo.GinkgoHelper()
	gomega.Eventually(ctx, func(ctx context.Context) (string, error) {
		ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
		defer cancel()
		return Get(ctx, url)
	}).WithTimeout(BalancerTimeout).Should(text, url)
}
