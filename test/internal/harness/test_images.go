package harness

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/cluster/nodeimages"
	"github.com/kluster-project/kluster/internal/setup"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/cache"
)

// loadTestImage loads one of Kubernetes' test images into all nodes, and returns its reference. It
// downloads or builds the image in the same way as "kluster e2e run".
func loadTestImage(ctx context.Context, c *Cluster, name string) string {
	ginkgo.GinkgoHelper()
	images, err := nodeimage.ConformanceImages("")
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	image, found := xslices.Find(images, func(i nodeimage.ConformanceImage) bool {
		return strings.Contains(i.Ref, "/"+name+":")
	})
	gomega.Expect(found).To(gomega.BeTrue(), "no node has an image named %s, and it is not a test image", name)

	file := filepath.Join(ginkgo.GinkgoT().TempDir(), name+".tar")
	gomega.Expect(saveTestImage(ctx, image.Ref, file)).To(gomega.Succeed())
	c.Must(ctx, "load", "--cluster", c.Name, "--archive", file)
	return image.Ref
}

func saveTestImage(ctx context.Context, ref, file string) error {
	engine, err := setup.Connect(ctx, "")
	if err != nil {
		return err
	}
	env := &cluster.Env{Provider: engine, Reporter: status.Discard, CacheDir: CacheDir(), LookupEnv: os.LookupEnv}
	release, err := cache.UseCache(ctx, env.CacheDir)
	if err != nil {
		return err
	}
	defer release()
	archive, err := nodeimages.BuildArchive(ctx, env, "", []string{ref}, status.Discard)
	if err != nil {
		return err
	}
	out, err := os.Create(file)
	if err != nil {
		return err
	}
	_, err = archive.WriteTo(out)
	return errors.Join(err, out.Close())
}
