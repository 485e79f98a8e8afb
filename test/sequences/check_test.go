package sequences_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/sequence"
)

// entryLabel marks the ConfigMaps that the steps create.
const entryLabel = "entry"

// way sends first requests, and returns their answers.
type way func(context.Context, sequence.State) []string

// check compares the cluster with the model. It sends the requests first, and never retries the application's.
func (r *runner) check(ctx context.Context, step sequence.Step) {
	want := step.Want
	rowAnswers := make(chan map[string]string, 1)
	go func() { rowAnswers <- r.rows.Ask(ctx, r.Cluster) }()
	answer := fmt.Sprintf("%s seed-of-%s,%s", buildName(want.Build), buildName(0), strings.Join(want.Rows, ","))
	ways := []way{r.byHostPort, r.byAddress, r.byName, r.fromNodes}
	answers := xslices.ParallelMap(ways, func(ask way) []string {
		defer GinkgoRecover() // leaves no answers, which ends the sequence below
		return ask(ctx, want)
	})
	Expect(answers).To(HaveEach(HaveEach(HaveSuffix(": " + answer))))
	r.checkRows(ctx, <-rowAnswers, step.Keeps)
	r.checkNodes(ctx, want)
	r.checkObjects(ctx, want)
	Expect(r.get(ctx, r.appPods(ctx)[0], "denied", "1s")).To(ContainSubstring("Timeout"), "the policy should drop this")
	for _, n := range want.Nodes {
		r.MustExec(ctx, r.nodeName(n), "crictl", "inspecti", app.Image(), app.RedisImage())
		if want.HasRegistry {
			r.MustExec(ctx, r.nodeName(n), "crictl", "pull", r.pushed)
		}
	}
}

// described returns an answer or an error, with the way that the request took.
func described(how, answer string, err error) string {
	if err != nil {
		answer = err.Error()
	}
	return how + ": " + answer
}

type hostPort struct{ HostPort int }

func (r *runner) hostPorts(ctx context.Context) []hostPort {
	var ports []hostPort
	r.Must(ctx, "port", "list", "-o", "json").Decode(&ports)
	return ports
}

func (r *runner) byHostPort(ctx context.Context, want sequence.State) []string {
	ports := r.hostPorts(ctx)
	Expect(ports).To(HaveLen(want.Ports), "the host ports")
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	return xslices.ParallelMap(ports, func(p hostPort) string {
		answer, err := harness.Get(ctx, fmt.Sprintf("http://127.0.0.1:%d/", p.HostPort))
		return described("by host port", answer, err)
	})
}

func (r *runner) checkPortsClosed(ctx context.Context, want sequence.State) {
	Expect(r.byHostPort(ctx, want)).To(HaveEach(HaveSuffix("connection refused")))
}

func (r *runner) byAddress(ctx context.Context, _ sequence.State) []string {
	answer, err := r.AskApp(ctx, "/")
	return []string{described("by LoadBalancer address", answer, err)}
}

func (r *runner) byName(ctx context.Context, _ sequence.State) []string {
	return xslices.ParallelMap(r.appPods(ctx), func(pod corev1.Pod) string {
		// The resolver would send a second query after five seconds.
		return "by name from a pod on " + pod.Spec.NodeName + ": " + r.get(ctx, pod, "app", "4900ms")
	})
}

// fromNodes also covers the nodes that have no pod of the application yet.
func (r *runner) fromNodes(ctx context.Context, want sequence.State) []string {
	service, err := r.Client.CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "app", metav1.GetOptions{})
	Expect(err).NotTo(HaveOccurred())
	return xslices.ParallelMap(want.Nodes, func(n sequence.Node) string {
		result := r.Exec(ctx, r.nodeName(n), "curl", "-sS", "--noproxy", "*", "--max-time", "10", service.Spec.ClusterIP)
		return "by ClusterIP from " + n.Name + ": " + result.Stdout + result.Stderr
	})
}

func (r *runner) appPods(ctx context.Context) []corev1.Pod {
	pods := r.Pods(ctx, metav1.NamespaceDefault, "app")
	ready := xslices.Filter(pods, func(pod corev1.Pod) bool { return harness.PodReady(&pod) })
	Expect(xslices.Map(ready, func(pod corev1.Pod) string { return pod.Name })).To(HaveLen(app.Replicas), "the ready pods")
	return ready
}

func (r *runner) get(ctx context.Context, from corev1.Pod, service, timeout string) string {
	result := r.PodExec(ctx, from.Namespace, from.Name, "/program", "get", "http://"+service+"/", timeout)
	return result.Stdout + result.Stderr
}

// reportedAs maps each runtime to its name in a Node's status.
var reportedAs = map[string]string{"containerd": "containerd", "cri-o": "cri-o", "cri-dockerd": "docker"}

func (r *runner) checkNodes(ctx context.Context, want sequence.State) {
	type summary struct {
		Runtime, Kubelet            string
		IsCordoned, HasLocalKubelet bool
	}
	type localBuild struct{ Node string }
	var local []localBuild
	r.Must(ctx, "component", "list", "-o", "json").Decode(&local)
	got := map[string]summary{}
	for _, n := range r.Nodes(ctx) {
		name, _, _ := strings.Cut(n.Status.NodeInfo.ContainerRuntimeVersion, ":")
		got[n.Name] = summary{
			Runtime: name, Kubelet: n.Status.NodeInfo.KubeletVersion,
			IsCordoned: n.Spec.Unschedulable, HasLocalKubelet: slices.Contains(local, localBuild{n.Name}),
		}
	}
	expected := map[string]summary{}
	for _, n := range want.Nodes {
		expected[r.nodeName(n)] = summary{
			Runtime: reportedAs[n.Runtime], Kubelet: want.Kubernetes, HasLocalKubelet: n.HasLocalKubelet,
		}
	}
	Expect(got).To(Equal(expected))
	Expect(r.NotReady(ctx)).To(BeEmpty())
}

func (r *runner) checkObjects(ctx context.Context, want sequence.State) {
	labeled := metav1.ListOptions{LabelSelector: entryLabel}
	entries, err := r.Client.CoreV1().ConfigMaps(metav1.NamespaceDefault).List(ctx, labeled)
	Expect(err).NotTo(HaveOccurred())
	Expect(xslices.Map(entries.Items, func(c corev1.ConfigMap) string { return c.Name })).To(ConsistOf(want.Objects))
	_, err = r.Client.AppsV1().Deployments(metav1.NamespaceSystem).Get(ctx, "metrics-server", metav1.GetOptions{})
	Expect(apierrors.IsNotFound(err)).NotTo(Equal(want.HasAddon), "whether the add-on is missing")
}

// fingerprint describes the machines and, if they run, the application's containers.
func (r *runner) fingerprint(ctx context.Context) []string {
	var machines []harness.Machine
	r.Must(ctx, "get", "nodes", "-o", "json").Decode(&machines)
	lines := xslices.Map(machines, func(m harness.Machine) string { return m.Name + " " + m.State })
	if machines[0].State != "running" {
		return lines
	}
	for _, pod := range slices.Concat(r.appPods(ctx), r.Pods(ctx, metav1.NamespaceDefault, "db")) {
		lines = append(lines, pod.Name+" "+pod.Status.ContainerStatuses[0].ContainerID)
	}
	return lines
}
