package components_test

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	nodev1 "k8s.io/api/node/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// seen returns the components whose mark shows in a running process, or whose wrapper has run since
// the last call.
func (l *lab) seen(ctx context.Context, processes, wrapped []string) (names []string) {
	for _, name := range processes {
		if l.runsMarked(ctx, name) {
			names = append(names, name)
		}
	}
	for _, name := range wrapped {
		if l.sh(ctx, "rm /run/ran."+name).Code == 0 {
			names = append(names, name)
		}
	}
	return names
}

// use runs a pod, and the binaries that no pod needs.
func (l *lab) use(ctx context.Context) {
	GinkgoHelper()
	l.sh(ctx, "rm -f /run/ran.*; crun --version; for p in bridge host-local loopback portmap; do CNI_COMMAND=VERSION /opt/cni/bin/$p </dev/null; done")
	l.works(ctx)
}

var _ = DescribeTable("a marked build runs, survives a restart, and is reset", func(ctx SpecContext, runtime string, processes, wrapped []string) {
	l := create(ctx, "--nodes", "1", "--runtime", runtime)
	wrap := l.compiled(ctx, "wrapper", wrapper("ran"))
	for _, name := range processes {
		l.component(ctx, "set", l.marked(ctx, name))
	}
	for _, name := range wrapped {
		l.component(ctx, "set", name+"="+wrap)
	}
	all := slices.Concat(processes, wrapped)
	idle := l.RunPod(ctx, l.ns, harness.Pod("idle", "", harness.Idle(l.busybox))) // gets a new shim
	l.use(ctx)
	Expect(l.seen(ctx, processes, wrapped)).To(Equal(all))
	Expect(l.replaced(ctx)).To(HaveLen(len(all)))
	l.DeletePod(ctx, l.ns, idle.Name)

	l.restartNode(ctx)
	l.use(ctx)
	Expect(l.seen(ctx, processes, wrapped)).To(Equal(all), "after a restart")

	l.component(ctx, "reset")
	l.use(ctx)
	Expect(l.seen(ctx, processes, wrapped)).To(BeElementOf([]string(nil), []string{shim}), "running pods keep their shims")
	Expect(l.replaced(ctx)).To(BeEmpty())
	Expect(l.sh(ctx, "grep -r kluster-components /etc/kubernetes/manifests; find /var/lib/kubelet/kluster/components ! -type d").Stdout).To(BeEmpty())
	Expect(l.Must(ctx, "kubectl", "--cluster", l.Name, "--", "get", "-n", "kube-system", "daemonsets", "-o", "yaml").Stdout).NotTo(ContainSubstring("components"))
	l.isTidy(ctx)
	if slices.Contains(processes, shim) {
		l.restartNode(ctx)
		Expect(l.seen(ctx, processes, nil)).To(BeEmpty())
	}
},
	Entry("on containerd", "containerd",
		[]string{"containerd", shim, "kubelet", "etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kube-proxy"},
		[]string{"runc", "crun", "bridge", "host-local", "loopback", "portmap", "ptp"}, createLimit),
	harness.Sample("runtimes", 1, []TableEntry{
		Entry("on CRI-O", "cri-o", []string{"crio", "kube-scheduler"}, []string{"runc", "crun"}, createLimit),
		Entry("on Docker Engine", "cri-dockerd", []string{"containerd", "dockerd", "cri-dockerd", "kube-scheduler"}, []string{"runc"}, createLimit),
	}),
)

const shim = "containerd-shim-runc-v2"

const (
	exits = `package main
import "os"
func main() { println("planted failure"); os.Exit(1) }`
	hangs = `package main
import ("os/signal"; "syscall"; "time")
func main() { println("planted failure"); signal.Ignore(syscall.SIGTERM); time.Sleep(time.Hour) }`
	onlyVersion = `package main
import "os"
func main() {
	if os.Getenv("CNI_COMMAND") != "VERSION" {
		os.Stdout.WriteString("{\"code\": 100, \"msg\": \"planted failure\"}")
		os.Exit(1)
	}
	os.Stdout.WriteString("{\"cniVersion\": \"1.0.0\", \"supportedVersions\": [\"0.3.1\", \"0.4.0\", \"1.0.0\", \"1.1.0\"]}")
}`
	onlyHealthz = `package main
import "net/http"
func main() {
	println("planted failure")
	http.ListenAndServe(":10256", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
}`
)

