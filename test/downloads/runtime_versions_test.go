package downloads_test

import (
	"bytes"
	"context"
	"encoding/json"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/filters"
	"github.com/docker/docker/api/types/image"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"github.com/opencontainers/go-digest"

	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/internal/testutil/testbed"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/test/internal/harness"
)

// The files of two releases that have no pinned checksum. Their names come from containerd's Makefile and
// runc's script/release_build.sh. They are not derived from kluster's catalog, which they test.
const (
	containerdRelease = "https://github.com/containerd/containerd/releases/download/v1.7.36/"
	containerdArchive = containerdRelease + "containerd-1.7.36-linux-" + runtime.GOARCH + ".tar.gz"
	containerdSums    = containerdArchive + ".sha256sum"
	runcBinary        = "https://github.com/opencontainers/runc/releases/download/v1.2.6/runc." + runtime.GOARCH
	runcSums          = "https://github.com/opencontainers/runc/releases/download/v1.2.6/runc.sha256sum"

	unpinnedContainerd = "containerd@1.7.36"
	unpinnedRunc       = "runc@1.2.6"
)

var (
	unpinnedFlags = []string{"--runtime", unpinnedContainerd, "--oci-runtime", unpinnedRunc}
	wrongSum      = strings.Repeat("0", 64)
)

// buildTrustingRelease builds a release that also accepts the test bed's key for runc. kluster has no
// setting for that on purpose, so the build replaces the embedded key file and fingerprints.
func buildTrustingRelease(ctx context.Context, signer *testbed.Signer) string {
	GinkgoHelper()
	catalog, err := nodeimage.LoadCatalog()
	Expect(err).NotTo(HaveOccurred())
	runc := catalog.Release("runc")
	const releases = "configs/releases.yaml"
	keys := "configs/keys/" + runc.Keys
	listed := "  - " + runc.Fingerprints[0]
	changed := map[string][]byte{
		keys:     slices.Concat(read("../../"+keys), []byte("\n"), signer.PublicKey),
		releases: bytes.Replace(read("../../"+releases), []byte(listed), []byte("  - "+signer.Fingerprint+"\n"+listed), 1),
	}

	dir := GinkgoT().TempDir()
	var overlay struct{ Replace map[string]string }
	Expect(json.Unmarshal(read(releaseOverlay), &overlay)).To(Succeed())
	for file, content := range changed {
		overlay.Replace[file] = filepath.Join(dir, path.Base(file))
		write(overlay.Replace[file], content)
	}
	write(filepath.Join(dir, "overlay.json"), encode.JSON(overlay))
	binary := filepath.Join(dir, "kluster")
	runGo(ctx, "build", "-overlay", filepath.Join(dir, "overlay.json"), "-o", binary, "./cmd/kluster")
	return binary
}

func read(file string) []byte {
	GinkgoHelper()
	data, err := os.ReadFile(file)
	Expect(err).NotTo(HaveOccurred())
	return data
}

func write(file string, data []byte) {
	GinkgoHelper()
	Expect(os.WriteFile(file, data, 0o644)).To(Succeed())
}

// fileOf returns the file that the test bed serves at a URL.
func (h *host) fileOf(url string) string {
	GinkgoHelper()
	file, err := h.bed.Path(url)
	Expect(err).NotTo(HaveOccurred())
	return file
}

// replace serves other content at a URL until the spec ends.
func (h *host) replace(url string, content []byte) {
	GinkgoHelper()
	file := h.fileOf(url)
	DeferCleanup(write, file, read(file))
	write(file, content)
}

// unpin removes a URL from KLUSTER_PINS.
func (h *host) unpin(url string) {
	GinkgoHelper()
	line := regexp.MustCompile(`(?m)^\w+ +` + regexp.QuoteMeta(url) + `\n`)
	write(h.bed.PinsFile(), line.ReplaceAll(read(h.bed.PinsFile()), nil))
}

// cached returns the entries of the host's cache, including partial downloads, that are named after a
// URL's file. It leaves out lock files.
func (h *host) cached(url string) []string {
	GinkgoHelper()
	var found []string
	Expect(filepath.WalkDir(h.Path("home/.cache"), func(file string, _ fs.DirEntry, err error) error {
		if strings.Contains(filepath.Base(file), path.Base(url)) && filepath.Base(filepath.Dir(file)) != "locks" {
			found = append(found, file)
		}
		return err
	})).To(Succeed())
	return found
}

