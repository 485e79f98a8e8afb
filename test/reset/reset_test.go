package reset_test

import (
	"context"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// follow starts an informer, and returns a function that reads the ConfigMaps of namespace base from
// its cache.
func (s *subject) follow() func() map[string]string {
	ctx, stop := context.WithCancel(context.Background())
	DeferCleanup(stop)
	informer := cache.NewSharedInformer(cache.NewListWatchFromClient(s.Client.CoreV1().RESTClient(), "configmaps", "base", fields.Everything()), &corev1.ConfigMap{}, 0)
	go informer.RunWithContext(ctx)
	return func() map[string]string {
		cached := map[string]string{}
		for _, o := range informer.GetStore().List() {
			cached[o.(*corev1.ConfigMap).Name] = o.(*corev1.ConfigMap).Data["hello"]
		}
		return cached
	}
}

// replicaSetWrites counts the pods that the ReplicaSet controller has created or deleted.
func (s *subject) replicaSetWrites(ctx context.Context) string {
	const count = `grep -rh --include '*.log' replicaset-controller /var/log/kubernetes | grep -E '"verb":"(create|delete)"' | grep -c '"resource":"pods"'`
	return s.MustExec(ctx, s.firstNode(), "sh", "-c", count)
}

func (s *subject) volumes(ctx context.Context) []string {
	return strings.Fields(s.MustExec(ctx, s.firstNode(), "ls", "-A", "/var/local-path-provisioner"))
}

var _ = Describe("A cluster with a checkpoint", Ordered, ContinueOnFailure, func() {
	var s *subject
	BeforeAll(func(ctx SpecContext) {
		s = lease(ctx)
		s.want = s.objects(ctx)
	}, inTime)

	It("resets to its state right after create", harness.Gate, func(ctx SpecContext) {
		s.apply(ctx, stuck)
		Expect(s.reset(ctx, "reset")).To(And(HaveField("Checkpoint", "created"), HaveField("Path", "live")))
		s.prepare(ctx)
		Expect(s.run(ctx, "checkpoint", "list", "-o", "name").Lines()).To(Equal([]string{"default", "created"}))
	}, inTime)

	It("lists only changed objects in kluster diff", harness.Gate, func(ctx SpecContext) {
		Expect(s.run(ctx, "diff", "--exit-code").Stdout).To(BeEmpty())
		s.apply(ctx, stuck)
		s.kubectl(ctx, "-n base delete configmap site")
		s.kubectl(ctx, `-n base patch secret password -p {"stringData":{"value":"changed"}}`)
		r := s.Run(ctx, "diff", "--exit-code", "--cluster", s.Name)
		Expect(r.Code).To(Equal(3))
		Expect(r.Lines()).To(Equal([]string{"deleted ConfigMap base/site", "changed Secret base/password (data.value)", "added ConfigMap default/stuck"}))
		s.reset(ctx, "reset", keepPods)
	}, inTime)

	It("removes pods, volumes and faults behind a broken webhook, and keeps all other containers", harness.Gate, func(ctx SpecContext) {
		containers, volumes := s.containers(ctx), s.volumes(ctx)
		s.apply(ctx, fmt.Sprintf(sleepers, 2))
		s.kubectl(ctx, "rollout status deployment/sleeper --timeout 3m")
		s.apply(ctx, stuck)
		s.kubectl(ctx, "delete configmap stuck --wait=false")
		s.run(ctx, "fault", "latency", "control-plane-1", "--delay", "1ms", "--for", "10m", "--detach")
		s.apply(ctx, rejectAll)
		Expect(s.run(ctx, "diff").Lines()).To(ContainElement(MatchRegexp(`^added Volume \S+_default_scratch$`)))
		Expect(s.reset(ctx, "reset", keepPods)).To(And(HaveField("Hard", false), HaveField("Volumes", ConsistOf(HaveField("Action", "deleted")))))
		Expect(s.containers(ctx)).To(Equal(containers))
		Expect(s.volumes(ctx)).To(Equal(volumes))
		Expect(s.run(ctx, "fault", "list", "-o", "name").Stdout).To(BeEmpty())
		By("reusing the node port")
		s.apply(ctx, fmt.Sprintf(sleepers, 0))
		s.reset(ctx, "reset", keepPods)
	}, inTime)

	It("brings back a deleted pod, and no controller reacts to that", harness.Gate, func(ctx SpecContext) {
		others := func() map[string]string {
			all := s.containers(ctx)
			maps.DeleteFunc(all, func(pod, _ string) bool { return strings.HasPrefix(pod, "web-") })
			return all
		}
		s.kubectl(ctx, "-n base delete pods -l app=web --force")
		s.kubectl(ctx, "-n base wait --for=create pods -l app=web")
		before, writes := others(), s.replicaSetWrites(ctx)
		Expect(s.reset(ctx, "reset", keepPods).Path).To(Equal("restart"))
		Expect(others()).To(Equal(before))
		Expect(s.replicaSetWrites(ctx)).To(Equal(writes))
		Expect(s.kubectl(ctx, "-n base get pods -l app=web -o jsonpath={..restartCount}")).To(Equal("0"))
		s.works(ctx)
		s.reset(ctx, "reset", keepPods)
	}, inTime)

	It("brings back a deleted Deployment, which the garbage collector remembers", func(ctx SpecContext) {
		s.kubectl(ctx, "-n base delete deployment store --cascade=foreground")
		Expect(s.reset(ctx, "reset").Path).To(Equal("restart"))
		Consistently(ctx, s.differences).WithTimeout(3 * time.Second).WithPolling(time.Second).Should(BeEmpty())
	}, inTime)

	It("gives back a quota that refused requests have used up", func(ctx SpecContext) {
		const next = "-n base create secret generic mine"
		Expect(s.try(ctx, usedUpQuota)).To(BeTrue())
		Expect(s.tryKubectl(ctx, "", next).Stderr).To(ContainSubstring("exceeded quota"))
		s.reset(ctx, "reset")
		s.kubectl(ctx, next)
		s.reset(ctx, "reset")
	}, inTime)

	DescribeTable("repairs a node", func(ctx SpecContext, broken change, reported, path string) {
		want := s.nodeState(ctx)
		Expect(s.try(ctx, broken)).To(BeTrue())
		Expect(s.run(ctx, "diff").Lines()).To(ContainElement(MatchRegexp(reported)))
		Expect(s.reset(ctx, "reset", keepPods).Path).To(Equal(path))
		Expect(s.nodeState(ctx)).To(Equal(want))
		s.works(ctx)
		s.reset(ctx, "reset", keepPods)
	},
		Entry("whose kubelet is stopped", inTime, harness.Gate, stoppedKubelet, `^changed Unit \S+:kubelet.service \(not running\)$`, "live"),
		Entry("whose runtime is stopped", inTime, stoppedRuntime, `^changed Unit \S+:containerd.service`, "live"),
		Entry("whose kubelet has another configuration", inTime, editedKubelet, `^changed File \S+:/var/lib/kubelet/config.yaml$`, "hard"),
		Entry("whose pod network is gone", inTime, removedNetwork, `^deleted File \S+:/etc/cni/net.d/`, "hard"),
		Entry("that has a new static pod", inTime, addedStaticPod, `^added File \S+/mine.yaml$`, "hard"),
	)

	It("fails if it cannot repair a node", func(ctx SpecContext) {
		s.MustExec(ctx, s.firstNode(), "sh", "-c", "systemctl stop kubelet && mv /usr/bin/kubelet /usr/bin/kubelet.moved")
		r := s.Run(ctx, "reset", "--cluster", s.Name)
		s.MustExec(ctx, s.firstNode(), "mv", "/usr/bin/kubelet.moved", "/usr/bin/kubelet")
		Expect(r).To(And(HaveField("Code", 1), HaveField("Stderr", ContainSubstring("cannot repair node "+s.firstNode()))))
		s.reset(ctx, "reset")
	}, inTime)

	It("returns only when pods see the restored ConfigMaps", func(ctx SpecContext) {
		Expect(s.try(ctx, changedPage)).To(BeTrue())
		Expect(s.try(ctx, changedDNS)).To(BeTrue())
		Expect(s.kubectl(ctx, "-n base exec deploy/web -- cat /page/hello")).To(Equal("leaked"))
		Eventually(ctx, s.tryKubectl).WithArguments("", "-n base exec deploy/web -- nslookup -type=a leaked.cluster.local.").
			WithTimeout(time.Minute).Should(HaveField("Code", 0))
		Expect(s.reset(ctx, "reset").Hard).To(BeFalse())
		s.works(ctx)
		s.reset(ctx, "reset")
	}, inTime)

	It("fails and names an operator that redoes its work", func(ctx SpecContext) {
		stop := s.startController(ctx)
		r := s.Run(ctx, "reset", "--cluster", s.Name)
		stop()
		Expect(r.Code).To(Equal(1), r.String())
		Expect(r.Stderr).To(And(ContainSubstring(`the controller "`+controllerName+`" keeps making this change`), ContainSubstring("kluster checkpoint")))
		Expect(s.reset(ctx, "reset").Hard).To(BeFalse())
	}, inTime)

	It("completes a reset that was killed on the restart path", func(ctx SpecContext) {
		s.apply(ctx, stuck)
		s.kubectl(ctx, "-n base delete pods -l app=web --wait=false")
		parked := must(s.Client.CoreV1().Pods("base").Watch(ctx, metav1.ListOptions{FieldSelector: "spec.schedulerName=kluster-reset"}))
		defer parked.Stop()
		p := must(s.Start(ctx, nil, "reset", "--cluster", s.Name))
		Eventually(ctx, parked.ResultChan()).WithPolling(time.Millisecond).Should(Receive())
		Expect(p.Signal(syscall.SIGKILL)).To(Succeed())
		Expect(p.Wait().Code).To(Equal(-1))
		Expect(s.reset(ctx, "reset").Hard).To(BeFalse())
		s.works(ctx)
		s.reset(ctx, "reset")
	}, inTime)

	It("lists and restores a changed volume, except with --volumes=false", func(ctx SpecContext) {
		s.kubectl(ctx, "-n base exec deploy/store -- mv /data/saved /data/moved")
		s.reset(ctx, "reset", "--volumes=false")
		Expect(s.kubectl(ctx, "-n base exec deploy/store -- ls /data")).To(Equal("moved\n"))
		Expect(s.run(ctx, "diff").Lines()).To(ConsistOf(MatchRegexp(`^changed Volume \S+_base_store$`)))
		s.reset(ctx, "reset")
		Expect(s.kubectl(ctx, "-n base exec deploy/store -- ls /data")).To(Equal("saved\n"))
		Expect(s.run(ctx, "diff").Stdout).To(BeEmpty())
	}, inTime)

	It("clears a container's files, and does not copy its unchanged volume", harness.Gate, func(ctx SpecContext) {
		containers := s.containers(ctx)
		s.kubectl(ctx, "-n base exec deploy/store -- touch /leaked")
		Expect(s.reset(ctx, "reset", keepPods)).To(And(HaveField("Path", "live"), HaveField("Volumes", BeEmpty())))
		Expect(s.containers(ctx)).To(Equal(containers))

		Expect(s.reset(ctx, "reset").Volumes).To(BeEmpty())
		Expect(s.kubectl(ctx, "-n base exec deploy/store -- ls /")).NotTo(ContainSubstring("leaked"))
	}, inTime)

	It("restores a deleted volume", harness.Gate, func(ctx SpecContext) {
		s.kubectl(ctx, "-n base delete pvc,pods -l app=store")
		Expect(s.reset(ctx, "reset")).To(And(HaveField("Hard", false), HaveField("Volumes", ContainElement(HaveField("Action", "restored")))))
		Expect(s.kubectl(ctx, "-n base exec deploy/store -- ls /data")).To(Equal("saved\n"))
	}, inTime)

	DescribeTable("keeps an informer's cache consistent", harness.Gate, func(ctx SpecContext, args ...string) {
		cached, containers := s.follow(), s.containers(ctx)
		s.kubectl(ctx, "-n base create configmap extra")
		s.kubectl(ctx, `-n base patch configmap site -p {"data":{"hello":"changed"}}`)
		Eventually(ctx, cached).Should(And(HaveKey("extra"), HaveKeyWithValue("site", "changed")))
		Expect(s.reset(ctx, append(args, keepPods)...).Hard).To(Equal(slices.Contains(args, "--hard")))
		Eventually(ctx, cached).Should(Equal(map[string]string{"site": "hello", "page": "hello", "kube-root-ca.crt": ""}))
		for pod, id := range s.containers(ctx) {
			if !strings.HasSuffix(pod, s.firstNode()) {
				Expect(id).To(Equal(containers[pod]), "pod %s should not restart", pod)
			}
		}
	}, Entry("on the restart path", "reset", inTime), Entry("with --hard", "reset", "--hard", inTime))

	It("gives each change its own resourceVersion, so that a resumed watch misses none", func(ctx SpecContext) {
		const count = 20
		s.apply(ctx, repeat(count, "{apiVersion: v1, kind: ConfigMap, metadata: {name: c#, namespace: base}}"))
		configMaps := s.Client.CoreV1().ConfigMaps("base")
		version := must(configMaps.List(ctx, metav1.ListOptions{})).ResourceVersion
		Expect(s.reset(ctx, "reset", keepPods).Hard).To(BeFalse())
		for range count {
			w := must(configMaps.Watch(ctx, metav1.ListOptions{ResourceVersion: version}))
			var e watch.Event
			Eventually(ctx, w.ResultChan()).WithPolling(time.Millisecond).Should(Receive(&e))
			w.Stop()
			Expect(e.Type).To(Equal(watch.Deleted))
			version = e.Object.(*corev1.ConfigMap).ResourceVersion
		}
	}, NodeTimeout(time.Minute))

	It("restores etcd after its namespace was deleted, even if the first reset is killed", func(ctx SpecContext) {
		s.kubectl(ctx, "delete namespace base --wait=false")
		s.kubectl(ctx, "-n base wait --for delete pvc/store --timeout 3m")
		Expect(s.KilledAt("swap etcd").Run(ctx, "reset", "--cluster", s.Name).Code).To(Equal(-1))
		Expect(s.reset(ctx, "reset")).To(And(HaveField("Hard", true), HaveField("Reason", ContainSubstring("interrupted"))))
		Expect(s.kubectl(ctx, "-n base exec deploy/store -- ls /data")).To(Equal("saved\n"))
		s.works(ctx)
		s.reset(ctx, "reset")
	}, inTime)

	It("returns to a snapshot", func(ctx SpecContext) {
		file := filepath.Join(GinkgoT().TempDir(), "base.kluster")
		s.run(ctx, "snapshot", "save", "base", "--to", file)
		s.kubectl(ctx, "-n base exec deploy/store -- touch /leaked")
		Expect(s.reset(ctx, "snapshot", "restore", file).Volumes).To(BeEmpty(), "an unchanged volume costs no copy")
		Expect(s.kubectl(ctx, "-n base exec deploy/store -- ls /")).NotTo(ContainSubstring("leaked"))

		s.apply(ctx, stuck)
		s.kubectl(ctx, "-n base exec deploy/store -- mv /data/saved /data/moved")
		s.reset(ctx, "snapshot", "restore", file)
		Expect(s.kubectl(ctx, "-n base exec deploy/store -- ls /data")).To(Equal("saved\n"))
	}, inTime)

	It("names the volumes that a snapshot has no data of, and empties none", func(ctx SpecContext) {
		file := filepath.Join(GinkgoT().TempDir(), "base.kluster")
		s.run(ctx, "snapshot", "save", "base", "--volumes=false", "--to", file)

		Expect(s.run(ctx, "snapshot", "restore", file).Stderr).To(MatchRegexp(`left volume \S+_base_store on`))
		Expect(s.kubectl(ctx, "-n base exec deploy/store -- ls /data")).To(Equal("saved\n"))

		fork := harness.Name("reset")
		DeferCleanup(s.Kluster.Delete, fork)
		Expect(s.Must(ctx, "create", fork, "--from", file).Stderr).To(MatchRegexp(`volume \S+_base_store is empty`))
	}, inTime)

	It("rejects unknown and existing names without changing anything", func(ctx SpecContext) {
		s.reset(ctx, "reset")
		s.apply(ctx, stuck)
		Expect(s.Run(ctx, "reset", "typo", "--cluster", s.Name)).To(And(HaveField("Code", 2), HaveField("Stderr", ContainSubstring("default, created"))))
		Expect(s.Run(ctx, "reset", s.Name, "--cluster", s.Name)).To(And(HaveField("Code", 2), HaveField("Stderr", ContainSubstring("to name the cluster"))))
		Expect(s.Run(ctx, "checkpoint", "created", "--cluster", s.Name)).To(And(HaveField("Code", 2), HaveField("Stderr", ContainSubstring("--force"))))
		Expect(s.run(ctx, "diff").Lines()).To(Equal([]string{"added ConfigMap default/stuck"}))
		By("deleting a damaged checkpoint")
		s.Discard()
		s.MustExec(ctx, s.firstNode(), "truncate", "-s", "0", "/var/lib/kubelet/kluster-checkpoints/created.checkpoint")
		Expect(s.Run(ctx, "reset", "created", "--cluster", s.Name).Stderr).To(ContainSubstring("damaged"))
		s.run(ctx, "checkpoint", "delete", "created")
		Expect(s.run(ctx, "checkpoint", "list", "-o", "name").Lines()).To(Equal([]string{"default"}))
	}, inTime)
})

var _ = Describe("A reset", Ordered, ContinueOnFailure, func() {
	var s *subject
	BeforeAll(func(ctx SpecContext) {
		s = lease(ctx)
		s.prepare(ctx)
	}, inTime)

	It("completes a reset that was killed at a late step", func(ctx SpecContext) {
		for hard, steps := range map[string][]string{"false": {"restore", "start", "compare"}, "true": {"stage etcd", "control plane", "start"}} {
			for _, step := range steps {
				s.kubectl(ctx, "-n kube-system delete deployment coredns")
				Expect(s.KilledAt(step).Run(ctx, "reset", "--hard="+hard, "--cluster", s.Name).Code).To(Equal(-1))
				s.reset(ctx, "reset")
				s.works(ctx)
			}
		}
	}, NodeTimeout(15*time.Minute))

	It("replaces damaged etcd data", func(ctx SpecContext) {
		s.MustExec(ctx, s.firstNode(), "sh", "-c", "echo damaged >/var/lib/etcd/member/snap/db; pkill -KILL -x etcd || true")
		Expect(s.reset(ctx, "reset").Hard).To(BeTrue())
		s.works(ctx)
	}, inTime)
})
