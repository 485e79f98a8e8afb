package ha_test

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("The load balancer", Serial, func() {
	It("restarts automatically when haproxy is killed, and no node goes NotReady", harness.Timed, func(ctx SpecContext) {
		e := engine(ctx)
		w := harness.StartCounter(ctx, c)
		port := portOf(ctx, e)
		Expect(crash(ctx, e, loadBalancer())).To(Succeed())
		w.AwaitMore(ctx, 50, recovery)
		Expect(portOf(ctx, e)).To(Equal(port))
		Consistently(ctx, func(ctx context.Context) ([]string, error) { return c.NotReady(ctx) }).
			WithTimeout(10 * time.Second).Should(BeEmpty())
		verifyNoOutage(ctx, w)
	})

	It("is not needed by the nodes", func(ctx SpecContext) {
		e := engine(ctx)
		port := portOf(ctx, e)
		Expect(e.Stop(ctx, loadBalancer())).To(Succeed())
		DeferCleanup(e.Start, loadBalancer())
		stopped := time.Now()
		// Kubernetes marks a node NotReady 50 s after its last heartbeat.
		Consistently(ctx, notReadyInside).WithTimeout(75 * time.Second).WithPolling(3 * time.Second).Should(BeEmpty())
		Expect(silentInside(ctx, stopped.Add(time.Minute))).To(BeEmpty(), "nodes keep renewing their leases")
		Expect(e.Start(ctx, loadBalancer())).To(Succeed())
		c.AwaitNodes(ctx, e, recovery)
		Expect(portOf(ctx, e)).To(Equal(port))
	})
})

// portOf returns the host address and port at which the load balancer is published.
func portOf(ctx context.Context, e *harness.Engine) string {
	GinkgoHelper()
	lb, err := e.Inspect(ctx, loadBalancer())
	Expect(err).NotTo(HaveOccurred())
	Expect(lb.Ports).To(HaveLen(1))
	return lb.Ports["16443/tcp"]
}

// notReadyInside returns the nodes that are not Ready. It queries the API from inside a control
// plane node, bypassing the load balancer.
func notReadyInside(ctx context.Context) ([]string, error) {
	var list corev1.NodeList
	err := inside(ctx, &list, "nodes")
	var out []string
	for _, n := range list.Items {
		if harness.NodeReady(n).Status != corev1.ConditionTrue {
			out = append(out, n.Name)
		}
	}
	return out, err
}

// silentInside returns the nodes that have not renewed their lease since the given time.
func silentInside(ctx context.Context, since time.Time) ([]string, error) {
	var list coordinationv1.LeaseList
	err := inside(ctx, &list, "leases", "--namespace=kube-node-lease")
	var out []string
	for _, l := range list.Items {
		if l.Spec.RenewTime.Time.Before(since) {
			out = append(out, l.Name)
		}
	}
	return out, err
}

// inside lists objects by running kubectl in a control plane node.
func inside(ctx context.Context, into any, get ...string) error {
	cmd := append([]string{"kubectl", "--kubeconfig=/etc/kubernetes/admin.conf", "--output=json", "get"}, get...)
	r := c.Exec(ctx, controlPlane(1), cmd...)
	if err := json.Unmarshal([]byte(r.Stdout), into); err != nil {
		return fmt.Errorf("%w\n%s", err, r)
	}
	return nil
}
