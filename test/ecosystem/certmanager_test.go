package ecosystem_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// certManagerChart assembles the chart from the files that upstream's release uses.
func certManagerChart(ctx context.Context) string {
	GinkgoHelper()
	chart := GinkgoT().TempDir()
	Expect(os.CopyFS(chart, os.DirFS(certManagerModule.File(ctx, "deploy/charts/cert-manager")))).To(Succeed())
	Expect(os.Rename(filepath.Join(chart, "Chart.template.yaml"), filepath.Join(chart, "Chart.yaml"))).To(Succeed())
	crds := filepath.Join(chart, "templates", "crds")
	Expect(os.CopyFS(crds, os.DirFS(certManagerModule.File(ctx, "deploy/crds")))).To(Succeed())
	Expect(os.Remove(filepath.Join(crds, "README.md"))).To(Succeed())
	return chart
}

// certManagerImages builds the images, and returns them with the Helm flags that select them.
func certManagerImages(ctx context.Context) (images, values []string) {
	GinkgoHelper()
	for component, key := range map[string]string{"controller": "image", "webhook": "webhook.image", "cainjector": "cainjector.image"} {
		ref := binaryImage(certManagerModule.Build(ctx, "cmd/"+component)).build(ctx, "cert-manager-"+component)
		images = append(images, ref)
		values = append(values, imageValues(key, ref))
	}
	return images, values
}

const certificate = `apiVersion: cert-manager.io/v1
kind: Certificate
metadata: {name: %[1]s}
spec: {secretName: %[1]s, dnsNames: [%[1]s.example.com], issuerRef: {name: ca}}
`

// issued waits for a Certificate and returns the X.509 certificate from its Secret.
func (c cluster) issued(ctx context.Context, name string) *x509.Certificate {
	GinkgoHelper()
	c.kubectl(ctx, "wait", "--for=condition=Ready", "--timeout=5m", "certificate/"+name)
	secret, err := c.Client.CoreV1().Secrets("default").Get(ctx, name, metav1.GetOptions{})
	Expect(err).NotTo(HaveOccurred())
	pair, err := tls.X509KeyPair(secret.Data["tls.crt"], secret.Data["tls.key"])
	Expect(err).NotTo(HaveOccurred())
	return pair.Leaf
}

// issue requests a certificate and verifies it against the CA.
func (c cluster) issue(ctx context.Context, name string, ca *x509.Certificate) *x509.Certificate {
	GinkgoHelper()
	c.apply(ctx, fmt.Sprintf(certificate, name))
	cert := c.issued(ctx, name)
	Expect(cert.CheckSignatureFrom(ca)).To(Succeed())
	Expect(cert.VerifyHostname(name + ".example.com")).To(Succeed())
	return cert
}

var _ = Describe("cert-manager", func() {
	It("issues a certificate, also after a snapshot restore", limit, func(ctx SpecContext) {
		helm := harness.Helm(ctx)
		install := []string{
			"install", "cert-manager", certManagerChart(ctx), "--namespace=cert-manager", "--create-namespace", "--wait",
			"--set=startupapicheck.enabled=false", // cluster.apply waits for the webhook instead
		}
		images, values := certManagerImages(ctx)
		install = append(install, values...)
		c := newCluster(ctx)
		c.load(ctx, images...)
		c.helm(helm).Must(ctx, install...)

		c.apply(ctx, read(testdata("issuers.yaml")))
		ca := c.issued(ctx, "ca")
		before := c.issue(ctx, "before", ca)

		By("restoring a snapshot as another cluster")
		snapshot := filepath.Join(GinkgoT().TempDir(), "cert-manager.kluster")
		c.Must(ctx, "snapshot", "save", c.Name, "--cluster", c.Name, "--to", snapshot)
		c.Delete(ctx)
		restored := createCluster(ctx, "--from", snapshot)
		restored.issue(ctx, "after", ca)
		Expect(restored.issued(ctx, "before").Raw).To(Equal(before.Raw), "the existing certificate is not issued again")
	})
})
