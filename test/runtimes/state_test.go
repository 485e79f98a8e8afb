package runtimes_test

import (
	"context"
	"fmt"
	"slices"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// has is a node's entry in the output of "kluster runtime list".
type has struct {
	Node, Runtime, OCIRuntime string
	Runtimes, OCIRuntimes     []string
}

func (m *made) has(ctx context.Context) []has {
	GinkgoHelper()
	var all []has
	m.Must(ctx, "runtime", "list", "--cluster", m.Name, "-o", "json").Decode(&all)
	return all
}

// untouched returns the state that a rejected swap must not change: each node's runtimes, whether
// the node is cordoned, and its kubelet and container runtime processes.
func (m *made) untouched(ctx context.Context) []string {
	GinkgoHelper()
	var all []string
	for _, h := range m.has(ctx) {
		all = append(all, fmt.Sprintf("%s: %s with %s", h.Node, h.Runtime, h.OCIRuntime))
	}
	for _, n := range m.Nodes(ctx) {
		all = append(all, fmt.Sprintf("%s: cordoned %v, %s", n.Name, n.Spec.Unschedulable,
			m.Exec(ctx, n.Name, "systemctl", "show", "--property=MainPID", "kubelet", on(n).Unit()).Stdout))
	}
	return all
}

// refuses checks that kluster fails with the given status and reason, and changes nothing.
func (m *made) refuses(ctx context.Context, code int, why string, args ...string) {
	GinkgoHelper()
	before := m.untouched(ctx)
	r := m.Run(ctx, args...)
	Expect(r.Code).To(Equal(code), r.String())
	Expect(r.Stderr).To(And(ContainSubstring(why), ContainSubstring("nothing was changed")))
	Expect(m.untouched(ctx)).To(Equal(before))
}

func refusesSwaps(ctx SpecContext, m *made) {
	nodes := m.has(ctx)
	first := nodes[0]
	By("refusing a swap to an OCI runtime that the image lacks")
	m.refuses(ctx, 2, "does not contain the OCI runtime kata", way{"containerd", "kata"}.swap(m.Name, "--all")...)
	i := slices.IndexFunc(first.OCIRuntimes, func(name string) bool { return name != first.OCIRuntime })
	Expect(i).NotTo(BeNumerically("<", 0), "no OCI runtime other than %s in %s", first.OCIRuntime, first.OCIRuntimes)
	swap := way{first.Runtime, first.OCIRuntimes[i]}.swap(m.Name, "--node", first.Node)
	By("refusing to swap a node that runs a pod without a controller")
	alone := m.RunPod(ctx, m.ns, harness.Pod("alone", first.Node, harness.Idle(m.busybox)))
	m.refuses(ctx, 4, "pods without a controller would be lost: ", swap...)
	Expect(m.Client.CoreV1().Pods(m.ns).Get(ctx, alone.Name, metav1.GetOptions{})).To(HaveField("UID", alone.UID))
}

// stateFiles maps each OCI runtime to its state file, which is stored in a directory named after
// the container ID.
var stateFiles = map[string]string{"runc": "state.json", "crun": "status"}

// runBy maps each running container on a node ("NAMESPACE/POD/CONTAINER") to the OCI runtimes that
// have a state file for it.
func (m *made) runBy(ctx context.Context, node string) (map[string][]string, error) {
	pods, err := m.Client.CoreV1().Pods(metav1.NamespaceAll).List(ctx, metav1.ListOptions{FieldSelector: "spec.nodeName=" + node})
	if err != nil {
		return nil, err
	}
	// Ignore files that vanish during the search: they do not belong to a running container.
	find := m.Exec(ctx, node, "find", "/run", "-ignore_readdir_race", "-type", "f", "(", "-name", "state.json", "-o", "-name", "status", ")")
	all := map[string][]string{}
	for _, p := range pods.Items {
		for _, c := range p.Status.ContainerStatuses {
			if c.State.Running == nil {
				continue
			}
			_, id, _ := strings.Cut(c.ContainerID, "://")
			name := p.Namespace + "/" + p.Name + "/" + c.Name
			all[name] = nil
			for oci, file := range stateFiles {
				if strings.Contains(find.Stdout, "/"+id+"/"+file+"\n") {
					all[name] = append(all[name], oci)
				}
			}
		}
	}
	return all, nil
}

// allRunBy waits until every container of every pod runs under the given OCI runtime.
func (m *made) allRunBy(ctx context.Context, oci string) {
	GinkgoHelper()
	for _, n := range m.Nodes(ctx) {
		Eventually(ctx, func(ctx context.Context) (map[string][]string, error) { return m.runBy(ctx, n.Name) }).
			WithTimeout(reach).Should(And(Not(BeEmpty()), HaveEach([]string{oci})), n.Name)
	}
}

// lasting is the state that a runtime swap must preserve.
type lasting struct {
	members      []harness.Member
	certificates map[string]string // a node's files, with their digests
}

func (m *made) lasting(ctx context.Context) lasting {
	GinkgoHelper()
	all := lasting{certificates: map[string]string{}}
	nodes := m.Nodes(ctx)
	Eventually(ctx, func(ctx context.Context) (int, error) { return m.EtcdVoters(ctx, nodes[0].Name) }).
		WithTimeout(reach).Should(Equal(len(nodes)))
	var err error
	all.members, err = m.EtcdMembers(ctx, nodes[0].Name)
	Expect(err).NotTo(HaveOccurred())
	slices.SortFunc(all.members, func(a, b harness.Member) int { return strings.Compare(a.Name, b.Name) })
	for _, n := range nodes {
		all.certificates[n.Name] = m.MustExec(ctx, n.Name, "sh", "-c",
			"find /etc/kubernetes -type f -name '*.crt' -o -type f -name '*.key' -o -type f -name '*.conf' -path '/etc/kubernetes/*.conf' -not -path '*/kubelet.conf.d/*' | sort | xargs sha256sum")
	}
	return all
}

// awaitEverywhere waits until a DaemonSet has a ready pod on every node.
func (m *made) awaitEverywhere(ctx context.Context, name string) {
	GinkgoHelper()
	Eventually(ctx, func(ctx context.Context) (string, error) {
		d, err := m.Client.AppsV1().DaemonSets(m.ns).Get(ctx, name, metav1.GetOptions{})
		if err != nil || d.Status.NumberReady == d.Status.DesiredNumberScheduled && d.Status.NumberReady > 0 {
			return "", err
		}
		return fmt.Sprintf("%d of %d ready", d.Status.NumberReady, d.Status.DesiredNumberScheduled), nil
	}).WithTimeout(harness.PodTimeout).Should(BeEmpty())
}