// expectRefused checks that a create fails with one error, and leaves neither a cluster nor a node image.
func (h *host) expectRefused(ctx context.Context, code int, message string, flags ...string) {
	GinkgoHelper()
	name := harness.Name("downloads")
	r := h.run(ctx, append([]string{"create", "--name", name}, flags...)...)
	GinkgoWriter.Println(r)
	Expect(r.Code).To(Equal(code), "%s", r)
	Expect(strings.Count(r.Stderr, "error:")).To(Equal(1), "%s", r)
	Expect(r.Stderr).To(And(MatchRegexp("error: .*"+message), ContainSubstring("hint:"), Not(ContainSubstring("compiling"))))

	Expect(h.Engine().Leftovers(ctx, name)).To(BeEmpty())
	Expect(h.API.ContainerList(ctx, container.ListOptions{All: true})).To(BeEmpty())
	nodeImages := image.ListOptions{Filters: filters.NewArgs(filters.Arg("label", nodespec.LabelManifest))}
	Expect(h.API.ImageList(ctx, nodeImages)).To(BeEmpty())
	Expect(h.kubeconfig()).NotTo(BeAnExistingFile())
}

// The specs that must not find a file in the cache come before those that download it.
var _ = Describe("runtime versions without a pinned checksum", Ordered, ContinueOnFailure, Serial, func() {
	var (
		h        *host
		signer   *testbed.Signer
		trusting string
	)

	BeforeAll(func(ctx SpecContext) {
		var err error
		signer, err = testbed.NewSigner()
		Expect(err).NotTo(HaveOccurred())
		trusting = buildTrustingRelease(ctx, signer)
		h = newHost(ctx, unpinnedContainerd, unpinnedRunc)
		h.unpin(runcBinary)
		Expect(string(read(h.bed.PinsFile()))).NotTo(Or(ContainSubstring(containerdArchive), ContainSubstring(runcBinary)))
	}, fillTimeout)

	BeforeEach(func() { h.useBinary(trusting) })

	It("are refused if containerd's checksum is wrong", func(ctx SpecContext) {
		h.replace(containerdSums, []byte(wrongSum+"  "+path.Base(containerdArchive)+"\n"))
		h.expectRefused(ctx, 1, `containerd-1\.7\.36.* failed verification.* expected `+wrongSum, "--runtime", unpinnedContainerd)
		Expect(h.cached(containerdArchive)).To(BeEmpty())
	}, commandTimeout)

	Context("of runc", func() {
		expectRefused := func(ctx context.Context, message string) {
			GinkgoHelper()
			before := h.cached(runcBinary) // the default version has the same file name
			h.expectRefused(ctx, 1, message, "--oci-runtime", unpinnedRunc)
			Expect(h.cached(runcBinary)).To(Equal(before))
		}

		It("are refused if the signed checksum is wrong", func(ctx SpecContext) {
			signed, err := signer.ClearSign(wrongSum + "  " + path.Base(runcBinary) + "\n")
			Expect(err).NotTo(HaveOccurred())
			h.replace(runcSums, signed)
			expectRefused(ctx, `v1\.2\.6/runc\.\w+ failed verification.* expected `+wrongSum)
		}, commandTimeout)

		It("are refused if the checksum file was changed after it was signed", func(ctx SpecContext) {
			h.replace(runcSums, regexp.MustCompile(`[0-9a-f]{64}`).ReplaceAll(read(h.fileOf(runcSums)), []byte(wrongSum)))
			expectRefused(ctx, `runc\.sha256sum.*signature is invalid`)
		}, commandTimeout)

		It("are refused by a real release, which does not trust the test bed's key", func(ctx SpecContext) {
			h.useBinary(release)
			expectRefused(ctx, `runc\.sha256sum.*not made by a known key`)
		}, commandTimeout)
	})

	DescribeTable("are a usage error if upstream does not have them", func(ctx SpecContext, flag, name, version string) {
		h.expectRefused(ctx, 2, name+".*"+regexp.QuoteMeta(version), flag, name+"@"+version)
	},
		Entry("containerd", commandTimeout, "--runtime", "containerd", "1.7.99"),
		Entry("runc", commandTimeout, "--oci-runtime", "runc", "1.2.99"),
	)

	It("are downloaded, verified by upstream's checksum files, and run pods", func(ctx SpecContext) {
		before := len(h.bed.Requests())
		c := h.create(ctx, unpinnedFlags...)
		for _, url := range []string{containerdArchive, containerdSums, runcBinary, runcSums} {
			Expect(h.bed.Requests()[before:]).To(ContainElement(HaveSuffix(strings.TrimPrefix(url, "https:/"))))
		}
		Expect(h.cached(containerdArchive)).NotTo(BeEmpty(), "the specs above looked for files in the right place")

		Expect(c.Nodes(ctx)).To(HaveEach(HaveField("Status.NodeInfo.ContainerRuntimeVersion", MatchRegexp(`^containerd://v?1\.7\.36`))))
		runc := h.must(ctx, "exec", "--cluster", c.Name, "control-plane-1", "--", "sh", "-c", `sha256sum "$(command -v runc)"`)
		Expect(runc.Stdout).To(HavePrefix(digest.FromBytes(read(h.fileOf(runcBinary))).Encoded()))
		h.delete(ctx, c)
	}, commandTimeout)
})
