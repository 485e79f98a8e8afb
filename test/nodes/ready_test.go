package nodes_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// path is a way to get a cluster of three control planes.
type path struct {
	name string
	take func(ctx SpecContext) *made
	// isQuick is false if the path needs another node image or another Docker daemon.
	isQuick bool
}

var paths = []path{
	{name: "a create", isQuick: true, take: func(ctx SpecContext) *made { return create(ctx, "--nodes", "3") }},
	{name: "a stop and a start", isQuick: true, take: func(ctx SpecContext) *made {
		m := create(ctx, "--nodes", "3")
		m.Must(ctx, "stop", m.Name)
		m.Must(ctx, "start", m.Name)
		Expect(m.systemLogs(ctx, "component=etcd")).NotTo(MatchRegexp(`hashkv.*deadline exceeded`))
		return m
	}},
	{name: "a restart of Docker", take: restartDocker},
	{name: "growth from one", isQuick: true, take: func(ctx SpecContext) *made {
		m := create(ctx, "--nodes", "1")
		m.node(ctx, "add", "--role", "control-plane", "--count", "2")
		return m
	}},
	{name: "a replaced member", isQuick: true, take: func(ctx SpecContext) *made {
		m := create(ctx, "--nodes", "3")
		m.node(ctx, "remove", "control-plane-1", "--force")
		m.node(ctx, "add", "--role", "control-plane")
		return m
	}},
	{name: "a restore", isQuick: true, take: func(ctx SpecContext) *made {
		m := create(ctx, "--nodes", "3")
		file := filepath.Join(GinkgoT().TempDir(), "three.kluster")
		m.Must(ctx, "snapshot", "save", "three", "--cluster", m.Name, "--to", file)
		m.Delete(ctx)
		return create(ctx, "--from", file)
	}},
	{name: "a swap", take: func(ctx SpecContext) *made {
		m := create(ctx, "--nodes", "3", "--runtime", "containerd", "--image", severalRuntimes(ctx))
		m.Must(ctx, "runtime", "swap", "--cluster", m.Name, "--to", "cri-o", "--all")
		return m
	}},
	{name: "an upgrade", take: func(ctx SpecContext) *made {
		m := create(ctx, "--nodes", "3", "--kubernetes-version", "v1.36.8")
		m.Must(ctx, "upgrade", "--cluster", m.Name, "--to", "v1.37.3", "--timeout", "15m")
		return m
	}},
}

var _ = Describe("Three control planes", func() {
	quick := slices.DeleteFunc(slices.Clone(paths), func(p path) bool { return !p.isQuick })
	journey := harness.Sample("quick paths", 1, quick)[0]

	for _, p := range paths {
		It("are as ready and as available as new ones after "+p.name, harness.ChangeIf(p.name == journey.name), func(ctx SpecContext) {
			m := p.take(ctx)
			leaders := m.leaders(ctx)
			for _, node := range m.controlPlanes(ctx) {
				Expect(m.logsOf(ctx, "kube-apiserver-"+node)).NotTo(BeEmpty())
			}

			ns := m.Namespace(ctx)
			m.Deploy(ctx, ns, harness.Deployment("client", 3, harness.Idle(m.busybox)))
			Expect(m.leaders(ctx)).To(Equal(leaders), "the leaders at the command's end should have created and scheduled the pods")

			for _, node := range m.controlPlanes(ctx) {
				m.resolvesWithout(ctx, ns, node)
			}
		}, upgradeLimit)
	}
})

