package hostcluster_test

import (
	"context"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const limited = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
nodes:
- {role: control-plane}
- {role: worker}
- {role: worker, cpus: 1, memory: 1Gi}
`

// servesWorkloads checks that a Deployment, a Service's DNS name, a PVC and a NetworkPolicy work
// between two nodes that run on different host nodes.
func (b *bed) servesWorkloads(ctx context.Context, c *harness.Cluster, from, to string) {
	Expect(b.podOf(ctx, c, from).Spec.NodeName).NotTo(Equal(b.podOf(ctx, c, to).Spec.NodeName))
	ns, busybox := c.Namespace(ctx), c.Image(ctx, "busybox")
	// Serve a file that is larger than one packet, to detect a wrong MTU.
	web := harness.Deployment("web", 1, harness.Command(busybox, "sh", "-c", "mkdir /www && seq 100000 >/www/index.html && httpd -f -p 8080 -h /www"))
	web.Spec.Template.Spec.NodeName = c.Name + "-" + to
	c.Deploy(ctx, ns, web)
	kubectl(ctx, c, "expose", "-n", ns, "deployment", "web", "--port=80", "--target-port=8080")
	Expect(c.Client.CoreV1().PersistentVolumeClaims(ns).Create(ctx, harness.Claim("data"), metav1.CreateOptions{})).NotTo(BeNil())
	c.RunPod(ctx, ns, harness.ClaimPod("client", c.Name+"-"+from, "data", harness.Idle(busybox)))
	fetch := func(ctx context.Context) string {
		return c.PodExec(ctx, ns, "client", "sh", "-c", "timeout 5 wget -q -O /data/page http://web && tail -n 1 /data/page || echo refused").Stdout
	}
	Eventually(ctx, fetch).WithTimeout(harness.PodTimeout).Should(Equal("100000\n"))
	apply(ctx, c, ns, `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: deny}, spec: {podSelector: {matchLabels: {app: web}}}}`)
	Eventually(ctx, fetch).WithTimeout(harness.PodTimeout).Should(Equal("refused\n"))
	kubectl(ctx, c, "delete", "-n", ns, "networkpolicy", "deny")
	Eventually(ctx, fetch).WithTimeout(harness.PodTimeout).Should(Equal("100000\n"))
}

func passesSmoke(ctx context.Context, c *harness.Cluster) {
	AddReportEntry("smoke", c.Must(ctx, "e2e", "run", "--suite", "smoke", "--cluster", c.Name, "--report-dir", GinkgoT().TempDir()+"/report").Stdout)
}

func (b *bed) useSpecs() {
	var c *harness.Cluster
	BeforeAll(func(ctx SpecContext) { c = b.nest(ctx, harness.Name("pods"), harness.Config(limited)...) }, limit)

	It("serves workloads across host nodes", limit, func(ctx SpecContext) { b.servesWorkloads(ctx, c, "worker-1", "worker-2") })

	It("applies resource limits to a node's pod and its allocatable resources", limit, func(ctx SpecContext) {
		Expect(b.podOf(ctx, c, "worker-2").Spec.Containers[0].Resources.Limits.Memory().String()).To(Equal("1Gi"))
		has := c.Nodes(ctx)[2].Status.Allocatable
		Expect([]int64{has.Cpu().Value(), has.Memory().Value()}).To(Equal([]int64{1, 1 << 30}))
	})

	It("loads images through the host cluster's registry", limit, func(ctx SpecContext) {
		archive, err := harness.ProgramImage(ctx, GinkgoT().TempDir(), "pods/app:1", `package main; func main() { println("loaded") }`)
		Expect(err).NotTo(HaveOccurred())
		Expect(c.Must(ctx, "load", "--archive", archive, "--verify").Stderr).To(And(ContainSubstring("host cluster's registry"), Not(ContainSubstring("instead"))))
		Expect(c.FinishPod(ctx, c.Namespace(ctx), harness.Pod("app", "", harness.Command("pods/app:1")))).To(ContainSubstring("loaded"))
	})

	It("shows and exports logs", limit, func(ctx SpecContext) {
		Expect(c.Must(ctx, "logs", "worker-1").Stdout).To(ContainSubstring("kubelet"))
		dir := GinkgoT().TempDir() + "/logs"
		c.Must(ctx, "export", "logs", dir)
		Expect(filepath.Glob(dir + "/nodes/*/config/etc/kluster/node.json")).To(HaveLen(3))
	})

	It("gives jobs of the host cluster a kubeconfig", limit, func(ctx SpecContext) {
		node := b.podOf(ctx, c, "worker-1").Spec
		job := harness.Pod("job", node.NodeName, harness.Mounted("conf", harness.Command(node.Containers[0].Image, "kubectl", "--kubeconfig", "/data/config", "get", "services")))
		job.Spec.Volumes = []corev1.Volume{{Name: "conf", VolumeSource: corev1.VolumeSource{Secret: &corev1.SecretVolumeSource{SecretName: "kubeconfig"}}}}
		Expect(b.FinishPod(ctx, namespaceOf(c), job)).To(MatchRegexp(`kubernetes +ClusterIP +10\.249\.0\.1 `))
	})

	It("reboots a node", limit, func(ctx SpecContext) { c.Must(ctx, "node", "reboot", "worker-1") })

	It("passes the smoke suite", limit, func(ctx SpecContext) { passesSmoke(ctx, c) })
}
