package kind_test

import (
	"context"
	"fmt"
	"log/slog"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/google/go-containerregistry/pkg/crane"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/kubernetes"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var koModule = harness.Module{Path: "github.com/google/ko", Version: "v0.19.1", Sum: "h1:FggFTOgqz3sCdac8DvF2uU7FjphG3zNvZ9QMLOuVhZ8="}

// unprivilegedDocker is a wrapper for docker. kind's library passes --privileged to every exec, which
// an engine that lacks a capability rejects. None of the library's commands needs it in a node.
const unprivilegedDocker = `#!/bin/sh
if [ "$1 $2" = "exec --privileged" ]; then
	shift 2
	set -- exec "$@"
fi
exec '%s' "$@"
`

// toolEnv returns the environment for a program that uses kind's library.
func (k *kind) toolEnv(ctx context.Context) []string {
	GinkgoHelper()
	docker, err := exec.LookPath("docker")
	Expect(err).NotTo(HaveOccurred())
	if (&harness.Kluster{Bin: docker}).Run(ctx, "exec", "--privileged", k.cluster+"-control-plane", "true").Code == 0 {
		return k.Env
	}
	AddReportEntry("the engine rejects docker exec --privileged, so the library runs without it")
	dir := GinkgoT().TempDir()
	Expect(os.WriteFile(filepath.Join(dir, "docker"), fmt.Appendf(nil, unprivilegedDocker, docker), 0o700)).To(Succeed())
	return append([]string{"PATH=" + dir + string(os.PathListSeparator) + os.Getenv("PATH")}, k.Env...)
}

func smallImage() v1.Image {
	GinkgoHelper()
	image, err := random.Image(64, 1)
	Expect(err).NotTo(HaveOccurred())
	config, err := image.ConfigFile()
	Expect(err).NotTo(HaveOccurred())
	config.OS, config.Architecture = "linux", runtime.GOARCH
	image, err = mutate.ConfigFile(image, config)
	Expect(err).NotTo(HaveOccurred())
	return image
}

// nodesFromNeighbour lists the nodes from another container on the cluster's network.
func (k *kind) nodesFromNeighbour(ctx context.Context, kubeconfig string) []string {
	GinkgoHelper()
	like, err := k.e.API.ContainerInspect(ctx, k.cluster+"-control-plane")
	Expect(err).NotTo(HaveOccurred())
	file, err := os.Open(kubeconfig)
	Expect(err).NotTo(HaveOccurred())
	defer file.Close()
	r := (&harness.Kluster{Bin: "docker"}).RunIn(ctx, file, "run", "--rm", "--interactive", "--network", k.cluster+"-net", "--entrypoint", "sh",
		like.Config.Image, "-c", "cat >/tmp/conf && kubectl --kubeconfig /tmp/conf get nodes -o name")
	Expect(r.Code).To(BeZero(), r.String())
	return r.Lines()
}

// usesLibrary runs testdata/library with a version of kind's library, and checks its results.
func (k *kind) usesLibrary(ctx context.Context, version string) {
	GinkgoHelper()
	By("using kind's library " + version)
	dir := GinkgoT().TempDir()
	program := harness.Cached("kind-library-" + version)
	goTool := harness.Kluster{Bin: "go", Env: []string{"GOWORK=off"}}
	goTool.Must(ctx, "build", "-C", "testdata/library", "-modfile", version+".mod", "-o", program, ".")
	archive, ref := filepath.Join(dir, "image.tar"), "kluster.test/library:"+version
	Expect(crane.Save(smallImage(), ref, archive)).To(Succeed())

	library := harness.Kluster{Bin: program, Env: k.toolEnv(ctx)}
	Expect(library.Must(ctx, k.cluster, archive, dir).Lines()).To(ContainElement(k.cluster))

	conf, err := harness.RESTConfig(filepath.Join(dir, "external"), "kind-"+k.cluster)
	Expect(err).NotTo(HaveOccurred())
	Expect(kubernetes.NewForConfigOrDie(conf).CoreV1().RESTClient().Get().Resource("nodes").DoRaw(ctx)).To(ContainSubstring(k.cluster + "-worker"))
	Expect(k.nodesFromNeighbour(ctx, filepath.Join(dir, "internal"))).To(ContainElement("node/" + k.cluster + "-worker"))
	for _, node := range k.Must(ctx, "get", "nodes").Lines() {
		Expect(k.e.Exec(ctx, node, "crictl", "inspecti", ref)).To(HaveField("Code", 0))
		Expect(os.ReadFile(filepath.Join(dir, node, "kubelet.log"))).To(ContainSubstring("kubelet["))
	}
}

// runsKoImage publishes a program with ko, and runs it in a pod.
func (k *kind) runsKoImage(ctx context.Context) {
	GinkgoHelper()
	By("publishing to kind.local with ko")
	bases := httptest.NewServer(registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo))))
	defer bases.Close()
	base := bases.Listener.Addr().String() + "/base"
	Expect(crane.Push(smallImage(), base)).To(Succeed())
	env := []string{"KO_DOCKER_REPO=kind.local", "KO_DEFAULTBASEIMAGE=" + base, "GOFLAGS="} // ko refuses -toolexec
	ko := harness.Kluster{Bin: koModule.Build(ctx, "."), Env: append(env, k.toolEnv(ctx)...)}
	ref := strings.TrimSpace(ko.Must(ctx, "build", "--sbom=none", "--platform=linux/"+runtime.GOARCH, "./testdata/hello").Stdout)

	Expect(k.kubectl(ctx, "run", "hello", "--restart=Never", "--image", ref)).To(ContainSubstring("created"))
	k.output(ctx, "logs", "hello").Should(Equal("hello\n"))
}

var _ = It("works with tools that use kind's Go library, also on an added node", limit, func(ctx SpecContext) {
	k := newKind(ctx)
	k.Must(ctx, "create", "cluster")
	harness.New().Must(ctx, "node", "add", "--cluster", k.cluster)
	worker := k.cluster + "-worker"
	Expect(k.kubectl(ctx, "get", "node", worker, "-o", "jsonpath={.spec.providerID}")).To(Equal("kind://docker/" + k.cluster + "/" + worker))
	k.usesLibrary(ctx, "v0.30.0")
	k.usesLibrary(ctx, "v0.33.0")
	k.runsKoImage(ctx)
})