var _ = Describe("A node that is reconnected to Docker's network", func() {
	It("is reached again, and keeps its address", func(ctx SpecContext) {
		m := create(ctx, "--control-planes", "1", "--workers", "1")
		e, worker := harness.SpecEngine(ctx), m.Name+"-worker-1"
		networks, err := e.Networks(ctx, m.Name)
		Expect(err).NotTo(HaveOccurred())
		addresses := func() string {
			return m.Must(ctx, "get", "nodes", "--cluster", m.Name, "-o", "json").Stdout
		}
		before := addresses()

		Expect(e.API.NetworkDisconnect(ctx, networks[0], worker, false)).To(Succeed())
		Expect(e.API.NetworkConnect(ctx, networks[0], worker, nil)).To(Succeed())
		m.usable(ctx, worker)
		Expect(addresses()).To(Equal(before))

		By("naming a node that does not return")
		node, err := m.Client.CoreV1().Nodes().Get(ctx, worker, metav1.GetOptions{})
		Expect(err).NotTo(HaveOccurred())
		m.MustExec(ctx, worker, "iptables", "--insert", "INPUT", "-d", harness.InternalIP(*node), "-p", "tcp", "--dport", "10250", "-j", "DROP")
		r := m.Run(ctx, "start", m.Name)
		Expect(r.Code).To(BeZero(), "the user has blocked it before the command: %s", r)
		Expect(r.Stderr).To(And(ContainSubstring("cannot reach the kubelet of "+worker), ContainSubstring("kluster node restart "+worker)))
	}, createLimit)
})

// leaders returns the holders of the control plane's Leases, which must have some.
func (m *made) leaders(ctx context.Context) []string {
	GinkgoHelper()
	var holders []string
	for _, name := range []string{"kube-controller-manager", "kube-scheduler"} {
		lease, err := m.Client.CoordinationV1().Leases(metav1.NamespaceSystem).Get(ctx, name, metav1.GetOptions{})
		Expect(err).NotTo(HaveOccurred())
		Expect(lease.Spec.HolderIdentity).To(HaveValue(Not(BeEmpty())), "the holder of %s", name)
		holders = append(holders, *lease.Spec.HolderIdentity)
	}
	return holders
}

// logsOf makes only one attempt.
func (m *made) logsOf(ctx context.Context, pod string) string {
	GinkgoHelper()
	logs, err := m.Client.CoreV1().Pods(metav1.NamespaceSystem).GetLogs(pod, &corev1.PodLogOptions{}).DoRaw(ctx)
	Expect(err).NotTo(HaveOccurred(), "the logs of %s", pod)
	return string(logs)
}

func (m *made) systemLogs(ctx context.Context, selector string) string {
	GinkgoHelper()
	return m.Must(ctx, "kubectl", "--cluster", m.Name, "--", "logs", "-n", "kube-system", "-l", selector, "--tail=-1").Stdout
}

// restartDocker creates a cluster on a private Docker daemon, and restarts that.
func restartDocker(ctx SpecContext) *made {
	GinkgoHelper()
	bin, err := harness.Binary()
	Expect(err).NotTo(HaveOccurred())
	room := harness.NewRoom(ctx)
	k := room.Kluster(bin, "HOME="+os.Getenv("HOME"), "PATH="+os.Getenv("PATH"), "KLUSTER_CACHE="+harness.CacheDir(), "KLUSTER_OLD_IMAGES=off")
	k.Must(ctx, "create", "--name", "restarted", "--nodes", "3")

	room.EndEngine(ctx, "TERM")
	room.StartEngine(ctx)
	k.Must(ctx, "start", "restarted")

	c, err := room.Connect(k, "restarted")
	Expect(err).NotTo(HaveOccurred())
	return &made{Cluster: c, engine: room.Engine(), busybox: c.Image(ctx, "busybox")}
}

// resolvesWithout kills a node, resolves a name on another one, and starts the node again. The timeout is
// shorter than the five minutes after which Kubernetes replaces the node's pods.
func (m *made) resolvesWithout(ctx SpecContext, ns, node string) {
	GinkgoHelper()
	clients := slices.DeleteFunc(m.Pods(ctx, ns, "client"), func(pod corev1.Pod) bool { return pod.Spec.NodeName == node })
	Expect(clients).NotTo(BeEmpty())

	Expect(m.engine.Kill(ctx, node)).To(Succeed())
	Eventually(ctx, func(ctx context.Context) harness.Result {
		return m.Run(ctx, "kubectl", "--cluster", m.Name, "--", "exec", "-n", ns, clients[0].Name, "--",
			"timeout", "2", "nslookup", "-type=a", "kubernetes.default.svc.cluster.local")
	}).WithTimeout(reach).Should(HaveField("Code", 0), "DNS without %s", node)
	m.node(ctx, "start", node)
}
