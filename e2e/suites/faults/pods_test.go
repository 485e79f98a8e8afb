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
	"github.com/kluster-project/kluster/e2e/suites/internal/harness"
)

// The pods "local" and "neighbor" share the API server's node.
var _ = Describe("A network fault of pods", Ordered, Serial, func() {
	var ns, api string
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
	})

	It("cuts pods off from the API server, on its node and on others", func(ctx SpecContext) {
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

	It("delays packets from the API server and from pods", func(ctx SpecContext) {
		const delay = 400 * time.Millisecond
		begin(ctx, "latency", "--pods", ns+"/local", "--delay", delay.String(), "--for", "5m")
		for _, url := range []string{api, services["neighbor"], services["remote"]} {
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
