package cluster_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"os"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("A pod with host requirements", func() {
	It("starts without a capability that nodes do not have, and gets a warning", func(ctx SpecContext) {
		ns := c.Namespace(ctx)
		pod := harness.Pod("clock", "", harness.Idle(c.Image(ctx, "busybox")))
		pod.Spec.Containers[0].SecurityContext = &corev1.SecurityContext{
			Capabilities: &corev1.Capabilities{Add: []corev1.Capability{"SYS_TIME"}}, // as node-exporter does
		}
		c.RunPod(ctx, ns, pod)
		Eventually(ctx, func(ctx context.Context) string {
			return c.Kluster.Must(ctx, "kubectl", "--cluster", c.Name, "--", "describe", "pod", "clock", "-n", ns).Stdout
		}).WithTimeout(time.Minute).Should(MatchRegexp(`Warning +CapabilityDropped .*SYS_TIME`))
	})

	It("has the limits and tokens of a kubeadm cluster", func(ctx SpecContext) {
		ns := c.Namespace(ctx)
		c.RunPod(ctx, ns, harness.Pod("plain", "", harness.Idle(c.Image(ctx, "busybox"))))
		limits := strings.Fields(c.PodExec(ctx, ns, "plain", "sh", "-c", "ulimit -Sn; ulimit -Hn").Stdout)
		Expect(limits).To(HaveExactElements("1024", Not(Equal("1024"))), "soft and hard limits of open files")
		header, _, _ := strings.Cut(c.PodExec(ctx, ns, "plain", "cat", "/var/run/secrets/kubernetes.io/serviceaccount/token").Stdout, ".")
		Expect(base64.RawURLEncoding.DecodeString(header)).To(ContainSubstring(`"alg":"RS256"`))
	})

	It("runs in a user namespace", func(ctx SpecContext) {
		pod := harness.Pod("mapped", "", harness.Command(c.Image(ctx, "busybox"), "awk", "{print $2}", "/proc/self/uid_map"))
		pod.Spec.HostUsers = new(false)

		hostUID := strings.TrimSpace(c.FinishPod(ctx, c.Namespace(ctx), pod))

		Expect(strconv.Atoi(hostUID)).To(BeNumerically(">=", 65536))
	})

	It("finds the node's product name, if the host has one", func(ctx SpecContext) {
		const file = "/sys/class/dmi/id/product_name"
		want := "kluster"
		if _, err := os.Stat(file); err != nil {
			want = "none"
		}
		pod := harness.Pod("product", "", harness.Command(c.Image(ctx, "busybox"), "sh", "-c", `cat "$0" 2>/dev/null || echo none`, file))

		Expect(strings.TrimSpace(c.FinishPod(ctx, c.Namespace(ctx), pod))).To(Equal(want))
	})

	It("finds the host's devices", func(ctx SpecContext) {
		ns := c.Namespace(ctx)
		privileged := true
		pod := harness.Pod("devices", "", harness.Idle(c.Image(ctx, "busybox")))
		pod.Spec.Containers[0].SecurityContext = &corev1.SecurityContext{Privileged: &privileged}
		c.RunPod(ctx, ns, pod)
		for _, device := range []string{"/dev/fuse", "/dev/net/tun", "/dev/kvm", "/dev/loop-control", "/dev/loop0"} {
			if _, err := os.Stat(device); err != nil {
				AddReportEntry("the host has no " + device)
				continue
			}
			Expect(c.PodExec(ctx, ns, "devices", "test", "-e", device)).To(HaveField("Code", 0), device)
		}
	})
})

var _ = Describe("Timers", func() {
	It("have extra slack in etcd and the kubelet, but not in kube-proxy or workloads", func(ctx SpecContext) {
		ns := c.Namespace(ctx)
		c.RunPod(ctx, ns, harness.Pod("timers", controlPlane(1), harness.Idle(c.Image(ctx, "busybox"))))
		Expect(c.PodExec(ctx, ns, "timers", "cat", "/proc/self/timerslack_ns").Stdout).To(Equal("50000\n"))
		Eventually(ctx, func() string {
			return c.MustExec(ctx, controlPlane(1), "sh", "-c", "for p in etcd kubelet kube-proxy; do cat /proc/$(pgrep -xo $p)/timerslack_ns; done")
		}).WithTimeout(time.Minute).Should(Equal("10000000\n10000000\n50000\n"))
	})
})

var _ = Describe("A kubelet", func() {
	It("reports the container runtime's resource usage", func(ctx SpecContext) {
		path := "/api/v1/nodes/" + controlPlane(1) + "/proxy/stats/summary"
		Eventually(ctx, func(ctx context.Context) ([]string, error) {
			text, err := c.Client.CoreV1().RESTClient().Get().AbsPath(path).DoRaw(ctx)
			if err != nil {
				return nil, err
			}
			var summary struct {
				Node struct {
					SystemContainers []struct {
						Name   string
						Memory struct{ WorkingSetBytes uint64 }
					}
				}
			}
			err = json.Unmarshal(text, &summary)
			var used []string
			for _, s := range summary.Node.SystemContainers {
				if s.Memory.WorkingSetBytes > 0 {
					used = append(used, strings.ToLower(s.Name))
				}
			}
			return used, err
		}).WithTimeout(time.Minute).Should(ContainElement("runtime"))
	})
})
