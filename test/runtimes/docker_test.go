package runtimes_test

import (
	"context"
	"fmt"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/ops/runtimeswap"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// patchedRuntimes gives each runtime another limit on open files. The node overrides the cluster's soft limit.
const patchedRuntimes = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
patches:
  docker: {default-ulimits: {nofile: {Name: nofile, Soft: 2000, Hard: 2002}}}
  crio: ['crio.runtime.default_ulimits = ["nofile=3001:3002"]']
nodes:
- role: control-plane
  patches:
    docker: '{"default-ulimits": {"nofile": {"Soft": 2001}}}'
`

// openFiles returns a new pod's soft and hard limit.
func (m *made) openFiles(ctx context.Context, pod string) []string {
	GinkgoHelper()
	c := harness.Command(m.busybox, "sh", "-c", "ulimit -Sn; ulimit -Hn")
	return strings.Fields(m.FinishPod(ctx, m.ns, harness.Pod(pod, "", c)))
}

func (m *made) lostInSwap(ctx context.Context, to string) []runtimeswap.LostSetting {
	GinkgoHelper()
	var nodes []runtimeswap.Swapped
	m.Must(ctx, way{to: to}.swap(m.Name, "--all", "--dry-run", "-o", "json")...).Decode(&nodes)
	Expect(nodes).To(HaveLen(1))
	return nodes[0].LostSettings
}

var _ = Describe("Docker Engine in a node", Ordered, func() {
	const networkState = "ip -o link; iptables-save"
	var m *made
	var node, service, balancer string

	// fetch is a command that needs DNS and a route out of the node.
	fetch := func() string { return "nc -w 5 " + balancer + " 16443 </dev/null" }
	run := func(ctx context.Context, network, script string) harness.Result {
		return m.Exec(ctx, node, "docker", "run", "--rm", "--network", network, m.busybox, "sh", "-ec", script)
	}

	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, patchedRuntimes, "--runtime", "cri-dockerd")
		node = m.Nodes(ctx)[0].Name
		networks, err := harness.SpecEngine(ctx).Networks(ctx, m.Name)
		Expect(err).NotTo(HaveOccurred())
		balancer = m.Name + "-lb." + networks[0] // on a user's network, Docker forwards only names with a dot

		m.Deploy(ctx, m.ns, harness.Deployment("web", 1, harness.Web(m.agnhost)))
		web := harness.Service("web", "web", corev1.ServiceTypeClusterIP)
		web, err = m.Client.CoreV1().Services(m.ns).Create(ctx, web, metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
		service = "wget -q -T 2 -O - http://" + web.Spec.ClusterIP + "/hostname"
	}, createLimit)

	It("keeps its preloaded images when unused ones are pruned", func(ctx SpecContext) {
		const list = "crictl images --quiet | sort"
		before := m.MustExec(ctx, node, "sh", "-c", list)

		m.MustExec(ctx, node, "crictl", "rmi", "--prune")

		Expect(m.MustExec(ctx, node, "sh", "-c", list)).To(Equal(before))
	})

	It("builds with a network and DNS, and a pod runs the image", func(ctx SpecContext) {
		dockerfile := fmt.Sprintf("FROM %s\nRUN %s && echo connected >/result\n", m.busybox, fetch())

		m.MustExec(ctx, node, "sh", "-c", `echo "$0" | docker build -t built:1 -`, dockerfile)

		c := harness.Command("built:1", "cat", "/result")
		Expect(m.FinishPod(ctx, m.ns, harness.Pod("built", node, c))).To(ContainSubstring("connected"))
	})

	It("connects containers on a user's network, and publishes their ports", func(ctx SpecContext) {
		m.MustExec(ctx, node, "docker", "network", "create", "mine")
		m.MustExec(ctx, node, "docker", "run", "--detach", "--name", "server", "--network", "mine",
			"--restart", "always", "--publish", "127.0.0.1:18081:8080", m.agnhost, "netexec")

		Eventually(ctx, run).WithArguments("mine", "wget -q -T 2 -O - http://server:8080; "+fetch()).
			WithTimeout(reach).Should(HaveField("Code", 0))
		m.MustExec(ctx, node, "curl", "--fail", "--noproxy", "*", "http://127.0.0.1:18081")
	})

	It("lets containers reach a Service, unless a NetworkPolicy isolates its pods", func(ctx SpecContext) {
		Eventually(ctx, run).WithArguments("bridge", service).WithTimeout(reach).Should(HaveField("Code", 0))
		policies := m.Client.NetworkingV1().NetworkPolicies(m.ns)

		deny := &networkingv1.NetworkPolicy{ObjectMeta: metav1.ObjectMeta{Name: "deny"}}
		_, err := policies.Create(ctx, deny, metav1.CreateOptions{})

		Expect(err).NotTo(HaveOccurred())
		Eventually(ctx, run).WithArguments("bridge", service).WithTimeout(reach).
			Should(HaveField("Stderr", ContainSubstring("timed out")))
		Expect(policies.Delete(ctx, deny.Name, metav1.DeleteOptions{})).To(Succeed())
	})

	It("leaves the FORWARD policy alone", func(ctx SpecContext) {
		Expect(m.MustExec(ctx, node, "iptables", "-S", "FORWARD")).To(HavePrefix("-P FORWARD ACCEPT"))
	})

	It("applies the patches of the cluster and of the node, and the dry run names them", func(ctx SpecContext) {
		Expect(m.openFiles(ctx, "docker")).To(Equal([]string{"2001", "2002"}))

		Expect(m.lostInSwap(ctx, "containerd")).To(ConsistOf(
			runtimeswap.LostSetting{Source: "patches.docker", Keys: []string{"default-ulimits"}},
		))
	}, swapLimit)

	It("leaves no bridge, rule or container running after a swap", func(ctx SpecContext) {
		Expect(m.MustExec(ctx, node, "sh", "-c", networkState)).To(ContainSubstring("docker0"))

		m.Must(ctx, way{to: "containerd"}.swap(m.Name, "--all")...)

		Expect(m.MustExec(ctx, node, "sh", "-c", networkState)).NotTo(MatchRegexp(`docker0|br-|DOCKER[ \n-]`))
		Expect(m.MustExec(ctx, node, "ps", "-eo", "args")).NotTo(ContainSubstring("-namespace moby"))
	}, swapLimit)

	It("has its networks, containers and patches again after a swap back", func(ctx SpecContext) {
		m.Must(ctx, way{to: "cri-dockerd"}.swap(m.Name, "--all")...)

		Expect(run(ctx, "bridge", fetch())).To(HaveField("Code", 0))
		Eventually(ctx, run).WithArguments("mine", "wget -q -T 2 -O - http://server:8080").
			WithTimeout(reach).Should(HaveField("Code", 0))
		Expect(m.openFiles(ctx, "docker-again")).To(Equal([]string{"2001", "2002"}))
	}, swapLimit)
})

var _ = Describe("Patches of CRI-O", Ordered, func() {
	var m *made
	BeforeAll(func(ctx SpecContext) { m = create(ctx, patchedRuntimes, "--runtime", "cri-o") }, createLimit)

	It("apply to pods, and the dry run names them", func(ctx SpecContext) {
		Expect(m.openFiles(ctx, "crio")).To(Equal([]string{"3001", "3002"}))

		Expect(m.lostInSwap(ctx, "cri-dockerd")).To(ConsistOf(
			runtimeswap.LostSetting{Source: "patches.crio", Keys: []string{"crio.runtime.default_ulimits"}},
		))
	}, swapLimit)

	It("give way to Docker Engine's in a swap, which brings the docker command", func(ctx SpecContext) {
		m.Must(ctx, way{to: "cri-dockerd"}.swap(m.Name, "--all")...)

		Expect(m.openFiles(ctx, "docker")).To(Equal([]string{"2001", "2002"}))
		Expect(m.MustExec(ctx, m.Nodes(ctx)[0].Name, "docker", "network", "ls")).To(ContainSubstring("bridge"))
	}, swapLimit)
})
