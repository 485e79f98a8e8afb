// Package evidence_test tests what kluster saves of a failed test: the logs and objects that the test
// deleted, the likely causes and the crashes.
package evidence_test

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"k8s.io/client-go/util/cert"

	"github.com/kluster-project/kluster/test/internal/harness"
)

func TestEvidence(t *testing.T) { harness.RunSuite(t, "kluster: evidence") }

func must[T any](value T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())
	return value
}

// export is a directory of exported logs.
type export struct {
	dir     string
	Causes  []cause
	Missing []string
}

type cause struct {
	Kind, Text, Line, File, Runtime string
	LineNumber                      int
}

func (c cause) String() string { return c.Kind + ": " + c.Text + " " + c.Line }

func readExport(dir string) export {
	GinkgoHelper()
	e := export{dir: dir}
	Expect(json.Unmarshal(must(os.ReadFile(filepath.Join(dir, "summary.json"))), &e)).To(Succeed())
	GinkgoWriter.Print(e.text("summary.txt"))
	// This cause depends on what else the host runs.
	e.Causes = slices.DeleteFunc(e.Causes, func(c cause) bool { return c.Kind == "host-overload" })
	return e
}

func exportLogs(ctx context.Context, c *harness.Cluster) export {
	GinkgoHelper()
	dir := filepath.Join(GinkgoT().TempDir(), "logs")
	c.Must(ctx, "export", "logs", dir, "--cluster", c.Name)
	return readExport(dir)
}

// text returns the content of the files that match a pattern.
func (e export) text(pattern string) string {
	GinkgoHelper()
	var b strings.Builder
	for _, name := range must(fs.Glob(os.DirFS(e.dir), pattern)) {
		b.Write(must(os.ReadFile(filepath.Join(e.dir, name))))
	}
	return b.String()
}

// operatorPool is a private pool of one cluster that runs the operator in testdata.
type operatorPool struct {
	k               *harness.Kluster
	config, cluster string
}

// newOperatorPool returns a pool that is deleted when the Ordered container ends.
func newOperatorPool(ctx context.Context) *operatorPool {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	image := must(harness.ProgramImage(ctx, dir, "widget:dev", string(must(os.ReadFile("testdata/operator/main.go")))))
	certificate, key, err := cert.GenerateSelfSignedCertKey("webhook.widget-system.svc", nil, nil)
	Expect(err).NotTo(HaveOccurred())
	fill := strings.NewReplacer("CERTIFICATE", base64.StdEncoding.EncodeToString(certificate), "KEY", base64.StdEncoding.EncodeToString(key))
	manifest := filepath.Join(dir, "operator.yaml")
	Expect(os.WriteFile(manifest, []byte(fill.Replace(string(must(os.ReadFile("testdata/operator.yaml"))))), 0o600)).To(Succeed())

	const config = "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\nephemeral: true\nprepare: {images: [%q], manifests: [%q]}\n"
	p := &operatorPool{k: harness.New(), config: harness.Config(fmt.Sprintf(config, image, manifest))[1]}
	p.cluster = strings.TrimSpace(p.k.Must(ctx, "pool", "fill", "--config", p.config, "--size", "1").Stdout)
	DeferCleanup(func(ctx context.Context) { p.k.Must(ctx, "pool", "delete", p.cluster, "--force") })
	return p
}

// fail runs a test with a lease, releases the lease as failed, and returns the evidence.
func (p *operatorPool) fail(ctx context.Context, test func(*harness.Cluster)) export {
	GinkgoHelper()
	var lease struct{ Kubeconfig, Evidence string }
	p.k.Must(ctx, "pool", "lease", "--config", p.config, "--size", "1", "--artifacts", GinkgoT().TempDir(), "-o", "json").Decode(&lease)
	DeferCleanup(func(ctx context.Context) { p.k.Must(ctx, "pool", "release", p.cluster) })
	test(must(harness.Connect(&harness.Kluster{Bin: p.k.Bin, Kubeconfig: lease.Kubeconfig}, p.cluster)))
	p.k.Must(ctx, "pool", "release", p.cluster, "--failed")
	return readExport(filepath.Join(lease.Evidence, "logs"))
}

// run calls "kluster pool run".
func (p *operatorPool) run(ctx context.Context, env []string, args ...string) harness.Result {
	k := *p.k
	k.Env = env
	return k.Run(ctx, append([]string{"pool", "run", "--config", p.config, "--size", "1"}, args...)...)
}
