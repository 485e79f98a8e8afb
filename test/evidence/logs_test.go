package evidence_test

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	batchv1 "k8s.io/api/batch/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const mixed = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
ephemeral: true
nodes:
- {role: control-plane, runtime: containerd, taints: []}
- {role: worker, runtime: cri-dockerd}
- {role: worker, runtime: cri-o}
`

// mebibytes returns the disk space of directories in a node.
func mebibytes(ctx context.Context, c *harness.Cluster, node string, dirs string) int {
	GinkgoHelper()
	out := c.MustExec(ctx, node, "sh", "-c", "du -smc "+dirs+" 2>/dev/null | tail -n 1")
	return must(strconv.Atoi(strings.Fields(out)[0]))
}

// deleteWithLogs deletes a namespace, and waits until the kubelets have deleted its pods' logs.
func deleteWithLogs(ctx context.Context, c *harness.Cluster, ns string) {
	GinkgoHelper()
	Expect(c.Client.CoreV1().Namespaces().Delete(ctx, ns, metav1.DeleteOptions{})).To(Succeed())
	for _, n := range c.Nodes(ctx) {
		logDirs := func(ctx context.Context) string { return c.MustExec(ctx, n.Name, "ls", "/var/log/pods") }
		Eventually(ctx, logDirs).WithTimeout(10 * time.Minute).WithPolling(2 * time.Second).ShouldNot(ContainSubstring(ns + "_"))
	}
}

var _ = Describe("Container logs with each runtime", Ordered, ContinueOnFailure, func() {
	var c *harness.Cluster
	var busybox string
	BeforeAll(func(ctx SpecContext) {
		k, name := harness.New(), harness.Name("evidence")
		DeferCleanup(k.Delete, name)
		c = k.Create(ctx, name, harness.Config(mixed)...)
		busybox = c.Image(ctx, "busybox")
	}, NodeTimeout(harness.CreateTimeout+30*time.Minute))

	// runEverywhere starts a shell script on each node, in a new namespace. The pods are named after the nodes.
	runEverywhere := func(ctx context.Context, ns, script string) {
		GinkgoHelper()
		must(c.Client.CoreV1().Namespaces().Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: ns}}, metav1.CreateOptions{}))
		for _, n := range c.Nodes(ctx) {
			pod := harness.Pod(n.Name, n.Name, harness.Command(busybox, "sh", "-c", script))
			pod.Spec.RestartPolicy = corev1.RestartPolicyOnFailure
			Eventually(ctx, func(ctx context.Context) (*corev1.Pod, error) {
				return c.Client.CoreV1().Pods(ns).Create(ctx, pod, metav1.CreateOptions{})
			}).WithTimeout(harness.PodTimeout).ShouldNot(BeNil())
		}
	}
	awaitAll := func(ctx context.Context, ns string, status OmegaMatcher) {
		GinkgoHelper()
		Eventually(ctx, func(ctx context.Context) (*corev1.PodList, error) {
			return c.Client.CoreV1().Pods(ns).List(ctx, metav1.ListOptions{})
		}).WithTimeout(30 * time.Minute).WithPolling(time.Second).Should(HaveField("Items", HaveEach(HaveField("Status", status))))
	}

	It("outlive their containers, their rotation and their pods, until a reset", func(ctx SpecContext) {
		// The first container writes 15 MB after its first line. Each container exits with its number.
		const script = `echo >>/dev/shm/runs; run=$(wc -l </dev/shm/runs); echo "run $run"
			[ $run = 1 ] && yes $(printf %01000d 0) | head -n 15000 && sleep 12; [ $run = 4 ] && exit 0; exit $run`
		runEverywhere(ctx, "gone", script)
		awaitAll(ctx, "gone", HaveField("Phase", corev1.PodSucceeded))
		deleteWithLogs(ctx, c, "gone")

		e := exportLogs(ctx, c)
		Expect(e.Missing).To(BeEmpty())
		for _, runtime := range []string{"containerd", "docker", "cri-o"} {
			Expect(e.Causes).To(ContainElement(HaveField("Runtime", runtime)))
		}
		var crashes []struct {
			Node     string
			ExitCode int
			Line     string
		}
		r := c.Run(ctx, "crashes", c.Name, "-o", "json")
		Expect(r.Code).To(Equal(3))
		r.Decode(&crashes)
		Expect(crashes).To(HaveLen(9))
		for _, n := range c.Nodes(ctx) {
			text := e.text("nodes/" + n.Name + "/pods/gone_*/*/*")
			Expect(strings.Count(text, "run ")).To(Equal(4), n.Name)
			// CRI-O splits a line into partial records where its buffer ends.
			Expect(strings.Count(text, "\n")-strings.Count(text, " stdout P ")).To(Equal(15004), n.Name)
			Expect(crashes).To(ContainElement(And(HaveField("Node", n.Name), HaveField("ExitCode", 2), HaveField("Line", "run 2"))))
		}
		c.Must(ctx, "crashes", c.Name, "--namespace", "default")

		c.Must(ctx, "reset", "--cluster", c.Name)
		e = exportLogs(ctx, c)
		Expect(e.text("nodes/*/pods/gone_*/*/*")).To(BeEmpty())
		Expect(e.text("api/deleted/*")).To(BeEmpty())
		Expect(e.Causes).To(BeEmpty())
	})

	It("stay within the limit if a pod logs 1 GB", func(ctx SpecContext) {
		runEverywhere(ctx, "quiet", "echo needle")
		awaitAll(ctx, "quiet", HaveField("Phase", corev1.PodSucceeded))
		Expect(c.Client.CoreV1().Namespaces().Delete(ctx, "quiet", metav1.DeleteOptions{})).To(Succeed())
		runEverywhere(ctx, "noisy", "yes $(printf %09999d 0) | head -n 100000; echo the end")
		awaitAll(ctx, "noisy", HaveField("Phase", corev1.PodSucceeded))
		deleteWithLogs(ctx, c, "noisy")

		e := exportLogs(ctx, c)
		for _, n := range c.Nodes(ctx) {
			kept := mebibytes(ctx, c, n.Name, history.Dir+"/logs")
			AddReportEntry("MiB kept on "+n.Name, kept)
			Expect(kept).To(BeNumerically("<=", history.MaxContainerLogs>>20+1))
			Expect(mebibytes(ctx, c, n.Name, "/var/log/pods /var/lib/docker/containers")).To(BeNumerically("<", 20))
			Expect(c.MustExec(ctx, n.Name, "sh", "-c", "ls -l /proc/[0-9]*/fd 2>/dev/null; true")).NotTo(MatchRegexp(`\.log\S* \(deleted\)`))
			Expect(strings.Count(e.text("nodes/"+n.Name+"/pods/noisy_*/*/*"), "the end")).To(Equal(1))
			Expect(e.text("nodes/" + n.Name + "/pods/quiet_*/*/*")).To(ContainSubstring("needle"))
			Expect(e.Missing).To(ContainElement(HavePrefix("nodes/" + n.Name + "/pods: the node dropped the oldest logs of 1 container(s), including noisy_")))
		}
	})

	It("stay within the limit if 500 pods come and go", func(ctx SpecContext) {
		const pods = 500
		node := c.Nodes(ctx)[0].Name
		c.Must(ctx, "reset", "--cluster", c.Name)
		runEverywhere(ctx, "many", "echo the first")
		awaitAll(ctx, "many", HaveField("Phase", corev1.PodSucceeded))
		job := &batchv1.Job{ObjectMeta: metav1.ObjectMeta{Name: "job"}, Spec: batchv1.JobSpec{Completions: new(int32(pods)), Parallelism: new(int32(25))}}
		job.Spec.Template.Spec = harness.Pod("job", node, harness.Command(busybox, "sh", "-c", "yes $(printf %0999d 0) | head -n 300")).Spec
		job.Spec.Template.Spec.RestartPolicy = corev1.RestartPolicyNever
		must(c.Client.BatchV1().Jobs("many").Create(ctx, job, metav1.CreateOptions{}))
		Eventually(ctx, func(ctx context.Context) (*batchv1.Job, error) {
			return c.Client.BatchV1().Jobs("many").Get(ctx, "job", metav1.GetOptions{})
		}).WithTimeout(30 * time.Minute).WithPolling(2 * time.Second).Should(HaveField("Status.Succeeded", BeEquivalentTo(pods)))
		deleteWithLogs(ctx, c, "many")

		kept := mebibytes(ctx, c, node, history.Dir+"/logs")
		AddReportEntry("MiB kept", fmt.Sprint(kept, " of logs, ", mebibytes(ctx, c, node, history.Dir), " in all"))
		Expect(kept).To(BeNumerically("~", history.MaxLogs>>20-5, 5))
		e := exportLogs(ctx, c)
		Expect(e.text("nodes/"+node+"/pods/many_"+node+"_*/*/*")).To(BeEmpty(), "the oldest log")
		Expect(e.Missing).To(ContainElement(ContainSubstring("the node dropped the oldest logs")))
		Expect(strings.Count(e.text("api/deleted/pods.yaml"), "generateName: job-")).To(BeNumerically(">=", pods))
	})
})
