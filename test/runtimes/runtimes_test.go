package runtimes_test

import (
	"context"
	"fmt"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = func() bool {
	mixedCase, others := cases[len(cases)-1], cases[:len(cases)-1]
	for _, tc := range append(harness.Sample("clusters", 1, others), mixedCase) {
		Describe("A cluster on "+tc.name, Ordered, ContinueOnFailure, func() {
			m := &made{}
			BeforeAll(func(ctx SpecContext) { *m = *create(ctx, tc.file, tc.args...) }, createLimit)
			It("has nodes with that runtime", func(ctx SpecContext) { m.reports(ctx, tc.runtimes) })
			for _, spec := range specs {
				It(spec.about, func(ctx SpecContext) { spec.run(ctx, m) })
			}
		})
	}
	return true
}()

// specs lists the checks that every cluster must pass.
var specs = []struct {
	about string
	run   func(SpecContext, *made)
}{
	{"serves a Deployment through its Service's DNS name", deploys},
	{"keeps a PVC's data", keepsData},
	{"runs commands in a pod, with stdin and an exit code", execs},
	{"attaches to a pod", attaches},
	{"follows a pod's log", follows},
	{"forwards a port to a pod", forwards},
	{"copies files into a pod and out of it", copies},
	{"honours liveness and readiness probes", probes},
	{"serves a pod's hostPort", hostPort},
	{"runs init containers one after the other", initContainers},
	{"runs a Job to completion", job},
	{"OOM-kills a container that exceeds its memory limit", limitsMemory},
	{"throttles a container at its CPU limit", limitsCPU},
	{"loads an archive of images into every node", loads},
	{"completes or rolls back an interrupted image load", interruptsLoads},
	{"handles concurrent image loads into the same nodes", loadsAtOnce},
	{"refuses images of another platform, and damaged ones", refusesLoads},
	{"lets pods pick their OCI runtime, where the container runtime can", classes},
	{"reports node and pod metrics", measures},
	{"autoscales a Deployment under load", autoscales},
	{"refuses an unsupported or unsafe runtime swap, and changes nothing", refusesSwaps},
	{"recovers after all its nodes are killed", survives},
}

// reports checks that the nodes are Ready, and that they report and run the expected runtimes.
func (m *made) reports(ctx context.Context, want []string) {
	GinkgoHelper()
	var got []string
	for _, n := range m.Nodes(ctx) {
		got = append(got, on(n).Name)
		Expect(m.MustExec(ctx, n.Name, "systemctl", "is-active", on(n).Unit())).To(Equal("active\n"))
	}
	Expect(got).To(ConsistOf(want))
	Expect(m.NotReady(ctx)).To(BeEmpty())
}

func deploys(ctx SpecContext, m *made) {
	nodes := len(m.Nodes(ctx))
	m.Deploy(ctx, m.ns, harness.Deployment("web", int32(nodes), harness.Web(m.agnhost)))
	_, err := m.Client.CoreV1().Services(m.ns).Create(ctx, harness.Service("web", "web", corev1.ServiceTypeClusterIP), metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
	clients := m.DeployEverywhere(ctx, m.ns, harness.DaemonSet("client", harness.Idle(m.busybox)))
	for node, client := range clients {
		heard := map[string]bool{}
		Eventually(ctx, func(ctx context.Context) map[string]bool {
			if r := m.PodExec(ctx, m.ns, client.Name, "wget", "-q", "-T", "5", "-O", "-", "http://web."+m.ns+"/hostname"); r.Code == 0 {
				heard[r.Stdout] = true
			}
			return heard
		}).WithTimeout(reach).Should(HaveLen(nodes), "from %s", node)
	}
}

func execs(ctx SpecContext, m *made) {
	m.eachNode(ctx, func(n corev1.Node) {
		m.RunPod(ctx, m.ns, harness.Pod("shell-"+n.Name, n.Name, harness.Idle(m.busybox)))
		// Retry, because the API server drops its kubelet connections after a certificate renewal.
		Eventually(ctx, func(ctx context.Context) harness.Result {
			return m.kubectl(ctx, "over there", "exec", "-i", "shell-"+n.Name, "--", "sh", "-c", "cat; echo aside >&2; exit 7")
		}).WithTimeout(reach).Should(And(
			HaveField("Stdout", "over there"), HaveField("Stderr", ContainSubstring("aside")), HaveField("Code", 7)))
	})
}

func attaches(ctx SpecContext, m *made) {
	m.eachNode(ctx, func(n corev1.Node) {
		name := "attach-" + n.Name
		c := harness.Command(m.busybox, "sh", "-c", "read line; echo heard $line; sleep 3600")
		c.Stdin, c.StdinOnce = true, true
		m.RunPod(ctx, m.ns, harness.Pod(name, n.Name, c))
		bounded, stop := context.WithTimeout(ctx, 15*time.Second)
		defer stop()
		// "kubectl attach" exits when the pod is deleted. The spec checks its output up to that
		// point.
		go func() {
			defer GinkgoRecover()
			Eventually(ctx, func(ctx context.Context) string { return m.kubectl(ctx, "", "logs", name).Stdout }).
				WithTimeout(10 * time.Second).Should(Equal("heard me\n"))
			m.kubectl(ctx, "", "delete", "pod", name, "--grace-period=1", "--wait=false")
		}()
		Expect(m.kubectl(bounded, "me\n", "attach", "-i", name).Stdout).To(ContainSubstring("heard me"))
	})
}

func follows(ctx SpecContext, m *made) {
	m.eachNode(ctx, func(n corev1.Node) {
		name := "talker-" + n.Name
		const lines = 5
		m.RunPod(ctx, m.ns, harness.Pod(name, n.Name, harness.Command(m.busybox, "sh", "-c",
			fmt.Sprintf("for i in $(seq %d); do echo line $i; sleep 1; done", lines))))
		r := m.kubectl(ctx, "", "logs", "-f", name)
		Expect(r.Code).To(Equal(0), r.String())
		Expect(r.Lines()).To(HaveLen(lines))
		Expect(r.Took).To(BeNumerically(">", 2*time.Second), "the log was not followed to its end")
	})
}

func forwards(ctx SpecContext, m *made) {
	m.eachNode(ctx, func(n corev1.Node) {
		name := "forward-" + n.Name
		m.RunPod(ctx, m.ns, harness.Pod(name, n.Name, harness.Web(m.agnhost)))
		forwarding, stop := context.WithCancel(ctx)
		defer stop()
		var port int
		Eventually(ctx, func() (err error) {
			port, err = m.PortForward(forwarding, m.ns, name, harness.WebPort)
			return err
		}).WithTimeout(reach).Should(Succeed())
		Expect(harness.Get(ctx, fmt.Sprintf("http://127.0.0.1:%d/hostname", port))).To(Equal(name))
	})
}

func loads(ctx SpecContext, m *made) {
	const ref = "kluster.test/it-hello:v1"
	archive, err := harness.ProgramImage(ctx, GinkgoT().TempDir(), ref, "package main\n\nfunc main() { print(\"hello\") }\n")
	Expect(err).NotTo(HaveOccurred())
	m.Must(ctx, "load", "--cluster", m.Name, "--archive", archive, "--verify")
	m.eachNode(ctx, func(n corev1.Node) {
		Expect(m.FinishPod(ctx, m.ns, harness.Pod("hello-"+n.Name, n.Name, harness.Command(ref)))).To(Equal("hello"))
	})
}

// survives must run last, because it kills all nodes at once.
func survives(ctx SpecContext, m *made) {
	e := harness.SpecEngine(ctx)
	nodes := m.Nodes(ctx)
	m.Deploy(ctx, m.ns, harness.Deployment("survivor", int32(len(nodes)), harness.Web(m.agnhost)))
	for _, n := range nodes {
		Expect(e.Kill(ctx, n.Name)).To(Succeed())
	}
	for _, n := range nodes {
		Expect(e.Start(ctx, n.Name)).To(Succeed())
	}
	m.AwaitNodes(ctx, e, 3*time.Minute)
	Eventually(ctx, func(ctx context.Context) []string {
		var answers []string
		for _, p := range m.Pods(ctx, m.ns, "survivor") {
			r := m.PodExec(ctx, m.ns, p.Name, "/agnhost", "--help")
			if r.Code == 0 && harness.PodReady(&p) {
				answers = append(answers, p.Spec.NodeName)
			}
		}
		return answers
	}).WithTimeout(3*time.Minute).Should(HaveLen(len(nodes)), "a pod that can be exec'ed in on every node")
}

func classes(ctx SpecContext, m *made) {
	held := map[string][]string{}
	for _, h := range m.has(ctx) {
		held[h.Node] = h.OCIRuntimes
	}
	for _, oci := range cri.OCINames() {
		for _, n := range m.Nodes(ctx) {
			label := n.Labels["oci.kluster.dev/"+oci]
			picked := on(n).SupportsRuntimeClasses && slices.Contains(held[n.Name], oci)
			Expect(label == "true").To(Equal(picked), "%s: label for %s is %q", n.Name, oci, label)
			if !picked {
				continue
			}
			By(oci + " on " + n.Name)
			pod := harness.Pod("class-"+oci+"-"+n.Name, n.Name, harness.Idle(m.busybox))
			pod.Spec.RuntimeClassName = &oci
			m.RunPod(ctx, m.ns, pod)
			Expect(m.runBy(ctx, n.Name)).To(HaveKeyWithValue(m.ns+"/"+pod.Name+"/c", []string{oci}))
		}
	}
}
