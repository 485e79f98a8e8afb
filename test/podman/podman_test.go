// Package podman_test runs kluster's main features on the Podman that hack/podman.sh starts.
package podman_test

import (
	"context"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/setup/upstreamtest"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestPodman(t *testing.T) {
	if os.Getenv("KLUSTER_TEST_PODMAN") == "" {
		t.Skip("this suite needs a private Podman: run make suite NAME=podman")
	}
	harness.RunSuite(t, "kluster: Podman")
}

func init() { harness.GatherOnFailure() }

var (
	podman   = &harness.Kluster{Bin: "podman"}
	mayBuild = NodeTimeout(harness.CreateTimeout + 30*time.Minute)
)

const server = `package main
import "net/http"
func main() { panic(http.ListenAndServe(":8080", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte("hello")) }))) }`

// buildServer builds the image localhost/web:1 in Podman's default format, and returns an archive of
// its base image, example.test/base:1.
func buildServer(ctx context.Context) string {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	archive, err := harness.ProgramImage(ctx, dir, "example.test/base:1", server)
	Expect(err).NotTo(HaveOccurred())
	podman.Must(ctx, "load", "--input", archive)
	Expect(os.WriteFile(filepath.Join(dir, "Containerfile"), []byte("FROM example.test/base:1\nCOPY main.go /\n"), 0o644)).To(Succeed())
	podman.Must(ctx, "build", "--pull=never", "--tag", "web:1", dir)
	return archive
}

func kubectl(ctx context.Context, c *harness.Cluster, args ...string) string {
	GinkgoHelper()
	return c.Must(ctx, append([]string{"kubectl", "--cluster", c.Name, "--"}, args...)...).Stdout
}

var _ = Describe("three control planes", Ordered, ContinueOnFailure, func() {
	var c *harness.Cluster
	var port, registry string
	serves := func(ctx context.Context) {
		GinkgoHelper()
		Eventually(ctx, harness.Get, harness.PodTimeout).WithArguments("http://127.0.0.1:" + port).Should(Equal("hello"))
	}
	BeforeAll(func(ctx SpecContext) {
		k, name := harness.New(), harness.Name("podman")
		DeferCleanup(k.Delete, name)
		port, registry = strconv.Itoa(harness.FreePort()), strconv.Itoa(harness.FreePort())
		c = k.Create(ctx, name, "--nodes", "3", "--set", "registries.local.hostPort="+registry)
		buildServer(ctx)
	}, mayBuild)

	It("are Ready, and not privileged", func(ctx SpecContext) {
		Expect(c.Nodes(ctx)).To(HaveLen(3))
		Expect(c.NotReady(ctx)).To(BeEmpty())
		Expect(podman.Must(ctx, "inspect", "--format", "{{.HostConfig.Privileged}}", c.Name+"-control-plane-1").Lines()).To(ConsistOf("false"))
	})

	It("serve a loaded image, under both of its names, on a host port", func(ctx SpecContext) {
		c.Must(ctx, "load", "web:1", "--cluster", c.Name)
		c.Deploy(ctx, "default", harness.Deployment("web", 1, harness.Command("web:1")))
		c.RunPod(ctx, "default", harness.Pod("local", "", harness.Command("localhost/web:1")))
		kubectl(ctx, c, "expose", "deployment", "web", "--port", "80", "--target-port", "8080", "--type", "LoadBalancer")
		c.Must(ctx, "port", "add", port+":svc/web:80", "--cluster", c.Name)
		serves(ctx)
	})

	It("pull from the local registry", func(ctx SpecContext) {
		container := harness.Command("localhost:" + registry + "/pushed:1")
		// Not web:1: after pulling an image, the kubelet no longer accepts it under its loaded names.
		podman.Must(ctx, "push", "--tls-verify=false", "example.test/base:1", container.Image)
		container.ImagePullPolicy = corev1.PullAlways
		c.RunPod(ctx, "default", harness.Pod("pushed", "", container))
	})

	DescribeTable("lose no write during a fault", func(ctx SpecContext, fault, state string) {
		victim, counter := c.Name+"-control-plane-1", harness.StartCounter(ctx, c)
		stateOf := func() []string { return podman.Must(ctx, "inspect", "--format", "{{.State.Status}}", victim).Lines() }
		withFlag := &harness.Kluster{Bin: c.Bin, Env: []string{"KLUSTER_PROVIDER="}} // the fault's guard must inherit the flag
		withFlag.Must(ctx, "fault", fault, victim, "--for", "20s", "--detach", "--cluster", c.Name, "--provider", "podman")
		Eventually(ctx, stateOf, time.Minute).Should(ConsistOf(state))
		counter.AwaitMore(ctx, 20, time.Minute)
		Eventually(ctx, stateOf, harness.PodTimeout).Should(ConsistOf("running"))
		Eventually(ctx, c.Exec, harness.PodTimeout, time.Second).
			WithArguments(victim, "kubectl", "--server", "https://127.0.0.1:6443", "get", "--raw", "/readyz").Should(HaveField("Code", 0))
		counter.Verify(ctx, fault)
	}, Entry("a killed node", "kill", "exited"), Entry("a paused node", "pause", "paused"))

	It("stop and start", func(ctx SpecContext) {
		atBoot := func() []string { // the containers that podman-restart.service starts
			return podman.Must(ctx, "ps", "--all", "--quiet", "--filter", "restart-policy=always", "--filter", "name="+c.Name).Lines()
		}
		running := atBoot()
		Expect(running).NotTo(BeEmpty())
		c.Must(ctx, "stop", c.Name)
		Expect(atBoot()).To(BeEmpty())
		c.Must(ctx, "start", c.Name)
		Expect(atBoot()).To(ConsistOf(running))
		serves(ctx)
	})

	It("are reset", func(ctx SpecContext) {
		c.Must(ctx, "reset", "--cluster", c.Name)
		Expect(kubectl(ctx, c, "get", "deployments,pods", "-o", "name")).To(BeEmpty())
	})

	It("pass the smoke suite", func(ctx SpecContext) {
		c.Must(ctx, "e2e", "run", "--suite", "smoke", "--cluster", c.Name, "--report-dir", filepath.Join(GinkgoT().TempDir(), "report"))
	}, mayBuild)

	It("support adding and removing a worker", func(ctx SpecContext) {
		c.Must(ctx, "node", "add", "--role", "worker", "--cluster", c.Name)
		Expect(c.Nodes(ctx)).To(HaveLen(4))
		c.Must(ctx, "node", "remove", c.Name+"-worker-1", "--cluster", c.Name)
		Expect(podman.Must(ctx, "volume", "ls").Stdout).To(And(ContainSubstring(c.Name+"-control-plane"), Not(ContainSubstring(c.Name+"-worker"))))
	})

	It("leave nothing behind", func(ctx SpecContext) {
		c.Delete(ctx)
		Expect(podman.Must(ctx, "ps", "--all", "--format", "{{.Names}}").Lines()).To(ConsistOf("kluster-registry"))
		Expect(podman.Must(ctx, "volume", "ls", "--quiet").Lines()).To(HaveEach(HavePrefix("kluster-")))
		Expect(podman.Must(ctx, "network", "ls").Stdout).NotTo(ContainSubstring(c.Name))
	})
})

