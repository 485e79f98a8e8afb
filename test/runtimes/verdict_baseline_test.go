package runtimes_test

import (
	"context"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	appsv1 "k8s.io/api/apps/v1"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/ops/workload"
	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/ordinary"
)

// judge runs a command that gives a verdict, and checks its exit status.
func (m *made) judge(ctx context.Context, wantCode int, args ...string) (*workload.Verdict, harness.Result) {
	GinkgoHelper()
	r := m.Run(ctx, append(args, "--exit-code", "--timeout", "4m", "-o", "json")...)
	GinkgoWriter.Print(r.Stderr)
	Expect(r.Code).To(Equal(wantCode), r.String())
	var nodes []struct{ Verdict *workload.Verdict }
	r.Decode(&nodes)
	return nodes[0].Verdict, r
}

// namesWith returns the names of the user's workloads that have a status.
func namesWith(v *workload.Verdict, status workload.Status) []string {
	matching := xslices.Filter(v.All, func(r workload.Result) bool { return r.Status == status && !r.System })
	return xslices.Map(matching, func(r workload.Result) string { return r.Name })
}

func withText(name, field, text string) OmegaMatcher {
	return And(HaveField("Name", name), HaveField(field, ContainSubstring(text)))
}

func portProbe() *corev1.Probe {
	port := &corev1.TCPSocketAction{Port: intstr.FromInt32(harness.WebPort)}
	return &corev1.Probe{PeriodSeconds: 1, ProbeHandler: corev1.ProbeHandler{TCPSocket: port}}
}

func mainOf(d *appsv1.Deployment) *corev1.Container { return &d.Spec.Template.Spec.Containers[0] }

// silentWorkloads returns workloads whose failures on another runtime than Docker Engine leave them Ready or Pending.
func (m *made) silentWorkloads() []*appsv1.Deployment {
	site := m.script("site", "while :; do httpd -f -p 80; sleep 1; done")
	site.Spec.Template.Spec.SecurityContext = &corev1.PodSecurityContext{RunAsUser: new(int64(1000))}

	supervised := m.script("supervised", "sleep 3600")
	mainOf(supervised).LivenessProbe = probe("test", "-e", "/.dockerenv")
	mainOf(supervised).LivenessProbe.PeriodSeconds = 3600

	waiting := m.script("waiting", "sleep 3600")
	wait := harness.Command(m.busybox, "sh", "-c", "until chroot / true; do sleep 1; done")
	wait.Name = "wait"
	waiting.Spec.Template.Spec.InitContainers = []corev1.Container{wait}

	return []*appsv1.Deployment{
		site, supervised, waiting,
		m.script("loopback", "test -e /.dockerenv && exec httpd -f -p 8080; httpd -f -p 127.0.0.1:8080"),
		m.script("tailer", `while sleep 1; do test -e /.dockerenv || echo "[warn]: pattern not matched"; done`),
		m.script("worker", "test -e /.dockerenv && exec sleep 3600; sleep 60; exit 1"),
	}
}

// healthyWorkloads returns workloads that look suspicious, and work on every runtime.
func (m *made) healthyWorkloads() []*appsv1.Deployment {
	client := m.script("client", "nc -w 2 db 80 </dev/null && httpd -f -p 8080")
	mainOf(client).ReadinessProbe = portProbe()
	return []*appsv1.Deployment{
		m.script("db", "sleep 25; httpd -f -p 8080"),
		client,
		m.script("noisy", `while sleep 1; do echo "ERROR as always"; done`),
		m.script("random-port", "httpd -f -p $((40000 + RANDOM % 10000))"),
	}
}

