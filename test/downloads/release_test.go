package downloads_test

import (
	"context"
	"log/slog"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/google/go-containerregistry/pkg/registry"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	nodeimage "github.com/kluster-project/kluster/node-image"
)

var _ = Describe("the release job for node images", Ordered, Serial, func() {
	var (
		h          *host
		repository string
		pushes     atomic.Int64
		pulls      atomic.Int64
	)

	// releaseImages runs the job with the host's Go toolchain in the PATH, as on a runner.
	releaseImages := func(ctx context.Context) (string, error) {
		catalog, err := nodeimage.LoadCatalog()
		Expect(err).NotTo(HaveOccurred())
		cmd := h.Command(ctx, slices.Concat([]string{"env"}, h.env, []string{
			"DOCKER_HOST=unix://" + h.Path("sock"), "KLUSTER_CACHE=" + h.Path("cache"), "KLUSTER=" + release,
			"DIST=" + h.Path("dist"), "IMAGES=" + repository, "VERSIONS=" + catalog.Versions()[0],
			"OTHER_RUNTIMES=cri-o", imagesScript(),
		})...)
		out, err := cmd.CombinedOutput()
		return string(out), err
	}

	BeforeAll(func(ctx SpecContext) {
		// The simulated host cannot download the modules of this tool.
		out, err := exec.CommandContext(ctx, "go", "-C", "../../hack/release", "tool", "crane", "version").CombinedOutput()
		Expect(err).NotTo(HaveOccurred(), "%s", out)
		h = newHost(ctx, "registry", "cri-o")
		store := registry.New(registry.WithBlobHandler(registry.NewDiskBlobHandler(GinkgoT().TempDir())),
			registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo)))
		address := h.Serve(ctx, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodPut {
				pushes.Add(1)
			}
			if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
				pulls.Add(1)
			}
			store.ServeHTTP(w, r)
		}))
		repository = address.String() + "/kluster/node"
	}, fillTimeout)

	It("fails, and pushes nothing, if a download is missing", func(ctx SpecContext) {
		h.inject("404:always:/crictl-")
		defer h.bed.Heal()
		out, err := releaseImages(ctx)
		Expect(err).To(HaveOccurred(), "%s", out)
		Expect(out).To(And(MatchRegexp("error: .*crictl.*404"), Not(ContainSubstring("compiling"))))
		Expect(pushes.Load()).To(BeZero())
	}, commandTimeout)

	It("creates a cluster from each image, pushes it and pulls it again", func(ctx SpecContext) {
		out, err := releaseImages(ctx)
		Expect(err).NotTo(HaveOccurred(), "%s", out)
		GinkgoWriter.Println(out)
		Expect(strings.Count(out, "✓ Waiting for nodes and DNS")).To(Equal(4), "each runtime has an image with the registry, and one without")
		Expect(pushes.Load()).To(BeNumerically(">", 0))
		Expect(pulls.Load()).To(BeNumerically(">", 0))
		Expect(h.API.ContainerList(ctx, container.ListOptions{All: true})).To(BeEmpty())
	}, commandTimeout)

	It("publishes the image that a create with another runtime looks for", func(ctx SpecContext) {
		user := &host{Room: h.Room, bed: h.bed}
		user.useEnv(append(slices.Clone(h.env), "KLUSTER_IMAGES="+repository)...)
		Expect(h.API.ImagesPrune(ctx, filters.NewArgs(filters.Arg("dangling", "false")))).Error().NotTo(HaveOccurred())

		before := h.bed.Served()
		user.delete(ctx, user.create(ctx, "--runtime", "cri-o"))
		Expect(h.bed.Served()-before).To(BeZero(), "bytes downloaded from upstream")
	}, commandTimeout)
})

// imagesScript returns an absolute path, because the simulated host has another working directory.
func imagesScript() string {
	GinkgoHelper()
	path, err := filepath.Abs("../../hack/release/images.sh")
	Expect(err).NotTo(HaveOccurred())
	return path
}
