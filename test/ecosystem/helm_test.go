package ecosystem_test

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// helm returns Helm, configured for the cluster and without the user's plugins and repositories.
func (c cluster) helm(binary string) *harness.Kluster {
	home := GinkgoT().TempDir()
	return &harness.Kluster{Bin: binary, Kubeconfig: c.Kubeconfig, Env: []string{
		"HELM_CACHE_HOME=" + home, "HELM_CONFIG_HOME=" + home, "HELM_DATA_HOME=" + home,
	}}
}

// imageValues returns the Helm flag that sets an image in most charts.
func imageValues(key, ref string) string {
	repository, tag, _ := strings.Cut(ref, ":")
	return fmt.Sprintf("--set-string=%s.repository=%s,%s.tag=%s", key, repository, key, tag)
}

const versionServer = `package main

import "net/http"

func main() {
	panic(http.ListenAndServe(":80", http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.Write([]byte(%q)) })))
}
`

// loadServer loads the image of a web server that responds with its version.
func (c cluster) loadServer(ctx context.Context, version string) string {
	GinkgoHelper()
	ref := "kluster.test/server:" + version
	archive, err := harness.ProgramImage(ctx, GinkgoT().TempDir(), ref, fmt.Sprintf(versionServer, version))
	Expect(err).NotTo(HaveOccurred())
	c.load(ctx, "--archive", archive)
	return ref
}

var _ = Describe("Helm", func() {
	It("installs, upgrades and rolls back a chart", limit, func(ctx SpecContext) {
		binary := harness.Helm(ctx)
		c := newCluster(ctx)
		helm, chart := c.helm(binary), filepath.Join(GinkgoT().TempDir(), "web")
		helm.Must(ctx, "create", chart)
		serves := func(version string) {
			GinkgoHelper()
			Eventually(ctx, func() ([]byte, error) {
				return c.Client.CoreV1().Services("default").ProxyGet("http", "web", "http", "/", nil).DoRaw(ctx)
			}).WithTimeout(harness.PodTimeout).Should(BeEquivalentTo(version))
		}

		helm.Must(ctx, "install", "web", chart, "--wait", "--set=replicaCount=3", imageValues("image", c.loadServer(ctx, "v1")))
		serves("v1")
		helm.Must(ctx, "upgrade", "web", chart, "--wait", "--reuse-values", imageValues("image", c.loadServer(ctx, "v2")))
		serves("v2")
		helm.Must(ctx, "rollback", "web", "1", "--wait")
		serves("v1")

		helm.Must(ctx, "uninstall", "web", "--wait")
		Expect(c.kubectl(ctx, "get", "deployments", "-o", "name")).To(BeEmpty())
	})

	It("installs a chart during create", limit, func(ctx SpecContext) {
		binary, chart := harness.Helm(ctx), filepath.Join(GinkgoT().TempDir(), "web")
		(&harness.Kluster{Bin: binary}).Must(ctx, "create", chart)
		c := createCluster(ctx, harness.Config("apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n"+
			"prepare: {charts: [{chart: "+chart+", namespace: shop, values: {replicaCount: 0}}]}")...)
		Expect(c.kubectl(ctx, "get", "deployment", "web", "-n", "shop", "-o", "jsonpath={.spec.replicas}")).To(Equal("0"))
	})
})
