package snapshots_test

import (
	"context"
	"crypto/rand"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"

	"github.com/kluster-project/kluster"
	"github.com/kluster-project/kluster/test/internal/harness"
)

type failedTest struct{ kluster.Test }

func (failedTest) Failed() bool { return true }

var _ = Describe("a snapshot of a hardened cluster", Ordered, ContinueOnFailure, func() {
	var (
		k      *harness.Kluster
		engine *harness.Engine
		c      *harness.Cluster
		app    stack
		was    state
		first  saved
	)

	BeforeAll(func(ctx SpecContext) {
		k, engine = harness.SuiteKluster(), harness.SpecEngine(ctx)
		before := belongings(ctx, engine)
		DeferCleanup(func(ctx context.Context) { Expect(before).To(ContainElements(belongings(ctx, engine))) })
		app, c = newStack(ctx, 2, 2, 20), create(ctx, k, "--nodes", "2", "--hardened")
		app.install(ctx, c)
		was, first = app.state(ctx, c), save(ctx, c)
	}, inTime)

	It("is listed with its added images and cannot be overwritten", func(ctx SpecContext) {
		Expect(first.Images).To(ConsistOf(HaveField("Tags", ConsistOf(appImage))))
		Expect(k.Must(ctx, "snapshot", "list", "-o", "name").Lines()).To(ContainElement(first.Name))
		Expect(k.Run(ctx, "snapshot", "save", first.Name, "--cluster", c.Name)).To(failWith(2, "snapshot "+first.Name+" already exists"))
		Expect(k.Run(ctx, "snapshot", "delete", first.Name, "unknown")).To(failWith(2, "snapshot unknown: not found"))
		Expect(k.Must(ctx, "snapshot", "inspect", first.Name).Stdout).To(And(ContainSubstring(appImage), ContainSubstring("data-db-1")))
		Expect(k.Run(ctx, "create", "--from", first.Name, "--name", harness.Name("snap"), "--cni", "none")).To(failWith(2, "is default in the snapshot"))
	}, inTime)

	It("stores only changed layers on a second save", func(ctx SpecContext) {
		Expect(save(ctx, c).AddedBytes).To(BeNumerically("<", first.Bytes/10))
	}, inTime)

	DescribeTable("leaves no partial snapshot and keeps pods running", func(ctx SpecContext, signal syscall.Signal, code int) {
		before, name := belongings(ctx, engine), "it-"+rand.Text()
		node := must(c.Client.CoreV1().Pods("default").Get(ctx, "db-0", metav1.GetOptions{})).Spec.NodeName
		// Install a fake tar that blocks, to pause the save while the pods are frozen.
		c.MustExec(ctx, node, "sh", "-c", `echo 'touch /tmp/copying; while [ -e $0 ]; do sleep 0.1; done' >/usr/local/bin/tar; chmod +x /usr/local/bin/tar`)
		DeferCleanup(func(ctx context.Context) { c.MustExec(ctx, node, "rm", "/usr/local/bin/tar", "/tmp/copying") })
		p := must(k.Start(ctx, nil, "snapshot", "save", name, "--cluster", c.Name))
		c.MustExec(ctx, node, "kluster-node", "await", "file", "/tmp/copying")
		Expect(c.Exec(ctx, node, "grep", "-rqxE", "--include=freezer.state", "--include=cgroup.events", "FROZEN|frozen 1", "/sys/fs/cgroup")).To(succeed())
		Expect(p.Signal(signal)).To(Succeed())
		Expect(p.Wait()).To(HaveField("Code", code))

		Expect(ask(ctx, c, "db-0", "/")).To(Equal(was.Data[0]))
		Expect(k.Must(ctx, "snapshot", "list", "-o", "name").Lines()).NotTo(ContainElement(name))
		Expect(belongings(ctx, engine)).To(ConsistOf(before))
	}, Entry("after a kill", inTime, syscall.SIGKILL, -1), Entry("after Ctrl-C", inTime, syscall.SIGINT, 130))

	It("cleans up after an interrupted restore", func(ctx SpecContext) {
		before, name := belongings(ctx, engine), harness.Name("snap")
		DeferCleanup(k.Delete, name)
		file := filepath.Join(GinkgoT().TempDir(), "a.kluster")
		save(ctx, c, "--to", file)
		p := must(k.Start(ctx, nil, "create", "--from", file, "--name", name))
		Eventually(ctx, func() int { return len(belongings(ctx, engine)) }).WithTimeout(time.Minute).Should(BeNumerically(">", len(before)))
		Expect(p.Signal(syscall.SIGINT)).To(Succeed())
		Expect(p.Wait()).To(HaveField("Code", 130))
		Expect(engine.Leftovers(ctx, name)).To(BeEmpty())
		Expect(belongings(ctx, engine)).To(ConsistOf(before))
	}, inTime)

	It("is forked onto one node, with a new CA", func(ctx SpecContext) {
		fork := create(ctx, k, "--from", first.Name, "--nodes", "1", "--new-ca")
		is, want := objects(ctx, fork), state{maps.Clone(was.Objects), was.Data}
		maps.DeleteFunc(want.Objects, func(key string, _ any) bool { return ofCA.MatchString(key) })
		maps.DeleteFunc(is, func(key string, _ any) bool { return !ofCA.MatchString(key) })
		maps.Copy(want.Objects, is)
		app.expectRestored(ctx, fork, want)
		expectBalancer(ctx, fork)
		old := rest.CopyConfig(fork.Config)
		old.CertData, old.KeyData = c.Config.CertData, c.Config.KeyData
		_, err := must(kubernetes.NewForConfig(old)).CoreV1().Nodes().List(ctx, metav1.ListOptions{})
		Expect(err).To(MatchError("Unauthorized"))
		Expect(save(ctx, fork).AddedBytes).To(BeNumerically("<", first.Bytes/10), "the fork has the same images")
	}, inTime)

	It("contains exactly the writes up to its revision when saved to an encrypted file through the Go API", func(ctx SpecContext) {
		api := must(kluster.Connect(ctx, kluster.Options{Program: k.Bin, Log: GinkgoWriter}))
		file, w := filepath.Join(GinkgoT().TempDir(), "a.kluster"), startWriter(ctx, c)
		before := w.awaitMore(ctx)
		s := must(api.Snapshot(ctx, c.Name, kluster.SnapshotOptions{To: file, Passphrase: "open sesame"}))
		Expect(s.Revision).To(And(BeNumerically(">=", before), BeNumerically("<", w.awaitMore(ctx))))

		opt := kluster.CreateOptions{From: file, Name: harness.Name("snap"), Nodes: 1, Kubeconfig: k.Kubeconfig}
		Expect(api.Create(ctx, opt)).Error().To(MatchError(ContainSubstring("encrypted")))
		opt.Passphrase = "open sesame"
		made := must(api.Create(ctx, opt))
		DeferCleanup(made.Delete)
		fork := must(harness.Connect(k, opt.Name))
		w.expectUpTo(ctx, fork, s.Revision)
		Expect(ask(ctx, fork, "db-0", "/")).NotTo(BeElementOf(was.Data[0], "", "torn"), "a volume without data is empty, and can be written")

		keep := kluster.SnapshotOptions{To: filepath.Join(GinkgoT().TempDir(), "failed.kluster")}
		made.KeepFailed(ctx, GinkgoT(), keep)
		Expect(keep.To).NotTo(BeAnExistingFile())
		made.KeepFailed(ctx, failedTest{GinkgoT()}, keep)
		Expect(k.Must(ctx, "snapshot", "inspect", keep.To).Stdout).To(ContainSubstring(opt.Name))
	}, inTime)

	It("provides the clusters of an e2e run, which saves the cluster on failure", func(ctx SpecContext) {
		dir, with := filepath.Join(GinkgoT().TempDir(), "report"), *k
		with.Env = append(slices.Clip(k.Env), "KLUSTER="+k.Bin)
		r := with.Run(ctx, "e2e", "run", "./testdata/failing", "--from", first.Name, "--name", harness.Name("snap"), "--workers", "0", "--clusters", "2", "--keep-failed", "--report-dir", dir)
		Expect(r).To(failWith(3, "1 of 2"))
		file := r.KeptSnapshot()
		Expect(file).NotTo(HavePrefix(dir))
		Expect(must(os.Stat(file)).Mode()).To(BeEquivalentTo(0o600))
		Expect(kubectl(ctx, create(ctx, k, "--from", file), "", "get", "configmap", "clue")).To(succeed())
	}, inTime)
})
