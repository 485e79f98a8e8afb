package runtimes_test

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	goruntime "runtime"
	"syscall"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// randomImage returns an archive of an image with layers of 100 MB.
func randomImage(ref string, layers int64) string {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	image := empty.Image
	for i := range layers {
		const size = 100_000_000
		file, err := os.Create(filepath.Join(dir, fmt.Sprint(i)))
		Expect(err).NotTo(HaveOccurred())
		w := tar.NewWriter(file)
		Expect(w.WriteHeader(&tar.Header{Name: fmt.Sprint(i), Mode: 0o644, Size: size})).To(Succeed())
		Expect(io.CopyN(w, rand.Reader, size)).Error().NotTo(HaveOccurred())
		Expect(errors.Join(w.Close(), file.Close())).To(Succeed())
		layer, err := tarball.LayerFromFile(file.Name(), tarball.WithCompressionLevel(gzip.NoCompression))
		Expect(err).NotTo(HaveOccurred())
		image, err = mutate.AppendLayers(image, layer)
		Expect(err).NotTo(HaveOccurred())
	}
	config, err := image.ConfigFile()
	Expect(err).NotTo(HaveOccurred())
	config.OS, config.Architecture = "linux", goruntime.GOARCH
	image, err = mutate.ConfigFile(image, config)
	Expect(err).NotTo(HaveOccurred())
	tag, err := name.NewTag(ref)
	Expect(err).NotTo(HaveOccurred())
	archive := filepath.Join(dir, "image.tar")
	Expect(tarball.WriteToFile(archive, tag, image)).To(Succeed())
	return archive
}

var _ = Describe("An application on one node", Ordered, func() {
	const seeded, large = "one seed-of-one", "kluster.test/large:1"
	app := harness.App{Databases: []string{"db"}, Replicas: 2, ExitOnLoss: true}
	var m *made
	var node string
	BeforeAll(func(ctx SpecContext) {
		m = create(ctx, "")
		node = m.Name + "-control-plane-1"
		app.Deploy(ctx, m.Cluster, "one")
		m.Must(ctx, "checkpoint", "save", "seeded", "--cluster", m.Name)
	}, createLimit)

	for _, to := range []string{"cri-o", "cri-dockerd", "containerd"} {
		It("returns to its seed on "+to, func(ctx SpecContext) {
			Expect(m.AskApp(ctx, "/add/row")).To(HavePrefix("one :"))

			r := m.Must(ctx, way{to: to}.swap(m.Name, "--all", "--exit-code")...)
			Expect(m.AskApp(ctx, "/")).To(Equal(seeded + ",row"))
			Expect(r.Stderr).To(ContainSubstring("is the only node"))
			Expect(m.Must(ctx, "diff", "--cluster", m.Name).Stdout).NotTo(MatchRegexp("File |Node |RuntimeClass "))

			m.Must(ctx, "reset", "seeded", "--cluster", m.Name)
			Expect(m.AskApp(ctx, "/")).To(Equal(seeded))
			m.reports(ctx, []string{to})
		}, swapLimit)
	}

	rolledBack := func(ctx context.Context, r harness.Result) {
		GinkgoHelper()
		Expect(r.Stderr).To(ContainSubstring("the node was rolled back to containerd"))
		m.reports(ctx, []string{"containerd"})
		m.MustExec(ctx, node, "crictl", "inspecti", large)
		Eventually(ctx, m.AskApp).WithArguments("/").WithTimeout(harness.PodTimeout).WithPolling(time.Second).Should(Equal(seeded))
	}

	It("keeps its runtime and images after Ctrl-C during the copy", func(ctx SpecContext) {
		m.Must(ctx, "load", "--cluster", m.Name, "--archive", randomImage(large, 3))
		// The import waits for this lock, so the copy cannot finish before the interrupt.
		m.MustExec(ctx, node, "systemd-run", "--unit=hold", "flock", "/var/lib/containers", "sleep", "infinity")
		swapping, err := m.Start(ctx, nil, way{to: "cri-o"}.swap(m.Name, "--all")...)
		Expect(err).NotTo(HaveOccurred())
		m.MustExec(ctx, node, "sh", "-c", "until pgrep -xf 'flock 9'; do sleep 0.1; done")
		Expect(swapping.Signal(syscall.SIGINT)).To(Succeed())
		m.MustExec(ctx, node, "systemctl", "stop", "hold")

		r := swapping.Wait()
		Expect(r.Code).To(Equal(130), r.String())
		rolledBack(ctx, r)
	}, swapLimit)

	It("keeps its runtime and images if the disk fills up during the copy", func(ctx SpecContext) {
		const layers = "/var/lib/docker/image/overlay2/layerdb/tmp"
		m.MustExec(ctx, node, "sh", "-c", "mount -t tmpfs -o size=4k full "+layers+" && echo >"+layers+"/filler")

		r := m.Run(ctx, way{to: "cri-dockerd"}.swap(m.Name, "--all")...)

		m.MustExec(ctx, node, "umount", layers)
		Expect(r.Code).To(Equal(1), r.String())
		Expect(r.Stderr).To(ContainSubstring("no disk space left"))
		rolledBack(ctx, r)
	}, swapLimit)
})
