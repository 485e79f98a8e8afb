// Package previous_test lets the previous release store data, and this build use it. It has a private Docker
// daemon, because other suites would otherwise run the release's node image.
package previous_test

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// release is the commit of the previous release.
const release = "bf07a588"

func TestPrevious(t *testing.T) { harness.RunSuite(t, "kluster: the previous release") }

var mayBuild = NodeTimeout(time.Hour)

// buildRelease compiles the release with its own Makefile, and returns the binary's path.
func buildRelease(ctx context.Context) string {
	GinkgoHelper()
	source, bin := GinkgoT().TempDir(), harness.Cached(release+"/kluster")
	archive := filepath.Join(source, "source.tar")
	r := (&harness.Kluster{Bin: "git"}).Run(ctx, "-C", "../..", "archive", "--output", archive, release)
	Expect(r.Code).To(BeZero(), "in a shallow clone, run git fetch --unshallow: %s", r)
	(&harness.Kluster{Bin: "tar"}).Must(ctx, "-xf", archive, "-C", source)
	(&harness.Kluster{Bin: "make"}).Must(ctx, "-C", source, "build", "BIN="+filepath.Dir(bin), "VERSION="+release)
	return bin
}

func kubectl(ctx context.Context, k *harness.Kluster, cluster string, args ...string) string {
	GinkgoHelper()
	return k.Must(ctx, append([]string{"kubectl", "--cluster", cluster, "--"}, args...)...).Stdout
}