var _ = Describe("A verdict compares with the baseline", ofVerdicts, Ordered, func() {
	var m *made
	healthy := []string{"client", "db", "noisy", "random-port", "retrying"}
	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, "", "--runtime", "cri-dockerd")
		db := harness.Service("db", "db", corev1.ServiceTypeClusterIP)
		Expect(m.Client.CoreV1().Services(m.ns).Create(ctx, db, metav1.CreateOptions{})).NotTo(BeNil())

		standby := m.script("standby", "sleep 3600")
		mainOf(standby).ReadinessProbe = portProbe()
		builder := mounting(m.script("builder", "sleep 3600"), "/var/run/docker.sock", corev1.HostPathSocket)
		cron := &batchv1.CronJob{ObjectMeta: metav1.ObjectMeta{Name: "prune"}}
		cron.Spec.Schedule, cron.Spec.ConcurrencyPolicy = "* * * * *", batchv1.ForbidConcurrent
		pod := &cron.Spec.JobTemplate.Spec.Template.Spec
		*pod = mounting(m.script("prune", "true"), "/var/run/docker.sock", corev1.HostPathSocket).Spec.Template.Spec
		pod.RestartPolicy = corev1.RestartPolicyNever
		Expect(m.Client.BatchV1().CronJobs(m.ns).Create(ctx, cron, metav1.CreateOptions{})).NotTo(BeNil())

		ready := append(append(m.silentWorkloads(), m.healthyWorkloads()...), builder)
		for _, d := range append(ready, standby) {
			Expect(m.Client.AppsV1().Deployments(m.ns).Create(ctx, d, metav1.CreateOptions{})).NotTo(BeNil())
		}
		for _, d := range ready {
			m.AwaitDeployment(ctx, m.ns, d.Name)
		}
		// The database listens by now, so this error is not in the baseline.
		const retry = `until nc -w 2 db 80 </dev/null; do echo "ERROR no database"; sleep 1; done; sleep 3600`
		m.Deploy(ctx, m.ns, m.script("retrying", retry))
	}, createLimit)

	It("names what a swap broke silently, and nothing that only looks suspicious", func(ctx SpecContext) {
		v, _ := m.judge(ctx, 3, way{to: "cri-o"}.swap(m.Name, "--all")...)

		Expect(v.Broken).To(ConsistOf(
			withText("builder", "Cause", "FailedMount"),
			withText("loopback", "Cause", "port 8080 only on the loopback interface"),
			withText("prune", "Cause", "FailedMount"),
			And(withText("site", "Cause", "no longer listens on port 80"), withText("site", "Line", "bind")),
			withText("supervised", "Cause", "liveness probe"),
			And(withText("waiting", "Cause", "init container wait"), withText("waiting", "Line", "chroot")),
			withText("worker", "Cause", "code 1"),
		))
		Expect(v.Warnings).To(ConsistOf(withText("tailer", "Line", "pattern not matched")))
		Expect(namesWith(v, workload.StatusWorking)).To(ContainElements(healthy))
		Expect(namesWith(v, workload.StatusNotTested)).To(ConsistOf("standby"))
	}, swapLimit)

	It("judges the broken workloads again in a swap that changes no node", func(ctx SpecContext) {
		v, _ := m.judge(ctx, 3, way{to: "cri-o"}.swap(m.Name, "--all")...)

		Expect(namesWith(v, workload.StatusBroken)).
			To(ConsistOf("builder", "loopback", "prune", "site", "supervised", "waiting", "worker"))
	}, swapLimit)

	It("judges them in the next swap", func(ctx SpecContext) {
		Expect(m.kubectl(ctx, "", "delete", "deployment", "worker").Code).To(BeZero()) // it takes minutes to judge

		v, r := m.judge(ctx, 3, way{to: "containerd"}.swap(m.Name, "--all")...)

		Expect(namesWith(v, workload.StatusBroken)).To(ConsistOf("builder", "loopback", "prune", "supervised"))
		Expect(v.Warnings).To(ConsistOf(HaveField("Name", "tailer")))
		Expect(r.Stderr).To(MatchRegexp(`working again: .*/site, .*/waiting\n`))
	}, swapLimit)

	It("reports them as working after going back", func(ctx SpecContext) {
		v, r := m.judge(ctx, 0, way{to: "cri-dockerd"}.swap(m.Name, "--all")...)

		Expect(v.Warnings).To(BeEmpty())
		Expect(r.Stderr).To(MatchRegexp(`working again: .*/builder, .*/loopback, .*/supervised\n`))
	}, swapLimit)
})

var _ = Describe("A verdict on some nodes", ofVerdicts, Ordered, func() {
	var m *made
	BeforeAll(func(ctx SpecContext) { m = create(ctx, "") }, createLimit)

	It("does not wait for a pod that was never Ready when a node restarts", func(ctx SpecContext) {
		standby := m.script("standby", "sleep 3600")
		mainOf(standby).ReadinessProbe = portProbe()
		Expect(m.Client.AppsV1().Deployments(m.ns).Create(ctx, standby, metav1.CreateOptions{})).NotTo(BeNil())
		Eventually(ctx, m.Pods).WithArguments(m.ns, "standby").WithTimeout(harness.PodTimeout).
			Should(ConsistOf(HaveField("Status.Phase", corev1.PodRunning)))

		r := m.Run(ctx, "node", "restart", "--cluster", m.Name, "control-plane-1")

		Expect(r.Stderr).To(And(ContainSubstring("workloads are ready again"), Not(ContainSubstring("warning"))))
	}, swapLimit)

	It("names a container without a probe that crashes after a start", func(ctx SpecContext) {
		const script = "test -e /data/lock && { sleep 2; echo stale lock; exit 1; }; touch /data/lock; sleep 3600"
		m.Deploy(ctx, m.ns, mounting(m.script("locked", script), "/var/lib/locked", corev1.HostPathDirectoryOrCreate))
		m.Must(ctx, "stop", m.Name)

		r := m.Must(ctx, "start", m.Name)

		Expect(r.Stderr).To(And(ContainSubstring("/locked"), ContainSubstring("log: stale lock"), Not(ContainSubstring("standby"))))
		Expect(m.kubectl(ctx, "", "delete", "deployments", "--all").Code).To(BeZero())
	}, swapLimit)

	It("says how to test a workload that has left the canary", func(ctx SpecContext) {
		m.Deploy(ctx, m.ns, m.script("jail", "chroot / true && sleep 3600"))
		m.Must(ctx, "node", "add", "--cluster", m.Name, "--role", "worker")
		swap := way{to: "cri-o"}.swap(m.Name, "--node", "control-plane-1")

		v, _ := m.judge(ctx, 3, swap...)

		Expect(namesWith(v, workload.StatusNotTested)).To(ConsistOf("jail"))
		Expect(v.Move).NotTo(BeEmpty())
		for _, command := range v.Move {
			m.Must(ctx, strings.Fields(command)[1:]...)
		}
		v, _ = m.judge(ctx, 3, swap...)
		Expect(v.Broken).To(ConsistOf(withText("jail", "Line", "chroot")))
	}, swapLimit)
})

