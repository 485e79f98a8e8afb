package cluster_test

import (
	"context"
	"fmt"
	"net"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// reach is the timeout for a new Service to be programmed on all nodes.
const reach = time.Minute

var _ = Describe("The network", Ordered, ContinueOnFailure, func() {
	var (
		ns      string
		servers []corev1.Pod
		// clients maps each node to an idle pod on that node.
		clients map[string]corev1.Pod
	)

	service := func(ctx context.Context, s *corev1.Service) *corev1.Service {
		GinkgoHelper()
		made, err := c.Client.CoreV1().Services(ns).Create(ctx, s, metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
		return made
	}
	// everywhere fetches url from every node and from a pod on every node, until each client has
	// had a response from every server.
	everywhere := func(ctx context.Context, url string) {
		GinkgoHelper()
		for node, client := range clients {
			for from, fetch := range map[string]func(context.Context) harness.Result{
				"node":          func(ctx context.Context) harness.Result { return c.Exec(ctx, node, curl(url)...) },
				"a pod of node": func(ctx context.Context) harness.Result { return c.PodExec(ctx, ns, client.Name, wget(url)...) },
			} {
				heard := map[string]bool{}
				Eventually(ctx, func(ctx context.Context) map[string]bool {
					if r := fetch(ctx); r.Code == 0 {
						heard[r.Stdout] = true
					}
					return heard
				}).WithTimeout(reach).Should(HaveLen(nodes), "%s from %s %s", url, from, node)
				for _, s := range servers {
					Expect(heard).To(HaveKey(s.Name))
				}
			}
		}
	}

	BeforeAll(func(ctx SpecContext) {
		ns = c.Namespace(ctx)
		c.Deploy(ctx, ns, harness.Deployment("web", nodes, harness.Web(c.Image(ctx, "agnhost"))))
		clients = c.DeployEverywhere(ctx, ns, harness.DaemonSet("client", harness.Idle(c.Image(ctx, "busybox"))))
		servers = c.Pods(ctx, ns, "web")
		Expect(servers).To(HaveLen(nodes))
	})

	It("connects pods across nodes without NAT", harness.Gate, func(ctx SpecContext) {
		for _, client := range clients {
			for _, server := range servers {
				url := fmt.Sprintf("http://%s/clientip", net.JoinHostPort(server.Status.PodIP, fmt.Sprint(harness.WebPort)))
				Eventually(ctx, func(ctx context.Context) harness.Result {
					return c.PodExec(ctx, ns, client.Name, wget(url)...)
				}).WithTimeout(reach).Should(HaveField("Stdout", HavePrefix(client.Status.PodIP+":")),
					"%s to %s", client.Spec.NodeName, server.Spec.NodeName)
			}
		}
	})

	It("routes to a ClusterIP Service from every node and pod", harness.Gate, func(ctx SpecContext) {
		s := service(ctx, harness.Service("cluster-ip", "web", corev1.ServiceTypeClusterIP))
		everywhere(ctx, "http://"+s.Spec.ClusterIP+"/hostname")
	})

	It("routes to a NodePort Service on every node IP, from every node and pod", func(ctx SpecContext) {
		s := service(ctx, harness.Service("node-port", "web", corev1.ServiceTypeNodePort))
		for _, n := range c.Nodes(ctx) {
			everywhere(ctx, fmt.Sprintf("http://%s:%d/hostname", harness.InternalIP(n), s.Spec.Ports[0].NodePort))
		}
	})

	It("resolves Services in pods", harness.Gate, func(ctx SpecContext) {
		service(ctx, harness.Service("by-name", "web", corev1.ServiceTypeClusterIP))
		for _, client := range clients {
			for _, name := range []string{"by-name", "by-name." + ns, "by-name." + ns + ".svc.cluster.local"} {
				Eventually(ctx, func(ctx context.Context) harness.Result {
					return c.PodExec(ctx, ns, client.Name, wget("http://"+name+"/hostname")...)
				}).WithTimeout(reach).Should(HaveField("Stdout", HavePrefix("web-")), "%s on %s", name, client.Spec.NodeName)
			}
		}
	})

	It("resolves a headless Service to its pods", func(ctx SpecContext) {
		service(ctx, harness.Headless("headless", "web"))
		for _, client := range clients {
			Eventually(ctx, func(ctx context.Context) []string {
				return strings.Fields(c.PodExec(ctx, ns, client.Name, "nslookup", "headless."+ns+".svc.cluster.local").Stdout)
			}).WithTimeout(reach).Should(ContainElements(
				servers[0].Status.PodIP, servers[1].Status.PodIP, servers[2].Status.PodIP))
		}
	})

	It("immediately refuses connections to unexposed Service ports and Services without endpoints", harness.Timed, func(ctx SpecContext) {
		s := service(ctx, harness.Service("one-port", "web", corev1.ServiceTypeClusterIP))
		none := service(ctx, harness.Service("no-pods", "nobody", corev1.ServiceTypeClusterIP))
		for _, target := range []string{s.Spec.ClusterIP + ":81", s.Spec.ClusterIP + ":443", none.Spec.ClusterIP + ":80"} {
			for _, n := range c.Nodes(ctx) {
				Eventually(ctx, func(ctx context.Context) harness.Result {
					return c.Exec(ctx, n.Name, curl("http://"+target)...)
				}).WithTimeout(reach).Should(HaveField("Code", 7), "%s from node %s: 7 is curl's \"connection refused\"", target, n.Name)
			}
			for _, p := range servers {
				var r harness.Result
				Eventually(ctx, func(ctx context.Context) string {
					r = c.PodExec(ctx, ns, p.Name, "/agnhost", "connect", "--timeout=5s", target)
					return r.Stderr
				}).WithTimeout(reach).Should(ContainSubstring("REFUSED"), "%s from a pod of %s", target, p.Spec.NodeName)
				harness.WithinLimit("time until a connection is refused", r.Took, 3*time.Second)
			}
		}
	})
})

var _ = It("nodes and pods reach the host by name", harness.Change, func(ctx SpecContext) { harness.ExpectHostByName(ctx, c) })