// runStore starts a pod with a PVC.
func runStore(ctx context.Context, c *harness.Cluster) {
	GinkgoHelper()
	_, err := c.Client.CoreV1().PersistentVolumeClaims("default").Create(ctx, harness.Claim("data"), metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
	pod := harness.ClaimPod("store", "", "data", harness.Idle(c.Image(ctx, "busybox")))
	pod.Spec.RestartPolicy = corev1.RestartPolicyAlways
	c.RunPod(ctx, "default", pod)
}

// write replaces the text on the PVC of the pod "store", and read returns it.
func write(ctx context.Context, k *harness.Kluster, cluster, text string) {
	GinkgoHelper()
	kubectl(ctx, k, cluster, "exec", "store", "--", "sh", "-c", "printf "+text+" >/data/file")
}

func read(ctx context.Context, k *harness.Kluster, cluster string) string {
	GinkgoHelper()
	return kubectl(ctx, k, cluster, "exec", "store", "--", "cat", "/data/file")
}

var _ = Describe("What the previous release stored", harness.Change, Ordered, ContinueOnFailure, func() {
	const cluster = "stored"
	var room *harness.Room
	var oldBin, newBin, oldImage string
	var old, current *harness.Kluster

	withCache := func(bin, cache string) *harness.Kluster {
		return room.Kluster(bin, `PATH="$PATH"`, `HOME="$HOME"`, `GOFLAGS="$GOFLAGS"`, "KLUSTER_CACHE="+cache)
	}

	BeforeAll(func(ctx SpecContext) {
		room = harness.NewRoom(ctx)
		DeferCleanup(room.RemoveAll)
		oldBin, newBin = buildRelease(ctx), harness.New().Bin
		old, current = withCache(oldBin, harness.CacheDir()), withCache(newBin, harness.CacheDir())
		Expect(old.Must(ctx, "version").Stdout).To(ContainSubstring(release))

		By("building the release's images outside the room, which has no network")
		builder := &harness.Kluster{Bin: oldBin, Env: []string{"DOCKER_HOST=unix://" + room.Path("sock")}}
		oldImage = strings.TrimSpace(builder.Must(ctx, "build", "node-image").Stdout)
		builder.Must(ctx, "bundle", "save", room.Path("bundle.tar"))

		old.Must(ctx, "create", cluster)
		c, err := room.Connect(old, cluster)
		Expect(err).NotTo(HaveOccurred())
		runStore(ctx, c)
		write(ctx, old, cluster, "in-checkpoint")
		old.Must(ctx, "checkpoint", "saved", "--cluster", cluster)
		write(ctx, old, cluster, "in-snapshot")
		old.Must(ctx, "snapshot", "save", "saved", "--volumes", "--cluster", cluster)
		write(ctx, old, cluster, "in-cluster")
	}, mayBuild)

	// This comes first, because the release need not work on nodes that this build has changed.
	It("is an e2e report, which equals this build's merged shards", func(ctx SpecContext) {
		run := []string{"e2e", "run", "--cluster", cluster, "--focus", "EmptyDir volumes|Projected combined", "--report-dir"}
		before, after := room.Path("before"), room.Path("after")
		old.Must(ctx, append(run, before)...)

		for _, shard := range []string{"1", "2"} {
			current.Must(ctx, append(run, room.Path(shard), "--shard", shard+"/2")...)
		}
		current.Must(ctx, "e2e", "merge", room.Path("1"), room.Path("2"), "--report-dir", after)
		current.Must(ctx, "e2e", "compare", before, after)

		for _, dir := range []string{before, after} {
			result, _, err := report.Load(dir)
			Expect(err).NotTo(HaveOccurred())
			Expect(result.Specs).To(And(HaveLen(2), HaveEach(HaveField("State", report.Passed))), dir)
		}
	}, mayBuild)

	It("is a cluster, which restarts with its data", func(ctx SpecContext) {
		current.Must(ctx, "restart", cluster)
		Expect(read(ctx, current, cluster)).To(Equal("in-cluster"))
	}, mayBuild)

	It("is a checkpoint, to which a reset returns", func(ctx SpecContext) {
		kubectl(ctx, current, cluster, "delete", "pod", "store")
		current.Must(ctx, "reset", "saved", "--cluster", cluster)
		Expect(read(ctx, current, cluster)).To(Equal("in-checkpoint"))
	}, mayBuild)

	It("is a cluster, which grows", func(ctx SpecContext) {
		current.Must(ctx, "node", "add", "--cluster", cluster, "--role", "control-plane", "--count", "2")
		Expect(strings.Count(kubectl(ctx, current, cluster, "get", "nodes"), " Ready ")).To(Equal(3))
		Expect(read(ctx, current, cluster)).To(Equal("in-checkpoint"))
	}, mayBuild)

	It("is a snapshot, which outlives its cluster", func(ctx SpecContext) {
		current.Must(ctx, "delete", cluster)
		Expect(room.Engine().Leftovers(ctx, cluster)).To(BeEmpty())

		DeferCleanup(current.Delete, "copy")
		current.Must(ctx, "create", "copy", "--from", "saved")
		Expect(read(ctx, current, "copy")).To(Equal("in-snapshot"))
	}, mayBuild)

	It("is a pool, whose leased cluster is reset and not replaced", func(ctx SpecContext) {
		cache := GinkgoT().TempDir() // of the pool
		holder, next := withCache(oldBin, cache), withCache(newBin, cache)
		DeferCleanup(next.Must, "pool", "delete", "--all", "--force")
		// This build may find a newer node image on the host, and a pool replaces clusters whose image has changed.
		lease := []string{"pool", "lease", "--image", oldImage, "--size", "1", "--pid", strconv.Itoa(os.Getpid()), "-o", "json"}
		identity := []string{"get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}"}
		var first, second struct{ Name string }
		holder.Must(ctx, lease...).Decode(&first)
		want := kubectl(ctx, holder, first.Name, identity...)
		kubectl(ctx, holder, first.Name, "create", "namespace", "dirty")

		released := next.Must(ctx, "pool", "release", first.Name)
		leased := next.Must(ctx, lease...)
		leased.Decode(&second)

		Expect(kubectl(ctx, next, second.Name, identity...)).To(Equal(want), "%s\n%s", released, leased)
		Expect(kubectl(ctx, next, second.Name, "get", "namespaces")).NotTo(ContainSubstring("dirty"))
	}, mayBuild)

	It("is a bundle, which is all that an offline host needs", func(ctx SpecContext) {
		offline := harness.NewRoom(ctx)
		k := offline.Kluster(newBin, "HOME="+offline.Path("home"), "PATH="+offline.Path("empty"))
		k.Must(ctx, "bundle", "load", room.Path("bundle.tar"))
		DeferCleanup(k.Delete, "offline")
		k.Must(ctx, "create", "offline")
		Expect(kubectl(ctx, k, "offline", "get", "nodes")).To(ContainSubstring(" Ready "))
	}, mayBuild)
})
