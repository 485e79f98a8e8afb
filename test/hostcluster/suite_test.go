// Package hostcluster_test creates clusters whose nodes run as pods. The host cluster is a kluster cluster
// in Docker.
package hostcluster_test

import (
	"context"
	"fmt"
	"os"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// suiteT lets specs run the provider contract tests, which need a *testing.T.
var suiteT *testing.T

func TestPods(t *testing.T) {
	suiteT = t
	harness.RunSuite(t, "kluster: nodes as pods")
}

func init() { harness.GatherOnFailure() }

// limit is the timeout for a spec, which may have to build a node image first.
var limit = NodeTimeout(harness.CreateTimeout + 30*time.Minute)

// patience is the timeout for each wait. It is long because two clusters share the host.
const patience = 8 * time.Minute

// bed is the host cluster, in which the nodes of other clusters run as pods.
type bed struct {
	*harness.Cluster
	engine *harness.Engine
	// pods runs kluster with the Kubernetes provider and the host cluster's kubeconfig.
	pods *harness.Kluster
}

func newBed(ctx SpecContext, args ...string) *bed {
	GinkgoHelper()
	k, name := harness.SuiteKluster(), harness.Name("host")
	DeferCleanup(k.Delete, name)
	pods := &harness.Kluster{Bin: k.Bin, Kubeconfig: k.Kubeconfig, Env: []string{"KLUSTER_PROVIDER=kubernetes"}}
	return &bed{k.Create(ctx, name, args...), harness.SpecEngine(ctx), pods}
}

// nest creates a nested cluster that is deleted when the spec or Ordered container ends.
func (b *bed) nest(ctx context.Context, name string, args ...string) *harness.Cluster {
	GinkgoHelper()
	DeferCleanup(b.pods.Delete, name)
	return b.pods.Create(ctx, name, append(args, "--wait", patience.String())...)
}

// kubectl runs kubectl against a cluster and returns its output, split into words.
func kubectl(ctx context.Context, c *harness.Cluster, args ...string) []string {
	GinkgoHelper()
	return strings.Fields(c.Must(ctx, append([]string{"kubectl", "--cluster", c.Name, "--"}, args...)...).Stdout)
}

func apply(ctx context.Context, c *harness.Cluster, ns, manifest string) {
	GinkgoHelper()
	r := c.RunIn(ctx, strings.NewReader(manifest), "kubectl", "--cluster", c.Name, "--", "apply", "-n", ns, "-f", "-")
	Expect(r.Code).To(BeZero(), r.String())
}

func namespaceOf(c *harness.Cluster) string { return "kluster-" + c.Name }

// podOf returns the pod that runs a node, such as "control-plane-1".
func (b *bed) podOf(ctx context.Context, c *harness.Cluster, node string) *corev1.Pod {
	GinkgoHelper()
	pod, err := b.Client.CoreV1().Pods(namespaceOf(c)).Get(ctx, node+"-0", metav1.GetOptions{})
	Expect(err).NotTo(HaveOccurred())
	return pod
}

// refuses checks that a command exits with status 4 and reports the reason.
func (b *bed) refuses(ctx context.Context, why string, args ...string) {
	GinkgoHelper()
	r := b.pods.Run(ctx, args...)
	Expect(r.Code).To(Equal(4), r.String())
	Expect(r.Stderr).To(ContainSubstring(why))
}

// leftovers lists the resources that nested clusters and deleted pods have left in the host cluster
// and on its nodes.
func (b *bed) leftovers(ctx context.Context) []string {
	left := kubectl(ctx, b.Cluster, "get", "namespaces", "-l", "app.kubernetes.io/managed-by=kluster", "-o", "name")
	left = append(left, kubectl(ctx, b.Cluster, "get", "persistentvolumes", "-o", "name")...)
	pods, err := b.Client.CoreV1().Pods("").List(ctx, metav1.ListOptions{})
	Expect(err).NotTo(HaveOccurred())
	known, links := map[string]bool{}, map[string]int{}
	for _, pod := range pods.Items {
		if known[string(pod.UID)] = true; !pod.Spec.HostNetwork && pod.Status.Phase == corev1.PodRunning {
			links[pod.Spec.NodeName]++
		}
	}
	for _, n := range b.Nodes(ctx) {
		look := func(script string) string { return b.MustExec(ctx, n.Name, "sh", "-c", script) }
		left = append(left, strings.Fields(look("ls /var/local-path-provisioner; ip -o link show type vxlan"))...)
		if got := strings.Count(look("ip -o link show type veth"), "\n") - 1; got != links[n.Name] { // one veth belongs to the node itself
			left = append(left, fmt.Sprintf("%d interfaces for %d pods on %s", got, links[n.Name], n.Name))
		}
		for _, m := range ofPod.FindAllStringSubmatch(look("cat /proc/1/mounts; find /sys/fs/cgroup -type d || true"), -1) {
			if !known[strings.ReplaceAll(m[1], "_", "-")] {
				left = append(left, "mount or cgroup "+m[0]+" on "+n.Name)
			}
		}
	}
	return left
}

var ofPod = regexp.MustCompile(`pod(?:s/)?([0-9a-f]{8}[-_][-_0-9a-f]{27})`)

var _ = Describe("a host cluster of one node without a registry", Ordered, func() {
	var b *bed
	BeforeAll(func(ctx SpecContext) { b = newBed(ctx, "--nodes", "1", "--ephemeral") }, limit)

	It("is examined by doctor", limit, func(ctx SpecContext) {
		Expect(b.pods.Must(ctx, "doctor").Stdout).To(And(
			MatchRegexp(`rights +ok`), MatchRegexp(`pod security +ok`), MatchRegexp(`registry +warn`), MatchRegexp(`ranges +ok .*10\.244\.0\.0/16`)))
	})

	It("rejects host ports and overlapping subnets, and creates nothing", limit, func(ctx SpecContext) {
		b.refuses(ctx, "do not support host ports", "create", "--port", "8080:80")
		b.refuses(ctx, "overlaps the host cluster's", "create", "--set", "networking.serviceSubnet=10.96.0.0/16")
		Expect(b.leftovers(ctx)).To(BeEmpty())
	})

	It("creates, stops, starts and fully deletes a nested cluster with the same name", harness.Change, limit, func(ctx SpecContext) {
		b.Must(ctx, "load", "--cluster", b.Name, b.Summary.Nodes[0].Image)
		c := b.nest(ctx, b.Name, "--image", b.Summary.Nodes[0].Image)
		b.refuses(ctx, "cannot be paused", "pause")
		c.MustExec(ctx, "control-plane-1", "sh", "-c", "echo kept >/usr/local/mine")
		c.Must(ctx, "stop")
		Expect(c.Must(ctx, "get", "clusters").Stdout).To(ContainSubstring("stopped"))
		c.Must(ctx, "start")
		Expect(c.MustExec(ctx, "control-plane-1", "cat", "/usr/local/mine")).To(Equal("kept\n"))
		Expect(c.NotReady(ctx)).To(BeEmpty())
		Expect(b.leftovers(ctx)).NotTo(BeEmpty())

		c.Must(ctx, "delete")
		Eventually(ctx, b.leftovers).WithTimeout(patience).WithPolling(2 * time.Second).Should(BeEmpty())
		_, err := c.NotReady(ctx)
		Expect(err).To(MatchError(syscall.ECONNREFUSED), "the port forward should be closed")
		Expect(os.ReadFile(b.Kubeconfig)).To(ContainSubstring("current-context: " + b.Summary.Context + "\n"))
	})
})

var _ = Describe("a host cluster of three workers", Ordered, ContinueOnFailure, func() {
	b := &bed{}
	BeforeAll(func(ctx SpecContext) {
		harness.SuiteKluster().LocalRegistry(ctx)
		*b = *newBed(ctx, "--control-planes", "1", "--workers", "3", "--registry", "--ephemeral")
	}, limit)

	JustAfterEach(func(ctx SpecContext) {
		if CurrentSpecReport().Failed() && b.pods != nil {
			dir, err := harness.EvidenceDir("pods")
			Expect(err).NotTo(HaveOccurred())
			GinkgoWriter.Println(b.pods.Run(ctx, "export", "logs", dir+"/logs"))
		}
	})

	It("passes the provider contract", limit, b.passesContract)
	Describe("with a control plane and two workers", b.useSpecs)
	Describe("with three control planes", b.lossSpecs)
	Describe("with three control planes without PVCs", b.emptiedSpecs)
	It("lets a job with the documented role create a cluster", limit, b.runsJob)
	It("adds simulated nodes", limit, func(ctx SpecContext) {
		c := b.nest(ctx, harness.Name("pods"), "--simulated-nodes", "50", "--ephemeral")
		Expect(c.Nodes(ctx)).To(HaveLen(51))
		Expect(c.NotReady(ctx)).To(BeEmpty())
	})
	It("runs the smoke suite on two clusters concurrently", limit, func(ctx SpecContext) {
		r := b.pods.Must(ctx, "e2e", "run", "--suite", "smoke", "--create", "--clusters", "2", "--report-dir", GinkgoT().TempDir()+"/report")
		AddReportEntry("smoke", r.Stdout)
	})
	It("leaks no namespace, volume, interface, mount or cgroup", limit, func(ctx SpecContext) {
		Eventually(ctx, b.leftovers).WithTimeout(patience).WithPolling(5 * time.Second).Should(BeEmpty())
	})
})
