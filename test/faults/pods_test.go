package faults_test

import (
	"context"
	"fmt"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// The pods "local" and "neighbor" share the API server's node.
var _ = Describe("A network fault of pods", Ordered, Serial, func() {
	const hostPort = 18080
	var ns, api string
	var ways []string // every URL of the pod "remote"
	pods := map[string]*corev1.Pod{}
	services := map[string]string{}

	// curl runs in a pod's network namespace, because the test images have no client that measures time.
	inPod := func(ctx context.Context, name string, command ...string) harness.Result {
		const enter = `sandbox=$(crictl pods -q --namespace "$1" --name "^$2\$")
			exec nsenter -n -t "$(crictl inspectp -o go-template --template '{{.info.pid}}' "$sandbox")" "${@:3}"`
		return c.Exec(ctx, pods[name].Spec.NodeName, append([]string{"bash", "-ec", enter, "-", ns, name}, command...)...)
	}
	// connectTime returns the duration of a TCP handshake, or 0 if the request timed out.
	connectTime := func(ctx context.Context, from, url string) time.Duration {
		GinkgoHelper()
		r := inPod(ctx, from, "curl", "-sSk", "--noproxy", "*", "-m", "3", "-o", "/dev/null", "-w", "%{time_connect}s", url)
		Expect(r.Code).To(BeElementOf(0, 28), r.String())
		took, err := time.ParseDuration(r.Stdout)
		Expect(err).NotTo(HaveOccurred())
		return took
	}
	reaches := func(ctx context.Context, from, url string) bool { return connectTime(ctx, from, url) > 0 }
	direct := func(name string) string { return "http://" + at(pods[name].Status.PodIP, harness.WebPort) }

	BeforeAll(func(ctx SpecContext) {
		ns = c.Namespace(ctx)
		for name, node := range map[string]string{"local": controlPlane(), "neighbor": controlPlane(), "remote": worker(1)} {
			pod := harness.Pod(name, node, harness.Web(c.Image(ctx, "agnhost")))
			pod.Labels = map[string]string{"app": name}
			if name == "remote" {
				pod.Spec.Containers[0].Ports = []corev1.ContainerPort{{ContainerPort: harness.WebPort, HostPort: hostPort}}
			}
			pods[name] = c.RunPod(ctx, ns, pod)
			service, err := c.Client.CoreV1().Services(ns).Create(ctx, harness.Service(name, name, corev1.ServiceTypeClusterIP), metav1.CreateOptions{})
			Expect(err).NotTo(HaveOccurred())
			services[name] = "http://" + at(service.Spec.ClusterIP, int(service.Spec.Ports[0].Port))
		}
		service, err := c.Client.CoreV1().Services("default").Get(ctx, "kubernetes", metav1.GetOptions{})
		Expect(err).NotTo(HaveOccurred())
		api = "https://" + at(service.Spec.ClusterIP, 443) + "/readyz"
		for _, from := range []string{"local", "remote"} {
			for _, url := range services {
				Eventually(ctx, inPod).WithArguments(from, "curl", "-s", "--noproxy", "*", "-m", "2", url).WithTimeout(late).Should(HaveField("Code", 0))
			}
		}
		service = c.Expose(ctx, ns, harness.Service("exposed", "remote", corev1.ServiceTypeLoadBalancer))
		ways = []string{direct("remote"), services["remote"], "http://" + harness.BalancerIP(service), "http://" + at(address(worker(1)), hostPort)}
		for _, node := range []string{controlPlane(), worker(1), worker(2)} {
			ways = append(ways, "http://"+at(address(node), int(service.Spec.Ports[0].NodePort)))
		}
		for _, url := range ways {
			Eventually(ctx, inPod).WithArguments("local", "curl", "-s", "--noproxy", "*", "-m", "2", url).WithTimeout(late).Should(HaveField("Code", 0))
		}
	})

	It("cuts pods off from the API server, on its node and on others", harness.Change, func(ctx SpecContext) {
		a := begin(ctx, "partition", "--pods", ns+"/app in (local,remote)", "--from", "apiserver", "--for", "5m")
		Expect(a.Nodes).To(ConsistOf(controlPlane(), worker(1)))
		Expect(reaches(ctx, "local", api)).To(BeFalse())
		Expect(reaches(ctx, "remote", api)).To(BeFalse())
		Expect(reaches(ctx, "neighbor", api)).To(BeTrue(), "a pod that is not a target")
		Expect(reaches(ctx, "local", services["remote"])).To(BeTrue(), "a pod that is not a peer")
		Expect(c.Exec(ctx, controlPlane(), "curl", "-s", "--noproxy", "*", "-m", "2", direct("local")).Code).To(BeZero(), "the kubelet's probes")
		clearAll(ctx)
		Expect(reaches(ctx, "local", api)).To(BeTrue())
		nothingInside(ctx)
	})

	It("separates pods on one node, also through Services, and cuts established connections", func(ctx SpecContext) {
		stream := fmt.Sprintf(`while printf 'GET /hostname HTTP/1.1\r\nHost: x\r\n\r\n'; do sleep 0.2; done | socat - TCP:%s > /tmp/answers`,
			strings.TrimPrefix(services["neighbor"], "http://"))
		Expect(inPod(ctx, "local", "setsid", "-f", "timeout", "120", "sh", "-c", "exec >/dev/null 2>&1; "+stream).Code).To(BeZero())
		count := func(ctx context.Context) string {
			return c.Exec(ctx, controlPlane(), "grep", "-c", "HTTP/1.1", "/tmp/answers").Stdout
		}
		Eventually(ctx, count).WithTimeout(late).Should(MatchRegexp("^[1-9]"))

		begin(ctx, "partition", "--pods", ns+"/local", "--from-pods", ns+"/app=neighbor", "--for", "5m")
		before := count(ctx)
		Expect(reaches(ctx, "local", direct("neighbor"))).To(BeFalse())
		Expect(reaches(ctx, "neighbor", services["local"])).To(BeFalse())
		Expect(count(ctx)).To(Equal(before), "the established connection")
		Expect(reaches(ctx, "local", api)).To(BeTrue())
		Expect(reaches(ctx, "local", services["remote"])).To(BeTrue())
		clearAll(ctx)
		Eventually(ctx, count).WithTimeout(late).ShouldNot(Equal(before), "the connection resumes")
	})

	DescribeTable("cuts every way between two pods, and no other pod's", func(ctx SpecContext, target, peer, direction string) {
		begin(ctx, "partition", "--pods", ns+"/"+target, "--from-pods", ns+"/"+peer, "--direction", direction, "--for", "5m")
		for _, url := range ways {
			Expect(reaches(ctx, "local", url)).To(BeFalse(), url)
			Expect(reaches(ctx, "neighbor", url)).To(BeTrue(), url)
		}
		ownDSCP := []string{"ping", "-c", "1", "-Q", "0xfc", pods["remote"].Status.PodIP}
		Expect(inPod(ctx, "neighbor", ownDSCP...).Code).To(BeZero(), "a pod that sets DSCP bits")
		Expect(c.Exec(ctx, worker(2), ownDSCP...).Code).To(BeZero(), "a node that sets DSCP bits")
	}, Entry("requests", "local", "remote", "out"), Entry("replies", "local", "remote", "in"))

	It("knows peers by address if the kernel refuses to tag packets", func(ctx SpecContext) {
		harness.RefuseHeaderWrites(ctx, c)
		for _, direction := range []string{"in", "out"} {
			a := begin(ctx, "partition", "--pods", ns+"/local", "--from-pods", ns+"/remote",
				"--direction", direction, "--for", "5m")
			Expect(a.Unaffected).To(ConsistOf(ContainSubstring("NodePorts")))
			Expect(reaches(ctx, "local", direct("remote"))).To(BeFalse(), direction)
			Expect(reaches(ctx, "local", services["remote"])).To(BeFalse(), direction)
			Expect(reaches(ctx, "remote", services["local"])).To(BeFalse(), direction)
			Expect(reaches(ctx, "local", services["neighbor"])).To(BeTrue(), direction)
			clearAll(ctx)
		}
	})

	It("follows its selector, from a new pod's first packet", func(ctx SpecContext) {
		begin(ctx, "partition", "--pods", ns+"/app in (local,later)", "--for", "5m")
		script := fmt.Sprintf("timeout 3 wget -qO- %s/hostname || echo cut off; exec sleep 600", direct("remote"))
		pods["later"] = c.RunPod(ctx, ns, harness.Pod("later", worker(2), harness.Command(c.Image(ctx, "busybox"), "sh", "-c", script)))
		Eventually(ctx, c.Logs).WithArguments(ns, "later").WithTimeout(late).Should(ContainSubstring("cut off"))
		Expect(reaches(ctx, "later", api)).To(BeFalse())
		Expect(reaches(ctx, "later", direct("local"))).To(BeTrue(), "a pod on the same side")
		Expect(list(ctx)).To(ConsistOf(HaveField("TargetPods", ConsistOf(ns+"/later", ns+"/local"))))

		c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "label", "-n", ns, "pod", "later", "app-")
		Eventually(ctx, list).WithTimeout(late).Should(ConsistOf(HaveField("TargetPods", ConsistOf(ns+"/local"))))
		Expect(reaches(ctx, "later", api)).To(BeTrue())
		Expect(reaches(ctx, "later", direct("local"))).To(BeFalse())
	})

	It("names the pods that it cannot affect", func(ctx SpecContext) {
		a := begin(ctx, "partition", "--pods", ns+"/local", "--from-pods", "kube-system", "--for", "5m")
		etcd := "pod kube-system/etcd-" + controlPlane() + " (host network)"
		Expect(a.Unaffected).To(ContainElement(etcd))
		Expect(c.Must(ctx, "fault", "list", "--cluster", c.Name).Stderr).To(ContainSubstring(etcd))
	})

	It("keeps concurrent faults apart", func(ctx SpecContext) {
		DeferCleanup(clearAll)
		var started []*harness.Process
		for _, target := range []string{"local", "remote"} {
			p, err := c.Start(ctx, nil, "fault", "partition", "--cluster", c.Name, "--pods", ns+"/"+target, "--from-pods", ns+"/neighbor", "--for", "5m", "--detach")
			Expect(err).NotTo(HaveOccurred())
			started = append(started, p)
		}
		for _, p := range started {
			Expect(p.Wait()).To(HaveField("Code", 0))
		}
		Expect(reaches(ctx, "neighbor", direct("local"))).To(BeFalse())
		Expect(reaches(ctx, "neighbor", direct("remote"))).To(BeFalse())
		Expect(reaches(ctx, "local", direct("remote"))).To(BeTrue())
	})

	It("drops its share of packets once in each direction", func(ctx SpecContext) {
		begin(ctx, "loss", "--pods", ns+"/local", "--percent", "50", "--for", "5m")
		for _, peer := range []string{"neighbor", "remote"} {
			pings := inPod(ctx, "local", "ping", "-c", "400", "-i", "0.002", "-W", "1", pods[peer].Status.PodIP)
			// The tolerance is more than five standard deviations.
			Expect(strings.Count(pings.Stdout, "bytes from")).To(BeNumerically("~", 100, 50), peer)
		}
	})

	It("delays packets from the API server and from pods", func(ctx SpecContext) {
		const delay = 400 * time.Millisecond
		begin(ctx, "latency", "--pods", ns+"/local", "--delay", delay.String(), "--for", "5m")
		for _, url := range append([]string{api, services["neighbor"]}, ways...) {
			Expect(connectTime(ctx, "local", url)).To(BeNumerically(">=", delay), url)
		}
		clearAll(ctx)
		Expect(c.MustExec(ctx, controlPlane(), "iptables-save")).NotTo(ContainSubstring("KLUSTER-LATENCY"))
	})

	It("drops packets until it expires, when the Go API injects it", func(ctx SpecContext) {
		engine, err := kluster.Connect(ctx, kluster.Options{Program: c.Bin})
		Expect(err).NotTo(HaveOccurred())
		opened, err := engine.Open(ctx, c.Name)
		Expect(err).NotTo(HaveOccurred())
		fault, err := opened.Fault(ctx, kluster.FaultSpec{
			Kind: kluster.FaultLoss, Params: map[string]string{"percent": "100"}, For: 10 * time.Second,
			Pods: &kluster.Pods{Namespace: ns, Name: "remote"}, FromAPIServer: true,
		})
		Expect(err).NotTo(HaveOccurred())
		Expect(reaches(ctx, "remote", api)).To(BeFalse())
		Expect(fault.Wait(ctx)).To(Succeed())
		Expect(reaches(ctx, "remote", api)).To(BeTrue())
		nothingInside(ctx)
	})
})