var _ = Describe("The table of ordinary workloads", ofVerdicts, Ordered, func() {
	var m *made
	// servers names the rows that are Ready and keep running.
	var servers []string
	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, "", ordinary.New(ctx, harness.New(), ordinary.AllWithBreaking()).Flags()...)
		m.Must(ctx, "node", "add", "--cluster", m.Name, "--role", "worker") // after the PVC is bound, so it can be removed
		pinned := ordinary.Get("pinned")
		pinned.Scale(ctx, m.Cluster, 2)
		m.AwaitDeployment(ctx, pinned.Namespace(), pinned.Name)
		isServer := func(r ordinary.Row) bool { return r.IsServer() && r.Name != "standby" }
		servers = ordinary.Names(xslices.Filter(ordinary.All(), isServer))
	}, createLimit)

	for _, runtime := range []string{"cri-o", "cri-dockerd", "containerd"} {
		It("works after a swap to "+runtime+", except for the rows that break there", func(ctx SpecContext) {
			breaking := xslices.Filter(ordinary.AllWithBreaking(), func(r ordinary.Row) bool { return r.BreaksOn == runtime })
			wantCode := 0
			if len(breaking) > 0 {
				wantCode = 3
			}

			v, _ := m.judge(ctx, wantCode, way{to: runtime}.swap(m.Name, "--all")...)

			Expect(namesWith(v, workload.StatusBroken)).To(ConsistOf(ordinary.Names(breaking)))
			Expect(namesWith(v, workload.StatusWorking)).To(ContainElements(servers))
			Expect(v.All).To(ContainElement(And(HaveField("Name", "finished-job"), HaveField("Idle", true))))
			Expect(v.Warnings).To(BeEmpty())
		}, swapLimit)
	}

	It("works after a restart of the control plane, except for a row that no reboot spares", func(ctx SpecContext) {
		r := m.Run(ctx, "node", "restart", "--cluster", m.Name, "control-plane-1")

		// As on any cluster, a reboot runs init containers again, and keeps the emptyDir that this one needs empty.
		Expect(r.Code).To(Equal(3), r.String())
		Expect(r.Stderr).To(MatchRegexp(`warning: 1 of \d+ workloads did not become ready again\n.*/init-clone .*\n.*not empty`))
		clone := ordinary.Get("init-clone")
		ordinary.DeletePods(ctx, m.Cluster, []ordinary.Row{clone})
		m.AwaitDeployment(ctx, clone.Namespace(), clone.Name)
	}, swapLimit)

	It("works after the removal of a node with pods", func(ctx SpecContext) {
		controlPlane, rows := m.Name+"-control-plane-1", ordinary.Named("slow-start", "liveness-only", "db-emptydir")
		ordinary.Get("pinned").Scale(ctx, m.Cluster, 1)
		Expect(m.kubectl(ctx, "", "cordon", controlPlane).Code).To(BeZero())
		ordinary.DeletePods(ctx, m.Cluster, rows)
		for _, row := range rows {
			Eventually(ctx, row.Ask).WithArguments(m.Cluster).WithTimeout(harness.PodTimeout).WithPolling(time.Second).
				Should(HavePrefix("build="))
		}
		Expect(m.kubectl(ctx, "", "uncordon", controlPlane).Code).To(BeZero())

		v, _ := m.judge(ctx, 0, "node", "remove", "--cluster", m.Name, "worker-1")

		Expect(namesWith(v, workload.StatusWorking)).To(ContainElements(servers))
	}, swapLimit)
})
