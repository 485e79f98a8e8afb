// Package downloads_test creates clusters the way users do: with a release binary, an empty
// container engine and no toolchain. The test bed stands in for the internet.
package downloads_test

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/setup/upstreamtest"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestDownloads(t *testing.T) { harness.RunSuite(t, "kluster: fetching") }

// fillTimeout is long enough for a source build with an empty cache.
const fillTimeout = NodeTimeout(time.Hour)

const commandTimeout = NodeTimeout(20 * time.Minute)

// release is the path of a kluster binary that embeds the binaries that run inside nodes.
// releaseOverlay is the -overlay file with which it was built.
var release, releaseOverlay string

func buildRelease(ctx context.Context, dir string) {
	GinkgoHelper()
	release, releaseOverlay = filepath.Join(dir, "kluster"), filepath.Join(dir, "overlay.json")
	runGo(ctx, "run", "./hack/carry", "-o", dir, "-arch", runtime.GOARCH, "kluster-node", "kluster-oci", "kluster-containerd", "kluster-images")
	runGo(ctx, "build", "-overlay", releaseOverlay, "-o", release, "./cmd/kluster")
}

// runGo runs the go command in the repository's root.
func runGo(ctx context.Context, args ...string) {
	GinkgoHelper()
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Env = "../..", append(os.Environ(), "CGO_ENABLED=0")
	out, err := cmd.CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), "go %s: %s", args, out)
}

var _ = BeforeSuite(func(ctx SpecContext) { buildRelease(ctx, GinkgoT().TempDir()) }, fillTimeout)

// host is a user's machine: a private, empty engine that can reach only the test bed.
type host struct {
	*harness.Room
	bed     *upstreamtest.Bed
	env     []string // environment that points kluster at the test bed
	kluster *harness.Kluster
	// run runs the release binary.
	run func(ctx context.Context, args ...string) harness.Result
}

// newHost returns a host with an empty cache and an empty PATH. Its test bed serves the given
// parts.
func newHost(ctx context.Context, parts ...string) *host {
	GinkgoHelper()
	h := &host{Room: harness.NewRoom(ctx)}
	var err error
	h.bed, err = upstreamtest.Open(ctx, GinkgoWriter, parts...)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(h.bed.Close)
	h.useEnv(h.bed.Env(h.Serve(ctx, h.bed.Server))...)
	return h
}

func (h *host) useEnv(env ...string) {
	GinkgoHelper()
	h.env = env
	h.useBinary(release)
}

func (h *host) useBinary(binary string) {
	GinkgoHelper()
	h.kluster = h.Kluster(binary, append(h.env, "HOME="+h.Path("home"), "PATH="+h.Path("empty"))...)
	h.kluster.Kubeconfig = h.kubeconfig()
	h.run = h.kluster.Run
}

func (h *host) kubeconfig() string { return h.Path("home/.kube/config") }

// must runs a command that has to succeed without compiling anything. It reports the command's
// duration and downloads.
func (h *host) must(ctx context.Context, args ...string) harness.Result {
	GinkgoHelper()
	before := h.bed.Served()
	r := h.run(ctx, args...)
	GinkgoWriter.Println(r)
	Expect(r.Code).To(BeZero(), "%s", r)
	Expect(r.Stderr).NotTo(ContainSubstring("compiling"))
	AddReportEntry(fmt.Sprint(args), fmt.Sprintf("%s, %d bytes downloaded", r.Took.Round(100*time.Millisecond), h.bed.Served()-before))
	return r
}

// create creates a cluster, and checks that its nodes are Ready and that a pod reaches a Service by name.
func (h *host) create(ctx context.Context, args ...string) *harness.Cluster {
	GinkgoHelper()
	name := harness.Name("downloads")
	h.must(ctx, append([]string{"create", "--name", name}, args...)...)
	c, err := h.Connect(&harness.Kluster{Kubeconfig: h.kubeconfig()}, name)
	Expect(err).NotTo(HaveOccurred())
	expectWorking(ctx, c)
	return c
}

func expectWorking(ctx context.Context, c *harness.Cluster) {
	GinkgoHelper()
	Expect(c.NotReady(ctx)).To(BeEmpty())
	pod := harness.Pod(harness.Name("client"), "", harness.Command(c.Image(ctx, "busybox"), "nc", "-w", "30", "kubernetes.default", "443"))
	c.FinishPod(ctx, "default", pod)
}

func (h *host) delete(ctx context.Context, c *harness.Cluster) {
	GinkgoHelper()
	h.must(ctx, "delete", c.Name)
	Expect(h.Engine().Leftovers(ctx, c.Name)).To(BeEmpty())
}

func (h *host) inject(faults ...string) {
	GinkgoHelper()
	for _, text := range faults {
		fault, err := testbed.ParseFault(text)
		Expect(err).NotTo(HaveOccurred())
		h.bed.Inject(fault)
	}
}