var _ = It("restores a snapshot from Docker, and saves it again", func(ctx SpecContext) {
	docker, k, name := harness.New(), harness.New(), harness.Name("podman")
	docker.Env = []string{"KLUSTER_PROVIDER=docker"}
	DeferCleanup(docker.Delete, name)
	c := docker.Create(ctx, name, "--load", buildServer(ctx))
	c.Deploy(ctx, "default", harness.Deployment("web", 1, harness.Command("example.test/base:1")))
	saved, err := c.Client.AppsV1().Deployments("default").Get(ctx, "web", metav1.GetOptions{})
	Expect(err).NotTo(HaveOccurred())
	file := filepath.Join(GinkgoT().TempDir(), "docker.kluster")
	c.Must(ctx, "snapshot", "save", "docker", "--to", file, "--cluster", name)
	c.Delete(ctx)

	DeferCleanup(k.Delete, name)
	restore := func(from string) {
		c = k.Create(ctx, name, "--from", from)
		podman.Must(ctx, "container", "exists", name+"-control-plane-1")
		Expect(c.Client.AppsV1().Deployments("default").Get(ctx, "web", metav1.GetOptions{})).To(HaveField("UID", saved.UID))
		c.RunPod(ctx, "default", harness.Pod(filepath.Base(from), "", harness.Command("example.test/base:1")))
	}
	restore(file)
	c.Must(ctx, "snapshot", "save", name, "--cluster", name)
	c.Delete(ctx)
	restore(name)
}, mayBuild)

var _ = It("stands in for kind", harness.Change, func(ctx SpecContext) {
	k, name := harness.New(), harness.Name("podman")
	DeferCleanup(k.Delete, name)
	kind := &harness.Kluster{Bin: filepath.Join(GinkgoT().TempDir(), "kind"), Kubeconfig: k.Kubeconfig, Env: []string{"KLUSTER_PROVIDER=", "KIND_EXPERIMENTAL_PROVIDER=podman"}}
	Expect(os.Symlink(k.Bin, kind.Bin)).To(Succeed())
	buildServer(ctx)
	kind.Must(ctx, "create", "cluster", "--name", name)
	Expect(kind.Must(ctx, "get", "clusters").Lines()).To(ConsistOf(name))
	kind.Must(ctx, "load", "docker-image", "localhost/web:1", "--name", name)
	Expect(podman.Must(ctx, "exec", name+"-control-plane", "crictl", "images").Stdout).To(ContainSubstring("localhost/web"))
	kind.Must(ctx, "delete", "cluster", "--name", name)
	Expect(podman.Must(ctx, "ps", "--all").Stdout).NotTo(ContainSubstring(name))
}, mayBuild)

var _ = It("assembles a node image from downloads", func(ctx SpecContext) {
	bed, err := upstreamtest.Open(ctx, GinkgoWriter)
	Expect(err).NotTo(HaveOccurred())
	DeferCleanup(bed.Close)
	internet := httptest.NewServer(bed.Server)
	DeferCleanup(internet.Close)
	k, name := harness.New(), harness.Name("podman")
	k.Env = append(bed.Env(internet.Listener.Addr()), "KLUSTER_CACHE="+GinkgoT().TempDir())
	DeferCleanup(k.Delete, name)
	c := k.Create(ctx, name, "--image-from", "release")
	Expect(c.MustExec(ctx, "control-plane-1", "find", nodespec.StoreDir, "-name", "shadow", "!", "-gid", "0")).NotTo(BeEmpty(), "files in preloaded images keep their owners")
	c.Delete(ctx)
	podman.Must(ctx, "rmi", c.Summary.Nodes[0].Image) // the other specs would prefer it
}, mayBuild)
