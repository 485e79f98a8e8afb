package cluster_test

import (
	"context"
	"net"
	"slices"
	"strconv"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// policyReach is the timeout for a NetworkPolicy to take effect on all nodes.
const policyReach = 10 * time.Second

var _ = Describe("A NetworkPolicy", Ordered, func() {
	var (
		ns, agnhost, busybox string
		servers              []corev1.Pod
		friend, stranger     *corev1.Pod
	)

	// policy creates a NetworkPolicy for the pods with the given app label.
	policy := func(ctx context.Context, name, app string, fill func(*networkingv1.NetworkPolicySpec)) {
		GinkgoHelper()
		p := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Name: name}}
		p.Spec.PodSelector = metav1.LabelSelector{MatchLabels: map[string]string{"app": app}}
		fill(&p.Spec)
		_, err := c.Client.NetworkingV1().NetworkPolicies(ns).Create(ctx, p, metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
	}
	// connect returns a function that connects from one pod to another pod's web port and returns
	// the exit status: 0 on success, 1 on failure.
	connect := func(from *corev1.Pod, to corev1.Pod) func(context.Context) int {
		target := net.JoinHostPort(to.Status.PodIP, strconv.Itoa(harness.WebPort))
		return func(ctx context.Context) int {
			return c.PodExec(ctx, ns, from.Name, "/agnhost", "connect", "--timeout=1s", target).Code
		}
	}
	reaches := func(ctx context.Context, from *corev1.Pod, code int) {
		GinkgoHelper()
		for _, server := range servers {
			Eventually(ctx, connect(from, server)).WithTimeout(policyReach).Should(Equal(code),
				"%s to %s", from.Name, server.Spec.NodeName)
		}
	}
	tables := func(ctx context.Context) (with []string) {
		for _, n := range c.Nodes(ctx) {
			if c.Exec(ctx, n.Name, "nft", "list", "table", "inet", "kluster-policy").Code == 0 {
				with = append(with, n.Name)
			}
		}
		return with
	}

	BeforeAll(func(ctx SpecContext) {
		ns, agnhost, busybox = c.Namespace(ctx), c.Image(ctx, "agnhost"), c.Image(ctx, "busybox")
		idle := harness.Command(agnhost, "/agnhost", "pause")
		made := []*corev1.Pod{harness.Pod("friend", controlPlane(1), idle), harness.Pod("stranger", controlPlane(2), idle)}
		for _, p := range made {
			_, err := c.Client.CoreV1().Pods(ns).Create(ctx, p, metav1.CreateOptions{})
			Expect(err).NotTo(HaveOccurred())
		}
		c.Deploy(ctx, ns, harness.Deployment("web", nodes, harness.Web(agnhost)))
		servers = c.Pods(ctx, ns, "web")
		Expect(servers).To(HaveLen(nodes))
		for _, p := range made {
			Eventually(ctx, podReady(ns, p.Name)).WithTimeout(harness.PodTimeout).Should(BeTrue())
		}
		friend, stranger = made[0], made[1]
	})

	It("blocks disallowed clients on every node, but not kubelet probes", harness.Change, func(ctx SpecContext) {
		reaches(ctx, stranger, 0)
		policy(ctx, "deny", "web", func(*networkingv1.NetworkPolicySpec) {})
		port := intstr.FromInt32(harness.WebPort)
		policy(ctx, "allow", "web", func(s *networkingv1.NetworkPolicySpec) {
			s.Ingress = []networkingv1.NetworkPolicyIngressRule{{
				From:  []networkingv1.NetworkPolicyPeer{{PodSelector: &friendly}},
				Ports: []networkingv1.NetworkPolicyPort{{Port: &port}},
			}}
		})
		reaches(ctx, stranger, 1)
		reaches(ctx, friend, 0)
		// Probes run every second, and three failures would make a pod unready.
		Consistently(ctx, func(ctx context.Context) bool {
			return !slices.ContainsFunc(c.Pods(ctx, ns, "web"), func(p corev1.Pod) bool { return !harness.PodReady(&p) })
		}).WithTimeout(5*time.Second).WithPolling(time.Second).Should(BeTrue(), "probes keep succeeding")
	})

	It("creates sets that the older nft of kube-proxy can read", func(ctx SpecContext) {
		proxies, err := c.Client.CoreV1().Pods(metav1.NamespaceSystem).List(ctx, metav1.ListOptions{LabelSelector: "k8s-app=kube-proxy"})
		Expect(err).NotTo(HaveOccurred())
		Expect(proxies.Items).NotTo(BeEmpty())
		listed := c.PodExec(ctx, metav1.NamespaceSystem, proxies.Items[0].Name, "nft", "list", "table", "inet", "kluster-policy")
		Expect(listed.Stdout).To(ContainSubstring("map ingress4"), "%s", listed)
	})

	It("is enforced with an nft that can read the sets of newer versions", func(ctx SpecContext) {
		Expect(c.MustExec(ctx, controlPlane(1), "nft", "--version")).NotTo(MatchRegexp(`v1\.(0\.|1\.[01]\b)`))
		// A network namespace of its own keeps the set from kube-proxy.
		const script = "nft 'add table ip other; add set ip other s { type ipv4_addr; }' && nft list ruleset"
		Expect(c.MustExec(ctx, controlPlane(1), "unshare", "--net", "sh", "-c", script)).To(ContainSubstring("set s"))
	})

	It("stays in effect while the pod network's service restarts", func(ctx SpecContext) {
		for _, n := range c.Nodes(ctx) {
			c.MustExec(ctx, n.Name, "systemctl", "restart", "kluster-network")
		}
		for _, server := range servers {
			Expect(connect(stranger, server)(ctx)).To(Equal(1))
		}
		reaches(ctx, friend, 0)
	})

	It("applies to a new pod as soon as it starts", func(ctx SpecContext) {
		policy(ctx, "mute", "born", func(s *networkingv1.NetworkPolicySpec) {
			s.PolicyTypes = []networkingv1.PolicyType{networkingv1.PolicyTypeEgress}
		})
		born := harness.Pod("born", controlPlane(3), harness.Command(busybox, "sh", "-c",
			"nc -w 1 "+servers[0].Status.PodIP+" "+strconv.Itoa(harness.WebPort)+" </dev/null 2>/dev/null && echo open || echo closed"))
		Expect(c.FinishPod(ctx, ns, born)).To(Equal("closed\n"))
	})

	It("leaves no nftables table after deletion", func(ctx SpecContext) {
		Expect(tables(ctx)).To(HaveLen(nodes))
		err := c.Client.NetworkingV1().NetworkPolicies(ns).DeleteCollection(ctx, metav1.DeleteOptions{}, metav1.ListOptions{})
		Expect(err).NotTo(HaveOccurred())
		reaches(ctx, stranger, 0)
		Eventually(ctx, tables).WithTimeout(policyReach).Should(BeEmpty())
	})
})

// friendly selects the pods that are allowed to connect.
var friendly = metav1.LabelSelector{MatchLabels: map[string]string{"app": "friend"}}