var _ = Describe("on one node", Ordered, ContinueOnFailure, func() {
	var l *lab
	BeforeAll(func(ctx SpecContext) { l = newLab(ctx, harness.Lease(ctx, 1)) }, createLimit)
	AfterEach(func(ctx SpecContext) { l.isTidy(ctx) })

	It("replacing runc, the kubelet and containerd restarts no pod", harness.Change, func(ctx SpecContext) {
		containers := func() string { return l.sh(ctx, "crictl ps --quiet | sort").Stdout }
		before := containers()
		Expect(before).NotTo(BeEmpty())
		l.component(ctx, "set", l.marked(ctx, "kubelet"), l.marked(ctx, "containerd"), "runc="+l.module("wrapper", wrapper("ran")))
		Expect(l.seen(ctx, []string{"kubelet", "containerd"}, []string{"runc"})).To(HaveLen(3))
		Expect(l.Must(ctx, "get", "nodes", "--cluster", l.Name).Stdout).To(ContainSubstring("containerd,runc,kubelet"))
		Expect(l.component(ctx, "reset").Lines()).To(HaveLen(3))
		Expect(l.seen(ctx, []string{"kubelet", "containerd"}, nil)).To(BeEmpty())
		Expect(containers()).To(Equal(before))
	})

	DescribeTable("a failing binary is rolled back", func(ctx SpecContext, name, source string) {
		r := l.Run(ctx, l.args("set", name+"="+l.compiled(ctx, "bad", source), "--timeout", "20s")...)
		Expect(r.Code).To(Equal(1), "%s", r)
		Expect(r.Stderr).To(And(ContainSubstring(name+" is not healthy"), ContainSubstring("the node was rolled back")))
		if source == exits && name != "runc" || name == "kubelet" {
			Expect(r.Stderr).To(ContainSubstring("planted failure"))
		}
		Expect(l.replaced(ctx)).To(BeEmpty())
		l.works(ctx)
	},
		Entry("a kubelet that exits", harness.Change, "kubelet", exits),
		harness.Sample("rollbacks", 3, []TableEntry{
			Entry("a kubelet that hangs", "kubelet", hangs),
			Entry("a containerd that hangs", "containerd", hangs),
			Entry("a runc that exits", "runc", exits),
			Entry("a runc that hangs", "runc", hangs),
			Entry("a CNI plugin that exits", "ptp", exits),
			Entry("an API server that exits", "kube-apiserver", exits),
			Entry("an API server that hangs", "kube-apiserver", hangs),
			Entry("an etcd that exits", "etcd", exits),
			Entry("a kube-proxy that exits", "kube-proxy", exits),
			Entry("a CNI plugin that only knows its version", "ptp", onlyVersion),
			Entry("a kube-proxy that writes no rules", "kube-proxy", onlyHealthz),
		}),
	)

	It("a runtime that answers but starts no pod is rolled back, unless the one before did that too", harness.Change, func(ctx SpecContext) {
		stock := l.MustExec(ctx, l.node, "cat", "/proc/"+l.pid(ctx, "containerd")+"/exe")
		broken := "containerd=" + l.save("containerd", strings.ReplaceAll(stock, "SCMP_ACT_ERRNO", "SCMP_ACT_ERRNX"))

		r := l.Run(ctx, l.args("set", broken)...)
		Expect(r.Code).To(Equal(1), "%s", r)
		Expect(r.Stderr).To(And(ContainSubstring("SCMP_ACT_ERRNX"), ContainSubstring("the node was rolled back")))
		Expect(l.replaced(ctx)).To(BeEmpty())

		Expect(l.Run(ctx, l.args("set", broken, "--no-rollback")...).Code).To(Equal(1))
		Expect(l.component(ctx, "set", broken).Stderr).To(ContainSubstring("could not start that pod before either"))
		l.component(ctx, "reset")
		l.works(ctx)
	})

	DescribeTable("the node rolls back by itself when kluster is killed", func(ctx SpecContext, name, step string) {
		r := l.KilledAt(step).Run(ctx, l.args("set", name+"="+l.compiled(ctx, "bad", hangs), "--no-rollback", "--timeout", "5s")...)
		Expect(r.Code).To(Equal(-1), "%s", r)
		l.isTidy(ctx)
		Eventually(ctx, func() int { return l.Run(ctx, "kubectl", "--cluster", l.Name, "--", "get", "--raw", "/readyz").Code }, harness.PodTimeout, time.Second).Should(BeZero())
		l.works(ctx)
		Expect(l.replaced(ctx)).To(BeEmpty())
	},
		harness.Sample("kills", 1, []TableEntry{
			Entry("before the restart", "containerd", "restart"),
			Entry("with a hanging kubelet", "kubelet", "commit"),
			Entry("with a hanging API server", "kube-apiserver", "commit"),
		}),
	)

	It("a node that restarts during a change rolls back", func(ctx SpecContext) {
		held := filepath.Join(l.dir, "held")
		set, err := l.HeldAt("restart", held).Start(ctx, nil, l.args("set", "kubelet="+l.compiled(ctx, "bad", exits))...)
		Expect(err).NotTo(HaveOccurred())
		Eventually(ctx, held, harness.PodTimeout).Should(BeAnExistingFile())
		began := time.Now()
		(&harness.Kluster{Bin: "docker"}).Must(ctx, "restart", "--time", "0", l.node)
		l.AwaitNode(ctx, l.node, began, harness.PodTimeout)
		Expect(os.Remove(held)).To(Succeed())
		Expect(set.Wait().Code).To(Equal(1))
		Expect(l.replaced(ctx)).To(BeEmpty())
		l.works(ctx)
	})

	It("--no-rollback keeps a failing etcd until it is reset", func(ctx SpecContext) {
		r := l.Run(ctx, l.args("set", "etcd="+l.compiled(ctx, "bad", exits), "--no-rollback")...)
		Expect(r.Code).To(Equal(1), "%s", r)
		Expect(r.Stderr).To(ContainSubstring("kluster component reset"))
		Expect(l.replaced(ctx)).To(ConsistOf(l.node + "/etcd"))
		l.component(ctx, "reset", "etcd")
		l.works(ctx)
	})

	It("a missing shared library is refused beforehand", func(ctx SpecContext) {
		cc, library := harness.Kluster{Bin: "cc"}, filepath.Join(l.dir, "libplanted.so")
		cc.Must(ctx, "-shared", "-o", library, l.save("lib.c", "int f(void) { return 0; }"))
		cc.Must(ctx, "-o", filepath.Join(l.dir, "dynamic"), l.save("main.c", "int f(void); int main(void) { return f(); }"), "-L"+l.dir, "-lplanted")
		before := l.pid(ctx, "kubelet")
		r := l.Run(ctx, l.args("set", "kubelet="+filepath.Join(l.dir, "dynamic"))...)
		Expect(r.Code).To(Equal(2), "%s", r)
		Expect(r.Stderr).To(ContainSubstring("libplanted.so => not found"))
		Expect(l.pid(ctx, "kubelet")).To(Equal(before))
	})

	It("--race builds with the race detector", func(ctx SpecContext) {
		l.component(ctx, "set", "ptp="+l.module("wrapper", wrapper("ran")), "--race")
		Expect(l.sh(ctx, "grep -ac 'WARNING: DATA RACE' /opt/cni/bin/ptp").Code).To(BeZero())
		l.works(ctx)
		l.component(ctx, "reset")
	})

	It("logs, snapshots and resets account for local builds", func(ctx SpecContext) {
		l.Must(ctx, "checkpoint", "stock", "--cluster", l.Name)
		l.component(ctx, "set", l.marked(ctx, "kube-scheduler"))
		l.Must(ctx, "reset", "stock", "--cluster", l.Name)
		Expect(l.runsMarked(ctx, "kube-scheduler")).To(BeTrue())
		l.component(ctx, "set", l.marked(ctx, "kube-proxy"))
		Expect(l.Run(ctx, "reset", "stock", "--cluster", l.Name).Code).To(Equal(4))

		logs, file := filepath.Join(l.dir, "logs"), filepath.Join(l.dir, "s.kluster")
		l.Must(ctx, "export", "logs", logs, "--cluster", l.Name)
		(&harness.Kluster{Bin: "grep"}).Must(ctx, "-r", "--include", "components.json", "kube-scheduler", logs)
		l.Must(ctx, "snapshot", "save", "s", "--to", file, "--cluster", l.Name)
		Expect(l.Must(ctx, "snapshot", "inspect", file).Stdout).To(ContainSubstring(l.node + ":kube-proxy"))
		l.component(ctx, "reset")
		copied := harness.Name("component")
		DeferCleanup(l.Kluster.Delete, copied)
		Expect(l.Create(ctx, copied, "--from", file).Summary.Notes).To(ContainElement(ContainSubstring("local builds of kube-scheduler, kube-proxy")))
	})
})

