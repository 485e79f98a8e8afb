package runtimes_test

import (
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster"
	"github.com/kluster-project/kluster/internal/cluster/drain"
	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// script returns a Deployment that runs a shell script, and stays off cordoned nodes.
func (m *made) script(name, text string) *appsv1.Deployment {
	d := harness.Deployment(name, 1, harness.Command(m.busybox, "sh", "-c", text))
	d.Spec.Template.Spec.TopologySpreadConstraints, d.Spec.Template.Spec.Tolerations = nil, nil
	return d
}

func mounting(d *appsv1.Deployment, hostPath string, kind corev1.HostPathType) *appsv1.Deployment {
	pod := &d.Spec.Template.Spec
	source := corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: hostPath, Type: &kind}}
	pod.Volumes = []corev1.Volume{{Name: "host", VolumeSource: source}}
	pod.Containers[0] = harness.Mounted("host", pod.Containers[0])
	return d
}

func broken(name, change string) OmegaMatcher {
	return And(HaveField("Name", name), HaveField("Changes", ContainElement(ContainSubstring(change))))
}

var _ = Describe("Workloads that need Docker Engine", ofVerdicts, Ordered, func() {
	var m *made
	var undo []string
	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, "", "--runtime", "cri-dockerd")
		_, err := m.Client.AppsV1().Deployments(m.ns).Create(ctx, m.script("never-worked", "sleep 2; exit 1"), metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
		lowPort := m.script("low-port", "httpd -f -p 80")
		lowPort.Spec.Template.Spec.SecurityContext = &corev1.PodSecurityContext{RunAsUser: new(int64(1000))}
		m.Deploy(ctx, m.ns, lowPort)
		m.Deploy(ctx, m.ns, m.script("jail", "chroot / true && sleep 3600"))
		m.Deploy(ctx, m.ns, mounting(m.script("builder", "sleep 3600"), "/var/run/docker.sock", corev1.HostPathSocket))
		// On another runtime, this mount puts a directory in the socket's place.
		m.Deploy(ctx, m.ns, mounting(m.script("untyped", "sleep 3600"), "/run/cri-dockerd.sock", corev1.HostPathUnset))
		m.Deploy(ctx, m.ns, m.script("bystander", "sleep 3600"))
	}, createLimit)

	It("are named by a dry run if their specs show it", func(ctx SpecContext) {
		before := m.untouched(ctx)
		r := m.Must(ctx, way{to: "cri-o"}.swap(m.Name, "--all", "--dry-run")...)
		Expect(r.Lines()).To(ContainElements(ContainSubstring("builder mounts /var/run/docker.sock"), ContainSubstring("untyped mounts")))
		Expect(r.Stdout).NotTo(ContainSubstring("bystander"))
		Expect(m.untouched(ctx)).To(Equal(before))
	}, swapLimit)

	It("are named after a swap, each with what it has lost", func(ctx SpecContext) {
		r := m.Run(ctx, way{to: "cri-o"}.swap(m.Name, "--all", "--exit-code", "--timeout", "1h", "-o", "json")...)

		GinkgoWriter.Print(r.Stderr)
		Expect(r.Code).To(Equal(3), r.String())
		var nodes []runtimeswap.Swapped
		r.Decode(&nodes)
		Expect(nodes[0].Verdict.Broken).To(HaveExactElements(
			And(broken("builder", "/var/run/docker.sock"), HaveField("Cause", ContainSubstring("FailedMount"))),
			And(broken("jail", "SYS_CHROOT"), HaveField("Line", ContainSubstring("chroot"))),
			broken("low-port", "sysctl net.ipv4.ip_unprivileged_port_start was 0, and is 1024"),
			And(broken("untyped", "/run/cri-dockerd.sock"), HaveField("Cause", ContainSubstring("is Ready, but has lost"))),
		))
		Expect(m.kubectl(ctx, "", "get", "pods", "--all-namespaces").Stdout).NotTo(ContainSubstring("stand-in"))
		undo = strings.Fields(nodes[0].Verdict.Undo[0])
	}, swapLimit)

	It("work again after the command that the verdict printed", func(ctx SpecContext) {
		m.Must(ctx, undo[1:]...)
		for _, name := range []string{"builder", "jail", "low-port", "untyped"} {
			m.AwaitDeployment(ctx, m.ns, name)
		}
	}, swapLimit)

	It("stop a swap through the Go API before their budget is violated", func(ctx SpecContext) {
		Expect(m.kubectl(ctx, "", "delete", "deployments", "--all").Code).To(BeZero())
		m.Must(ctx, "node", "add", "--cluster", m.Name)
		spread := harness.Deployment("spread", 2, harness.Command(m.busybox, "sh", "-c", "chroot / true && sleep 3600"))
		spread.Spec.Template.Spec.Tolerations = nil
		// Without a probe, a crashing replica is Ready for a moment, which satisfies the budget.
		probe := corev1.ProbeHandler{Exec: &corev1.ExecAction{Command: []string{"chroot", "/", "true"}}}
		spread.Spec.Template.Spec.Containers[0].ReadinessProbe = &corev1.Probe{ProbeHandler: probe, PeriodSeconds: 1}
		m.Deploy(ctx, m.ns, spread)
		Expect(m.kubectl(ctx, "", "create", "pdb", "spread", "--selector=app=spread", "--min-available=1").Code).To(BeZero())
		engine, err := kluster.Connect(ctx, kluster.Options{})
		Expect(err).NotTo(HaveOccurred())
		c, err := engine.Open(ctx, m.Name)
		Expect(err).NotTo(HaveOccurred())

		verdict, err := c.SwapRuntime(ctx, kluster.SwapOptions{Runtime: "cri-o", Timeout: time.Hour})

		Expect(err).To(MatchError(drain.ErrReplicasDown))
		Expect(verdict.Broken).To(HaveExactElements(broken("spread", "SYS_CHROOT")))
		m.reports(ctx, []string{"cri-o", "cri-dockerd"})
	}, swapLimit)
})
