package hostfailures_test

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/docker/docker/api/types/image"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/onsi/gomega/types"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// full matches the result of a command that failed on a full disk: exit status 4 and a hint.
func full(says string) types.GomegaMatcher {
	return And(HaveField("Code", 4), HaveField("Stderr", And(
		MatchRegexp("[Nn]o space left on device|the container engine's disk is full"), MatchRegexp(says))))
}

var _ = Describe("A full disk", Serial, func() {
	It("in the container engine fails an image load and leaves no partial image", func(ctx SpecContext) {
		room := harness.NewSmallRoom(ctx, 600<<20)
		k := kluster(room)
		r := k.Run(ctx, "build", "node-image")
		Expect(r).To(full(`hint: free up disk space or use a larger disk: the image needs [\d.]+\w*B in \S+, and [\d.]+\w*B is available`), r.String())
		Expect(room.API.ImageList(ctx, image.ListOptions{All: true})).To(BeEmpty())
		Expect(files(filepath.Join(room.Path("data"), "tmp"))).To(BeEmpty())
	}, NodeTimeout(loadTimeout))

	It("in the container engine fails create early and leaves nothing behind", harness.Timed, func(ctx SpecContext) {
		room := harness.NewSmallRoom(ctx, 6<<30)
		k := kluster(room)
		k.Must(ctx, "build", "node-image")
		fillData(room, 100<<20)
		r := k.Run(ctx, "create", "--name", "races", "--nodes", "3")
		Expect(r).To(full(`hint: `), r.String())
		harness.WithinLimit("time until create fails", r.Took, 30*time.Second)
		Expect(room.Engine().Leftovers(ctx, "races")).To(BeEmpty())
		Expect(k.Kubeconfig).NotTo(BeAnExistingFile())
	}, NodeTimeout(loadTimeout))

	It("in the cache fails a build, which reports the space needed and leaves no image", func(ctx SpecContext) {
		k := harness.New()
		disk := smallDisk(20 << 20)
		k.Env = []string{"KLUSTER_CACHE=" + disk, "TMPDIR=" + GinkgoT().TempDir()}
		// Use a version that has no existing node image, to force a build.
		r := k.Run(ctx, "build", "node-image", "--kubernetes-version", "v1.34.4")
		Expect(r).To(full("hint: .* needs .* in the cache"), r.String())
		Expect(imagesOf(ctx)).NotTo(ContainElement(ContainSubstring(":v1.34.4-")))
		left, err := filepath.Glob(filepath.Join(disk, "*", "*.tmp*"))
		Expect(err).NotTo(HaveOccurred())
		Expect(left).To(BeEmpty())
	}, NodeTimeout(loadTimeout))
})

// files returns the names in a directory, which need not exist.
func files(dir string) []string {
	GinkgoHelper()
	entries, err := os.ReadDir(dir)
	Expect(err).To(Or(Not(HaveOccurred()), MatchError(os.ErrNotExist)))
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

// imagesOf returns the names of the images in the host's engine.
func imagesOf(ctx SpecContext) []string {
	GinkgoHelper()
	list, err := harness.SpecEngine(ctx).API.ImageList(ctx, image.ListOptions{})
	Expect(err).NotTo(HaveOccurred())
	var names []string
	for _, i := range list {
		names = append(names, strings.Join(i.RepoTags, " "))
	}
	return names
}
