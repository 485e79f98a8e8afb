package snapshots_test

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/opencontainers/go-digest"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// largeStack returns a stack with 20 Deployments, a three-replica StatefulSet and 500 MB of images.
func largeStack(ctx context.Context) stack { return newStack(ctx, 20, 3, 500) }

// mayBuild is the timeout for a spec that may build another node image.
var mayBuild = NodeTimeout(time.Hour)

var _ = Describe("three control planes with a large stack, saved and deleted,", Ordered, ContinueOnFailure, func() {
	var (
		c   *harness.Cluster
		app stack
		was state
		s   saved
	)

	BeforeAll(func(ctx SpecContext) {
		app, c = largeStack(ctx), create(ctx, harness.SuiteKluster(), "--nodes", "3")
		app.install(ctx, c)
		was, s = app.state(ctx, c), save(ctx, c)
		save(ctx, c)
		c.Delete(ctx)
	}, inTime)

	// expectWhole checks the workloads, and that the cluster behaves like a newly created one.
	expectWhole := func(ctx context.Context, back *harness.Cluster, add ...string) {
		app.expectRestored(ctx, back, was)
		expectBalancer(ctx, back)
		Expect(back.Config.CAData).To(Equal(c.Config.CAData))
		first := back.Name + "-control-plane-1"
		Expect(back.EtcdVoters(ctx, first)).To(Equal(len(back.Nodes(ctx))))
		back.Must(ctx, append([]string{"node", "add", "--cluster", back.Name}, add...)...)
		back.Must(ctx, "e2e", "run", "--suite", "smoke", "--cluster", back.Name, "--report-dir", GinkgoT().TempDir())
		back.MustExec(ctx, first, "kubeadm", "certs", "renew", "all")
		Expect(back.MustExec(ctx, first, "kubeadm", "certs", "check-expiration")).NotTo(ContainSubstring("MISSING"))
	}

	It("are restored under the original name", func(ctx SpecContext) {
		DeferCleanup(c.Delete)
		Expect(c.Must(ctx, "create", "--from", s.Name).Lines()).To(ConsistOf(c.Name))
		expectWhole(ctx, must(harness.Connect(c.Kluster, c.Name)), "--role", "worker")
	}, mayBuild)

	It("are restored with another name and other addresses", func(ctx SpecContext) {
		expectWhole(ctx, create(ctx, c.Kluster, "--from", s.Name, "--set", "networking.nodeSubnet=172.31.250.0/24"), "--role", "worker")
	}, mayBuild)

	It("are restored as one control plane", func(ctx SpecContext) {
		expectWhole(ctx, create(ctx, c.Kluster, "--from", s.Name, "--control-planes", "1"), "--role", "control-plane", "--count", "2")
	}, mayBuild)
})

var _ = It("concurrent forks share their images, including one referenced by digest", func(ctx SpecContext) {
	k, app, engine := harness.New(), newStack(ctx, 1, 1, 50), harness.SpecEngine(ctx)
	c, pinned := create(ctx, k), "example.test/pinned@"+digest.FromString("any").String()
	app.install(ctx, c)
	c.MustExec(ctx, c.Name+"-control-plane-1", "ctr", "-n", "k8s.io", "images", "tag", appImage, pinned)
	c.RunPod(ctx, "kube-public", harness.Pod("pinned", "", harness.Command(pinned)))
	was, s := app.state(ctx, c), save(ctx, c)
	c.Delete(ctx)

	before, creates := belongings(ctx, engine), map[string]*harness.Process{}
	for range 3 {
		name := harness.Name("snap")
		DeferCleanup(k.Delete, name)
		creates[name] = must(k.Start(ctx, nil, "create", "--from", s.Name, "--name", name))
	}
	for name, p := range creates {
		Expect(p.Wait()).To(succeed())
		fork := must(harness.Connect(k, name))
		app.expectRestored(ctx, fork, was)
		Expect(readyPods(ctx, fork, "kube-public")).To(Equal(1))
		Expect(fork.MustExec(ctx, name+"-control-plane-1", "find", "/var/lib/containerd", "-name", "ballast")).To(BeEmpty())
	}
	Expect(belongings(ctx, engine)).To(HaveLen(len(before) + 1))
}, inTime)

var _ = It("a snapshot in a registry is restored on other container runtimes", func(ctx SpecContext) {
	k, app := harness.New(), newStack(ctx, 1, 1, 1)
	c, registry := create(ctx, k), k.LocalRegistry(ctx)
	app.install(ctx, c)
	was := app.state(ctx, c)
	for _, runtime := range []string{"cri-dockerd", "cri-o", "containerd"} {
		ref := registry.Address + "/snapshots:" + c.Name
		Expect(save(ctx, c, "--to", ref).Images).To(HaveLen(1))
		c.Delete(ctx)
		k.Must(ctx, "build", "node-image", "--runtime", runtime) // otherwise an older node image would be used
		c = create(ctx, k, "--from", ref, "--runtime", runtime)
		app.expectRestored(ctx, c, was)
		c.Must(ctx, "load", "--cluster", c.Name, "--verify", "--archive", app.archive) // verify the runtime's own image store too
	}
}, mayBuild)

var _ = It("a fork has the volumes of csi-local, on Flannel", func(ctx SpecContext) {
	k := harness.New()
	c := create(ctx, k, "--nodes", "2", "--cni", "flannel", "--addon", "csi-local")
	claim, busybox := harness.Claim("data"), c.Image(ctx, "busybox")
	claim.Spec.StorageClassName = new("csi-local")
	must(c.Client.CoreV1().PersistentVolumeClaims("default").Create(ctx, claim, metav1.CreateOptions{}))
	c.FinishPod(ctx, "default", harness.ClaimPod("writer", "", "data", harness.Command(busybox, "sh", "-c", "echo kept >/data/file")))
	c.RunPod(ctx, "default", harness.ClaimPod("reader", "", "data", harness.Idle(busybox)))
	s := save(ctx, c)
	c.Delete(ctx)

	fork := create(ctx, k, "--from", s.Name, "--nodes", "1")
	Expect(kubectl(ctx, fork, "", "exec", "reader", "--", "cat", "/data/file")).To(HaveField("Stdout", "kept\n"))
}, mayBuild)

var _ = It("benchmarks restore against create, in alternating runs", harness.Bench, func(ctx SpecContext) {
	k, app, took := harness.New(), largeStack(ctx), map[string][]time.Duration{}
	timed := func(what string, do func() *harness.Cluster) *harness.Cluster {
		began := time.Now()
		c := do()
		took[what] = append(took[what], time.Since(began).Round(100*time.Millisecond))
		return c
	}
	compare := func(what, nodes string, install func(context.Context, *harness.Cluster)) {
		var s saved
		for round := range 3 {
			c := timed(what+", by hand", func() *harness.Cluster {
				c := create(ctx, k, "--nodes", nodes)
				install(ctx, c)
				return c
			})
			if round == 0 {
				s = save(ctx, c)
			}
			c.Delete(ctx)
			timed(what+", restored", func() *harness.Cluster { return create(ctx, k, "--from", s.Name) }).Delete(ctx)
		}
	}
	compare("three control planes with the large stack", "3", app.install)
	compare("one node with the large stack", "1", app.install)
	compare("one empty node", "1", func(context.Context, *harness.Cluster) {})
	for _, what := range slices.Sorted(maps.Keys(took)) {
		AddReportEntry(what, fmt.Sprint(took[what]))
	}
}, mayBuild)