var _ = DescribeTable("an added runtime runs the pods of its RuntimeClass", func(ctx SpecContext, runtime, stock, file string) {
	l := create(ctx, "--control-planes", "1", "--workers", "1", "--runtime", runtime)
	worker := l.Name + "-worker-1"
	binary := l.save(file, l.MustExec(ctx, l.node, "cat", stock)+mark)
	classes := l.Client.NodeV1().RuntimeClasses()
	_, err := classes.Create(ctx, &nodev1.RuntimeClass{ObjectMeta: metav1.ObjectMeta{Name: "taken"}, Handler: "runc"}, metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
	Expect(l.Run(ctx, l.args("add", "taken="+binary)...).Code).To(Equal(4))

	l.component(ctx, "add", "mine="+binary, "--node", worker)
	run := func(name string) {
		pod := harness.Pod(name, "", harness.Idle(l.busybox))
		pod.Spec.RuntimeClassName = new("mine")
		Expect(l.RunPod(ctx, l.ns, pod).Spec.NodeName).To(Equal(worker))
		if runtime == "cri-o" { // it does not list handlers, but gives each one its own state directory
			Expect(l.MustExec(ctx, worker, "runc", "--root", "/run/mine", "list")).To(ContainSubstring("running"))
		} else {
			Expect(l.MustExec(ctx, worker, "crictl", "pods", "--name", name)).To(HaveSuffix(" mine\n"))
		}
		l.DeletePod(ctx, l.ns, name)
	}
	run("first")
	Expect(l.Run(ctx, l.args("set", "mine="+l.compiled(ctx, "bad", exits), "--node", worker)...).Stderr).To(ContainSubstring("rolled back"))
	Expect(l.Run(ctx, "runtime", "swap", "--to", "cri-dockerd", "--node", worker, "--cluster", l.Name).Stderr).To(ContainSubstring("kluster component reset mine"))
	l.Must(ctx, "node", "restart", worker, "--cluster", l.Name)
	run("restarted")

	l.component(ctx, "reset")
	_, err = classes.Get(ctx, "mine", metav1.GetOptions{})
	Expect(err).To(MatchError(ContainSubstring("not found")))
	Expect(l.Exec(ctx, worker, "grep", "-rsw", "mine", "/etc/containerd/config.toml", "/etc/crio/crio.conf").Stdout).To(BeEmpty())
	l.works(ctx)
},
	Entry("an OCI runtime on containerd", harness.Change, "containerd", "/usr/local/sbin/runc", "youki", createLimit),
	harness.Sample("added runtimes", 1, []TableEntry{
		Entry("an OCI runtime on CRI-O", "cri-o", "/usr/local/sbin/runc", "youki", createLimit),
		Entry("a shim", "containerd", "/usr/local/bin/"+shim, "containerd-shim-mine-v1", createLimit),
	}),
)

var _ = It("replacing the API servers and etcd of three control planes loses no write", harness.Timed, func(ctx SpecContext) {
	l := create(ctx, "--nodes", "3")
	counter := harness.StartCounter(ctx, l.Cluster)
	for _, args := range [][]string{{"set", l.marked(ctx, "kube-apiserver")}, {"set", l.marked(ctx, "etcd")}, {"reset"}} {
		counter.Mark()
		Expect(len(l.component(ctx, args...).Lines())).To(BeNumerically(">=", 3))
		counter.AwaitMore(ctx, 10, time.Minute)
		writes := counter.Verify(ctx, filepath.Base(args[len(args)-1]))
		harness.WithinLimit("longest time without a write", writes.Gap, 5*time.Second)
	}
}, createLimit)
