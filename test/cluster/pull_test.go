package cluster_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"

	"github.com/docker/docker/api/types/image"
	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/random"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// privateRegistry needs a password, and fails its first request after a push.
type privateRegistry struct {
	*httptest.Server
	requests atomic.Int32
}

func newPrivateRegistry() *privateRegistry {
	r := &privateRegistry{}
	r.requests.Store(1)
	store := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)))
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, request *http.Request) {
		_, password, _ := request.BasicAuth()
		switch {
		case r.requests.Add(1) == 1:
			w.WriteHeader(http.StatusServiceUnavailable)
		case password != "secret":
			w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
			w.WriteHeader(http.StatusUnauthorized)
		default:
			store.ServeHTTP(w, request)
		}
	}))
	DeferCleanup(r.Close)
	return r
}

// push pushes an index of two platforms, whose image prints the registry's URL.
func (r *privateRegistry) push(ctx context.Context) (tag, digest string) {
	GinkgoHelper()
	ref, err := name.NewTag(r.Listener.Addr().String() + "/it-pulled:v1")
	Expect(err).NotTo(HaveOccurred())
	archive, err := harness.ProgramImage(ctx, GinkgoT().TempDir(), ref.String(), fmt.Sprintf("package main\n\nfunc main() { print(%q) }\n", r.URL))
	Expect(err).NotTo(HaveOccurred())
	own, err := tarball.ImageFromPath(archive, nil)
	Expect(err).NotTo(HaveOccurred())
	other, err := random.Image(100, 1)
	Expect(err).NotTo(HaveOccurred())
	on := func(arch string) v1.Descriptor {
		return v1.Descriptor{Platform: &v1.Platform{OS: "linux", Architecture: arch}}
	}
	index := mutate.AppendManifests(empty.Index,
		mutate.IndexAddendum{Add: other, Descriptor: on("s390x")}, mutate.IndexAddendum{Add: own, Descriptor: on(runtime.GOARCH)})
	Expect(remote.WriteIndex(ref, index, remote.WithContext(ctx), remote.WithAuth(&authn.Basic{Username: "me", Password: "secret"}))).To(Succeed())
	sum, err := index.Digest()
	Expect(err).NotTo(HaveOccurred())
	r.requests.Store(0)
	return ref.String(), ref.Digest(sum.String()).String()
}

// loggedIn returns a kluster whose user has logged in to the registry.
func (r *privateRegistry) loggedIn() *harness.Kluster {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	config := fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, r.Listener.Addr(), base64.StdEncoding.EncodeToString([]byte("me:secret")))
	Expect(os.WriteFile(filepath.Join(dir, "config.json"), []byte(config), 0o600)).To(Succeed())
	k := harness.New()
	k.Env = []string{"DOCKER_CONFIG=" + dir}
	return k
}

func removeAfterSpec(ctx SpecContext, ref string) {
	engine := harness.SpecEngine(ctx)
	DeferCleanup(func(ctx SpecContext) {
		Expect(engine.API.ImageRemove(ctx, ref, image.RemoveOptions{})).Error().NotTo(HaveOccurred())
	})
}

var _ = Describe("An image from a private registry", func() {
	var server *privateRegistry
	var tag, digest string
	BeforeEach(func(ctx SpecContext) {
		server = newPrivateRegistry()
		tag, digest = server.push(ctx)
	})
	runsByDigest := func(ctx context.Context, c *harness.Cluster) {
		GinkgoHelper()
		server.Close()
		ns := c.Namespace(ctx)
		for _, n := range c.Nodes(ctx) {
			Expect(c.FinishPod(ctx, ns, harness.Pod(n.Name, n.Name, harness.Command(digest)))).To(Equal(server.URL))
		}
	}

	DescribeTable("runs by digest after the registry has stopped", func(ctx SpecContext, ref *string) {
		k := server.loggedIn()
		Expect(k.Run(ctx, "load", "--cluster", c.Name, *ref)).To(HaveField("Stderr", ContainSubstring("--pull")))
		Expect(server.requests.Load()).To(BeZero(), "requests without --pull")
		k.Must(ctx, "load", "--cluster", c.Name, "--pull", "--verify", *ref)
		removeAfterSpec(ctx, *ref)
		runsByDigest(ctx, c)
		k.Must(ctx, "load", "--cluster", c.Name, "--pull", *ref)
	}, Entry("if it was loaded by digest", &digest), Entry("if it was loaded by tag", &tag))

	It("is pulled by a create, but not by a dry run", func(ctx SpecContext) {
		k, cluster := server.loggedIn(), harness.Name("pull")
		k.Must(ctx, "create", cluster, "--load", digest, "--pull", "--dry-run")
		Expect(server.requests.Load()).To(BeZero())
		DeferCleanup(k.Delete, cluster)
		created := k.Create(ctx, cluster, "--load", digest, "--pull")
		removeAfterSpec(ctx, digest)
		runsByDigest(ctx, created)
	})
})
