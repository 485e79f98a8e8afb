package nodeimage_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/google/go-containerregistry/pkg/registry"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const greeter = "package main\n\nfunc main() { print(\"preloaded\") }\n"

// ownTool stands for a user's binary, with a version that kluster can learn only from it.
const ownTool = "#!/bin/sh\necho 'etcdutl version: 9.8.7-mine'\n"

// buildTimeout allows for compiling a runtime.
const buildTimeout = 30 * time.Minute

// privateRegistry returns a registry that requires a login. A Docker configuration in dir has that login
// for the given hosts once logIn is called.
func privateRegistry(dir string) (handler http.Handler, logIn func(hosts ...string)) {
	auth := base64.StdEncoding.EncodeToString([]byte("team:secret"))
	open := registry.New(registry.WithBlobHandler(registry.NewDiskBlobHandler(GinkgoT().TempDir())),
		registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)))
	handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get("Authorization") == "Basic "+auth {
			open.ServeHTTP(w, r)
			return
		}
		w.Header().Set("WWW-Authenticate", `Basic realm="team"`)
		w.WriteHeader(http.StatusUnauthorized)
	})
	return handler, func(hosts ...string) {
		entries := xslices.Map(hosts, func(host string) string { return fmt.Sprintf(`%q: {"auth": %q}`, host, auth) })
		text := `{"auths": {` + strings.Join(entries, ",") + "}}"
		Expect(os.WriteFile(filepath.Join(dir, "config.json"), []byte(text), 0o600)).To(Succeed())
	}
}

func docker(ctx context.Context, args ...string) string {
	GinkgoHelper()
	out, err := exec.CommandContext(ctx, "docker", args...).CombinedOutput()
	Expect(err).NotTo(HaveOccurred(), string(out))
	return strings.TrimSpace(string(out))
}

// removeImage removes an image with all of its tags.
func removeImage(ctx context.Context, ref string) {
	docker(ctx, "rmi", "--force", docker(ctx, "image", "inspect", "--format", "{{.Id}}", ref))
}

// loadGreeter adds an application to the container engine, and returns its name.
func loadGreeter(ctx context.Context) string {
	GinkgoHelper()
	app := harness.Name("app") + ":1"
	archive, err := harness.ProgramImage(ctx, GinkgoT().TempDir(), app, greeter)
	Expect(err).NotTo(HaveOccurred())
	docker(ctx, "load", "--input", archive)
	DeferCleanup(func(ctx SpecContext) { docker(ctx, "rmi", app) })
	return app
}

func expectGreeter(ctx context.Context, c *harness.Cluster, node, app string) {
	GinkgoHelper()
	pod := harness.Pod("greeter", node, corev1.Container{Name: "app", Image: app, ImagePullPolicy: corev1.PullNever})
	pod.Spec.RestartPolicy = corev1.RestartPolicyNever
	Expect(c.FinishPod(ctx, c.Namespace(ctx), pod)).To(ContainSubstring("preloaded"))
}

var _ = Describe("A node image with a tag and a preloaded application", func() {
	It("is pushed, and runs from its digest on an engine without images", harness.Change, func(ctx SpecContext) {
		dir, app := GinkgoT().TempDir(), loadGreeter(ctx)
		handler, logIn := privateRegistry(dir)
		here := httptest.NewServer(handler)
		DeferCleanup(here.Close)
		room := harness.NewRoom(ctx)
		there := room.Serve(ctx, handler).String()
		logIn(here.Listener.Addr().String(), there)

		By("building it")
		tool := filepath.Join(dir, "etcdutl")
		Expect(os.WriteFile(tool, []byte(ownTool), 0o755)).To(Succeed())
		k, tag := harness.New(), here.Listener.Addr().String()+"/team/node:1"
		var built nodeimages.Info
		k.Must(ctx, "build", "node-image", "--tag", tag, "--preload", app, "--component", "etcdutl="+tool, "-o", "json").Decode(&built)
		DeferCleanup(removeImage, tag)
		Expect(built.Ref).To(Equal(tag))
		Expect(built.Manifest.Components).To(ContainElement(And(HaveField("Name", "etcdutl"), HaveField("Version", "v9.8.7-mine"))))
		Expect(k.Must(ctx, "get", "images").Lines()).To(ContainElement(And(HavePrefix(tag), HaveSuffix("binaries,images"))))

		By("pushing it")
		docker(ctx, "--config", dir, "push", tag)
		_, digest, _ := strings.Cut(docker(ctx, "image", "inspect", "--format", "{{index .RepoDigests 0}}", tag), "@")

		By("creating a cluster on another host")
		other := room.Kluster(k.Bin, "HOME="+room.Path("home"), "PATH="+room.Path("empty"), "DOCKER_CONFIG="+dir)
		pinned := there + "/team/node@" + digest
		Expect(other.Must(ctx, "create", "--name", "own", "--image", pinned).Stderr).To(ContainSubstring("Pulling " + pinned))
		DeferCleanup(room.RemoveAll)
		c, err := room.Connect(other, "own")
		Expect(err).NotTo(HaveOccurred())
		expectGreeter(ctx, c, "own-control-plane-1", app)
		Expect(other.Must(ctx, "get", "images", "-o", "name").Lines()).To(ConsistOf(pinned))
	}, NodeTimeout(buildTimeout))

	It("gives the application to every runtime and new node", func(ctx SpecContext) {
		k, name, app := harness.New(), harness.Name("preload"), loadGreeter(ctx)
		image := k.Must(ctx, "build", "node-image", "--preload", app, "--runtime", "containerd,cri-o").Lines()[0]
		DeferCleanup(removeImage, image)
		DeferCleanup(k.Delete, name)
		c := k.Create(ctx, name, "--nodes", "1", "--runtime", "cri-o", "--image", image)
		first := name + "-control-plane-1"
		expectGreeter(ctx, c, first, app)

		By("resetting")
		k.Must(ctx, "reset", "--cluster", name)
		expectGreeter(ctx, c, first, app)

		By("swapping to a runtime that the image has, and to one that it lacks")
		for _, runtime := range []string{"containerd", "cri-dockerd"} {
			k.Must(ctx, "runtime", "swap", "--to", runtime, "--all", "--cluster", name)
			expectGreeter(ctx, c, first, app)
		}

		By("adding a node that needs a stock image")
		Expect(k.Must(ctx, "node", "add", "--cluster", name).Stderr).To(ContainSubstring("instead of " + image))
		expectGreeter(ctx, c, name+"-worker-1", app)
	}, NodeTimeout(buildTimeout))
})
