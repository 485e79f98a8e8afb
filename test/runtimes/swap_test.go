package runtimes_test

import (
	"context"
	"fmt"
	"os"
	"syscall"
	"time"

	"github.com/containerd/errdefs"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const (
	// swapGap is the longest allowed time without an acknowledged write during a runtime swap.
	swapGap = 5 * time.Second
	// swapLimit is the timeout for swapping the runtime of all nodes.
	swapLimit = NodeTimeout(15 * time.Minute)
)

// ways lists swaps that run in sequence on one cluster. They cover all six ordered pairs of container
// runtimes, and the last changes only the OCI runtime.
var ways = []way{
	{"cri-o", ""},
	{"cri-dockerd", ""},
	{"containerd", ""},
	{"cri-dockerd", ""},
	{"cri-o", ""},
	{"containerd", "crun"},
	{"containerd", "runc"},
}

// way is the target of a swap: a container runtime and an OCI runtime. If oci is empty, the nodes
// keep their OCI runtime.
type way struct{ to, oci string }

func (w way) String() string {
	if w.oci == "" {
		return w.to
	}
	return w.to + " with " + w.oci
}

// swap returns the kluster arguments that swap nodes to w. nodes holds flags such as "--all".
func (w way) swap(cluster string, nodes ...string) []string {
	args := append([]string{"runtime", "swap", "--cluster", cluster, "--to", w.to}, nodes...)
	if w.oci == "" {
		return args
	}
	return append(args, "--oci-runtime", w.oci)
}

var _ = It("A control plane swaps both of its runtimes, and loses no write", harness.Gate, func(ctx SpecContext) {
	m := &made{Cluster: harness.Lease(ctx, 3)}
	m.Discard()
	node := m.Name + "-control-plane-3"
	web := harness.Deployment("web", 1, harness.Command(m.Image(ctx, "busybox"), "httpd", "-f", "-p", "8080"))
	web.Spec.Template.Spec.NodeSelector = map[string]string{corev1.LabelHostname: node}
	web.Spec.Template.Spec.Tolerations = nil // so that it waits for the node
	mainOf(web).ReadinessProbe = portProbe()
	m.Deploy(ctx, m.Namespace(ctx), web)
	before := m.lasting(ctx)
	w := harness.StartCounter(ctx, m.Cluster)

	// An older containerd compiles in a fraction of another runtime's time.
	r := m.Must(ctx, way{"containerd@1.7", "crun"}.swap(m.Name, "--node", node, "--strict")...)

	Expect(r.Stderr).To(ContainSubstring("1 of 1 workloads are ready again"))
	Expect(m.Nodes(ctx)[2].Status.NodeInfo.ContainerRuntimeVersion).To(HavePrefix("containerd://1.7."))
	m.reports(ctx, []string{"containerd", "containerd", "containerd"})
	Expect(m.has(ctx)).To(HaveExactElements(HaveField("OCIRuntime", "runc"), HaveField("OCIRuntime", "runc"), HaveField("OCIRuntime", "crun")))
	Eventually(ctx, m.runBy).WithArguments(node).WithTimeout(reach).Should(And(Not(BeEmpty()), HaveEach([]string{"crun"})))
	Expect(m.NotReady(ctx)).To(BeEmpty())
	Expect(m.Nodes(ctx)).To(HaveEach(HaveField("Spec.Unschedulable", false)))
	Expect(m.lasting(ctx)).To(Equal(before))
	Expect(m.MustExec(ctx, node, "find", "/var/lib/kubelet/kluster", "-perm", "-o+w", "!", "-type", "l")).To(BeEmpty(), "world-writable files")
	w.Verify(ctx, "during the swap")
}, swapLimit)

var _ = Describe("Three control planes whose runtimes are swapped", harness.Timed, Ordered, func() {
	m := &made{}
	var w *harness.Counter
	var before lasting
	app := harness.App{Databases: []string{"db"}, Replicas: 2}
	var rows string
	BeforeAll(func(ctx SpecContext) {
		*m = *create(ctx, "", "--nodes", "3")
		web := harness.Deployment("web", 3, harness.Web(m.agnhost))
		// Let the pods run on fewer nodes, and keep them off cordoned nodes.
		web.Spec.Template.Spec.TopologySpreadConstraints, web.Spec.Template.Spec.Tolerations = nil, nil
		m.Deploy(ctx, m.ns, web)
		m.DeployEverywhere(ctx, m.ns, harness.DaemonSet("everywhere", harness.Idle(m.busybox)))
		one := intstr.FromInt32(1)
		_, err := m.Client.PolicyV1().PodDisruptionBudgets(m.ns).Create(ctx, &policyv1.PodDisruptionBudget{
			ObjectMeta: metav1.ObjectMeta{Name: "web"},
			Spec:       policyv1.PodDisruptionBudgetSpec{MaxUnavailable: &one, Selector: web.Spec.Selector},
		}, metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
		app.Deploy(ctx, m.Cluster, "first")
		rows = "seed-of-first"
		before = m.lasting(ctx)
		w = harness.StartCounter(ctx, m.Cluster)
	}, createLimit)

	for i, way := range ways {
		It(fmt.Sprintf("keep serving, and lose nothing, on the way to %s (%d)", way, i+1), func(ctx SpecContext) {
			build := fmt.Sprint("build", i)
			archive := app.Build(ctx, build)
			m.Must(ctx, "load", "--cluster", m.Name, "--archive", archive)
			Expect(os.Remove(archive)).To(Succeed())
			Expect(m.AskApp(ctx, "/add/"+build)).To(ContainSubstring(" :"))
			rows += "," + build
			w.Mark()

			r := m.Must(ctx, way.swap(m.Name, "--all", "--exit-code")...)

			GinkgoWriter.Print(r.Stderr)
			Expect(m.AskApp(ctx, "/")).To(Equal(build + " " + rows))
			Expect(r.Stderr).To(And(ContainSubstring("workloads are ready again"), Not(ContainSubstring("warning"))))
			Expect(r.Lines()).To(HaveLen(3))
			AddReportEntry("swap of three nodes to "+way.String(), r.Took.Round(100*time.Millisecond).String())
			m.reports(ctx, []string{way.to, way.to, way.to})
			m.awaitEverywhere(ctx, "everywhere")
			Expect(m.lasting(ctx)).To(Equal(before))
			if way.oci != "" {
				m.allRunBy(ctx, way.oci)
			}
			writes := w.Verify(ctx, "on the way to "+way.String())
			Expect(writes.Acknowledged).To(BeNumerically(">", 20))
			harness.WithinLimit("longest time without a write", writes.Gap, swapGap)
		}, swapLimit)
	}

	It("keep the new runtime after a restart", func(ctx SpecContext) {
		e, node := harness.SpecEngine(ctx), m.Nodes(ctx)[2].Name
		m.Must(ctx, way{"cri-o", "crun"}.swap(m.Name, "--node", node)...)
		Expect(e.Restart(ctx, node)).To(Succeed())
		m.AwaitNodes(ctx, e, 3*time.Minute)
		Expect(on(m.Nodes(ctx)[2]).Name).To(Equal("cri-o"))
		m.AwaitDeployment(ctx, m.ns, "web")
	}, swapLimit)

	for _, step := range harness.Sample("interrupts", 1, []string{"drain", "configuration", "readiness"}) {
		It("roll back when a swap is interrupted: "+step, func(ctx SpecContext) {
			n := m.Nodes(ctx)[0]
			r := m.InterruptedAt(step).Run(ctx, way{to: "cri-dockerd"}.swap(m.Name, "--node", n.Name)...)
			Expect(r.Code).To(Equal(130), r.String())
			Expect(r.Stderr).To(ContainSubstring("the node was rolled back to "))
			now := m.Nodes(ctx)[0]
			Expect(on(now).Name).To(Equal(on(n).Name))
			Expect(now.Spec.Unschedulable).To(BeFalse())
			Expect(m.NotReady(ctx)).To(BeEmpty())
			m.AwaitDeployment(ctx, m.ns, "web")
			Expect(m.lasting(ctx)).To(Equal(before))
		}, swapLimit)
	}

	It("refuse a swap while one of them is down", func(ctx SpecContext) {
		e, down := harness.SpecEngine(ctx), m.Nodes(ctx)[2].Name
		Expect(e.Kill(ctx, down)).To(Succeed())
		w.Mark()
		w.AwaitMore(ctx, 10, time.Minute) // give the load balancer time to notice the dead node
		m.refuses(ctx, 4, "node "+down+": the node is stopped", way{to: "cri-dockerd"}.swap(m.Name, "--node", down)...)
		m.refuses(ctx, 4, "repair the unhealthy control plane "+down, way{to: "cri-dockerd"}.swap(m.Name, "--all")...)
		Expect(e.Start(ctx, down)).To(Succeed())
		m.AwaitNodes(ctx, e, 3*time.Minute)
		m.AwaitDeployment(ctx, m.ns, "web")
		Expect(m.lasting(ctx)).To(Equal(before))
		w.Verify(ctx, "with one of three nodes down")
	}, swapLimit)

	It("are locked during a swap, and the next swap removes a stale lock", func(ctx SpecContext) {
		e, n, lock := harness.SpecEngine(ctx), m.Nodes(ctx)[0], m.Name+"-lock"
		before := m.untouched(ctx)
		first, err := m.Start(ctx, nil, way{to: "cri-dockerd"}.swap(m.Name, "--node", n.Name)...)
		Expect(err).NotTo(HaveOccurred())
		DeferCleanup(func() { _ = first.Signal(syscall.SIGKILL) })
		Eventually(ctx, func(ctx context.Context) error {
			_, err := e.Inspect(ctx, lock)
			return err
		}).WithTimeout(reach).WithPolling(20 * time.Millisecond).Should(Succeed())
		// Suspend the first swap before it stops anything on the node.
		Expect(first.Signal(syscall.SIGSTOP)).To(Succeed())
		m.refuses(ctx, 4, "are being swapped by process", way{to: "cri-dockerd"}.swap(m.Name, "--all")...)
		m.refuses(ctx, 4, "are being swapped by process", "delete", m.Name)

		Expect(first.Signal(syscall.SIGKILL)).To(Succeed())
		first.Wait()
		next := m.Must(ctx, way{to: on(n).Name}.swap(m.Name, "--node", n.Name)...)
		Expect(next.Stderr).To(And(ContainSubstring("removing a stale lock"), ContainSubstring("swapped the runtime of 0 nodes")))
		_, err = e.Inspect(ctx, lock)
		Expect(err).To(Satisfy(errdefs.IsNotFound))
		Expect(m.kubectl(ctx, "", "uncordon", n.Name).Code).To(Equal(0)) // the first swap may have cordoned the node
		Expect(m.untouched(ctx)).To(Equal(before))
		m.AwaitDeployment(ctx, m.ns, "web")
	}, swapLimit)

	It("refuse a swap when a PodDisruptionBudget blocks the drain", func(ctx SpecContext) {
		none := intstr.FromInt32(0)
		budget, err := m.Client.PolicyV1().PodDisruptionBudgets(m.ns).Get(ctx, "web", metav1.GetOptions{})
		Expect(err).NotTo(HaveOccurred())
		budget.Spec.MaxUnavailable = &none
		_, err = m.Client.PolicyV1().PodDisruptionBudgets(m.ns).Update(ctx, budget, metav1.UpdateOptions{})
		Expect(err).NotTo(HaveOccurred())
		Eventually(ctx, func(ctx context.Context) (int32, error) {
			b, err := m.Client.PolicyV1().PodDisruptionBudgets(m.ns).Get(ctx, "web", metav1.GetOptions{})
			return b.Status.DesiredHealthy, err
		}).WithTimeout(reach).Should(Equal(int32(3)))
		m.refuses(ctx, 4, "PodDisruptionBudget "+m.ns+"/web", way{to: "cri-dockerd"}.swap(m.Name, "--all")...)
	}, swapLimit)
})
