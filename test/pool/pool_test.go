package pool_test

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var _ = Describe("A pool", Ordered, func() {
	var k *harness.Kluster
	var file, name string
	var identity types.UID // of the first cluster, which no lease may replace

	poolArgs := func(verb string, args ...string) []string {
		return append([]string{"pool", verb, "--config", file, "--size", "1"}, args...)
	}
	lease := func(ctx context.Context, args ...string) (entry, *harness.Cluster) {
		GinkgoHelper()
		var e entry
		r := k.Must(ctx, poolArgs("lease", append(args, "-o", "json")...)...)
		AddReportEntry("kluster pool lease", r.Took.Round(10*time.Millisecond).String())
		r.Decode(&e)
		config, err := harness.RESTConfig(e.Kubeconfig, "")
		Expect(err).NotTo(HaveOccurred())
		return e, connect(k, e.Name, config)
	}
	list := func(ctx context.Context) (all []entry) {
		k.Must(ctx, "pool", "list", "-o", "json").Decode(&all)
		return slices.DeleteFunc(all, func(e entry) bool { return e.Name != name })
	}
	expectSameAndClean := func(ctx context.Context, c *harness.Cluster) {
		GinkgoHelper()
		Expect(c.Name).To(Equal(name))
		Expect(identityOf(ctx, c)).To(Equal(identity))
		_, err := c.Client.CoreV1().Namespaces().Get(ctx, "dirty", metav1.GetOptions{})
		Expect(err).To(Satisfy(apierrors.IsNotFound))
	}

	BeforeAll(func(ctx SpecContext) {
		k = harness.New()
		file = privatePool()
		deleteAfterwards(k, &name)
		e, c := lease(ctx)
		name = e.Name
		identity = identityOf(ctx, c)
		k.Must(ctx, "pool", "release", name)
	}, NodeTimeout(10*time.Minute))

	It("leases the same cluster again, clean", harness.Change, func(ctx SpecContext) {
		e, c := lease(ctx)
		Expect(e.PID).To(Equal(os.Getpid()))
		dirty(ctx, c)
		k.Must(ctx, "checkpoint", "--cluster", name)
		Expect(k.Must(ctx, "pool", "release", "--pid", strconv.Itoa(e.PID)).Lines()).To(ConsistOf(name))

		_, c = lease(ctx)
		expectSameAndClean(ctx, c)
		Expect(e.Kubeconfig).NotTo(BeAnExistingFile())
		Expect(k.Must(ctx, "checkpoint", "list", "--cluster", name, "-o", "name").Lines()).To(ConsistOf("created"))
		k.Must(ctx, "pool", "release", name)
	}, SpecTimeout(10*time.Minute))

	It("frees the lease of a killed holder", func(ctx SpecContext) {
		holder := exec.CommandContext(ctx, "sleep", "86400")
		Expect(holder.Start()).To(Succeed())
		_, c := lease(ctx, "--pid", strconv.Itoa(holder.Process.Pid))
		dirty(ctx, c)
		refused := k.Run(ctx, poolArgs("lease", "--timeout", "5s")...)
		Expect(refused.Code).To(Equal(1), refused.String())
		Expect(refused.Stderr).To(ContainSubstring("%s is held by process %d", name, holder.Process.Pid))

		Expect(holder.Process.Kill()).To(Succeed())
		Expect(holder.Wait()).NotTo(Succeed())
		_, c = lease(ctx)
		expectSameAndClean(ctx, c)
		k.Must(ctx, "pool", "release", name)
	}, SpecTimeout(5*time.Minute))

	It("runs a command with KUBECONFIG set, and passes on its exit status", func(ctx SpecContext) {
		r := k.Run(ctx, poolArgs("run", "--", "sh", "-c", `grep current-context "$KUBECONFIG"; exit 7`)...)
		Expect(r.Code).To(Equal(7), r.String())
		Expect(r.Stdout).To(ContainSubstring(name))
		Expect(list(ctx)).To(ConsistOf(HaveField("PID", 0)))
	}, SpecTimeout(5*time.Minute))

	It("tells a command its cluster, and ends the processes that it leaves behind", func(ctx SpecContext) {
		archive := must(harness.ProgramImage(ctx, GinkgoT().TempDir(), "kluster.test/empty:v1", "package main; func main() {}"))
		script := `KUBECONFIG=/dev/null "$0" load "$1" && "$0" kind load image-archive "$1" && { sleep 86400 >/dev/null 2>&1 & echo $!; }`
		pid := k.Must(ctx, poolArgs("run", "--", "sh", "-c", script, k.Bin, archive)...).Lines()[0]
		command, _ := os.ReadFile("/proc/" + pid + "/cmdline") // empty for a zombie
		Expect(command).To(BeEmpty())
	}, SpecTimeout(5*time.Minute))

	It("protects a leased cluster, and fails a command that loses it", func(ctx SpecContext) {
		script := `"$0" delete "$KLUSTER_CLUSTER"; echo $?; "$0" pool release "$KLUSTER_CLUSTER" --force >/dev/null; sleep 86400`
		r := k.Run(ctx, poolArgs("run", "--", "sh", "-c", script, k.Bin)...)
		Expect(r.Stdout).To(Equal("4\n"))
		Expect(r.Code).To(Equal(4), r.String())
		Expect(r.Stderr).To(And(ContainSubstring("cannot delete a leased cluster"), ContainSubstring("the lease was lost")))
	}, SpecTimeout(5*time.Minute))

	It("saves the diff and logs of a command that fails", func(ctx SpecContext) {
		dir := GinkgoT().TempDir()
		r := k.Run(ctx, poolArgs("run", "--artifacts", dir, "--", "sh", "-c", `"$0" kubectl --cluster "$1" create namespace dirty; exit 7`, k.Bin, name)...)
		Expect(r.Code).To(Equal(7), r.String())
		files := must(filepath.Glob(filepath.Join(dir, "*", "diff.txt")))
		Expect(files).To(HaveLen(1))
		Expect(os.ReadFile(files[0])).To(ContainSubstring("added Namespace dirty"))
		Expect(r.Stderr).To(ContainSubstring(filepath.Dir(files[0])))
	}, SpecTimeout(5*time.Minute))

	It("pauses the idle cluster, and resumes it for the next lease", func(ctx SpecContext) {
		Eventually(ctx, list).WithPolling(time.Second).Should(ConsistOf(HaveField("State", "paused")))
		Expect(k.Must(ctx, "status", name).Stdout).To(ContainSubstring("paused"))
		_, c := lease(ctx)
		expectSameAndClean(ctx, c)
		k.Must(ctx, "pool", "release", name)
	}, SpecTimeout(5*time.Minute))

	It("replaces a cluster whose first checkpoint was replaced", func(ctx SpecContext) {
		_, c := lease(ctx)
		dirty(ctx, c)
		k.Must(ctx, "checkpoint", "created", "--force", "--cluster", name)
		k.Must(ctx, "pool", "release", name)
		_, c = lease(ctx)
		identity = identityOf(ctx, c)
		expectSameAndClean(ctx, c)
		k.Must(ctx, "pool", "release", name)
	}, SpecTimeout(5*time.Minute))

	It("replaces a cluster that has a local build", func(ctx SpecContext) {
		_, c := lease(ctx)
		ptp := filepath.Join(GinkgoT().TempDir(), "ptp")
		Expect(os.WriteFile(ptp, []byte(c.MustExec(ctx, name+"-control-plane-1", "cat", "/opt/cni/bin/ptp")), 0o644)).To(Succeed())
		k.Must(ctx, "component", "set", "ptp="+ptp, "--cluster", name)
		k.Must(ctx, "pool", "release", name)
		lease(ctx)
		Expect(k.Must(ctx, "component", "list", "--cluster", name, "-o", "json").Stdout).To(MatchJSON("[]"))
		k.Must(ctx, "pool", "release", name)
	}, SpecTimeout(5*time.Minute))

	It("leaves nothing behind", func(ctx SpecContext) {
		deleted := name
		Expect(k.Must(ctx, "pool", "delete", name).Lines()).To(ConsistOf(name))
		Expect(list(ctx)).To(BeEmpty())
		name = ""
		Expect(harness.SpecEngine(ctx).Leftovers(ctx, deleted)).To(BeEmpty())
		Expect(filepath.Glob(filepath.Join(harness.CacheDir(), "pool", "*", "leases", deleted+".*"))).To(BeEmpty())
		Expect(k.Kubeconfig).NotTo(BeAnExistingFile(), "the user's kubeconfig must not be written")
	}, SpecTimeout(5*time.Minute))
})
