package snapshots_test

import (
	"archive/tar"
	"bytes"
	"context"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"io"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"text/template"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/util/cert"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const appImage = "example.test/app:1"

// stack is a scaled instance of testdata/stack.yaml, with its image.
type stack struct {
	Deployments, Replicas int
	Certificate, Key      string
	archive               string
}

// newStack builds an image with incompressible data and with files that upper layers delete.
func newStack(ctx context.Context, deployments, replicas, megabytes int) stack {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	program := must(harness.ProgramImage(ctx, dir, appImage, string(must(os.ReadFile("testdata/app/main.go")))))
	img := must(mutate.AppendLayers(must(tarball.ImageFromPath(program, nil)),
		layer(megabytes*1e6, "ballast"),
		layer(0, "files/", "files/a/", "files/a/deleted", "files/a/kept", "files/b/", "files/b/replaced"),
		layer(0, "files/", "files/a/", "files/a/.wh.deleted", "files/b/", "files/b/.wh..wh..opq", "files/b/new")))
	certificate, key, err := cert.GenerateSelfSignedCertKey("web.default.svc", nil, nil)
	Expect(err).NotTo(HaveOccurred())
	s := stack{deployments, replicas, base64.StdEncoding.EncodeToString(certificate), base64.StdEncoding.EncodeToString(key), filepath.Join(dir, "app.tar")}
	Expect(tarball.WriteToFile(s.archive, must(name.NewTag(appImage)), img)).To(Succeed())
	return s
}

func must[T any](v T, err error) T {
	GinkgoHelper()
	Expect(err).NotTo(HaveOccurred())
	return v
}

func layer(size int, names ...string) v1.Layer {
	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	for _, name := range names {
		Expect(w.WriteHeader(&tar.Header{Name: name, Mode: 0o755, Size: int64(size)})).To(Succeed())
		must(io.CopyN(w, rand.Reader, int64(size)))
	}
	Expect(w.Close()).To(Succeed())
	return must(tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(archive.Bytes())), nil }))
}

// install deploys the stack without a snapshot and waits until it is Ready.
func (s stack) install(ctx context.Context, c *harness.Cluster) {
	GinkgoHelper()
	c.Must(ctx, "load", "--cluster", c.Name, "--archive", s.archive)
	var manifests strings.Builder
	Expect(template.Must(template.ParseFiles("testdata/stack.yaml")).Execute(&manifests, s)).To(Succeed())
	created := kubectl(ctx, c, manifests.String(), "create", "-f", "-")
	Expect(created).To(succeed(), created.String())
	Eventually(ctx, func() int { return readyPods(ctx, c, "default") }).WithTimeout(5 * time.Minute).WithPolling(time.Second).Should(Equal(s.Deployments + s.Replicas))
	Eventually(ctx, func() int { return readyPods(ctx, c, "metallb-system") }).WithTimeout(harness.BalancerTimeout).Should(Equal(1 + len(c.Nodes(ctx))))
	Eventually(ctx, func() harness.Result { return widget(ctx, c, "first") }).WithTimeout(time.Minute).Should(succeed())
}

func readyPods(ctx context.Context, c *harness.Cluster, ns string) int {
	pods := must(c.Client.CoreV1().Pods(ns).List(ctx, metav1.ListOptions{})).Items
	return len(slices.DeleteFunc(pods, func(p corev1.Pod) bool { return !harness.PodReady(&p) }))
}

func widget(ctx context.Context, c *harness.Cluster, name string) harness.Result {
	return kubectl(ctx, c, fmt.Sprintf(`{"apiVersion": "example.test/v1", "kind": "Widget", "metadata": {"name": %q}}`, name), "create", "-f", "-")
}

func ask(ctx context.Context, c *harness.Cluster, pod, path string) string {
	GinkgoHelper()
	return string(must(c.Client.CoreV1().Pods("default").ProxyGet("http", pod, "8080", path, nil).DoRaw(ctx)))
}

// state is the data that a restore must preserve.
type state struct {
	Objects map[string]any
	Data    []string
}

func (s stack) state(ctx context.Context, c *harness.Cluster) state {
	GinkgoHelper()
	Eventually(ctx, func() []corev1.Pod {
		return must(c.Client.CoreV1().Pods("local-path-storage").List(ctx, metav1.ListOptions{})).Items
	}).WithTimeout(harness.PodTimeout).Should(HaveLen(1), "the provisioner's helper pods should be deleted")
	is := state{Objects: objects(ctx, c)}
	for i := range s.Replicas {
		is.Data = append(is.Data, ask(ctx, c, fmt.Sprint("db-", i), "/"))
	}
	return is
}

// expectRestored checks a cluster right after it was created, without waiting for pods.
func (s stack) expectRestored(ctx context.Context, c *harness.Cluster, was state) {
	GinkgoHelper()
	Expect(readyPods(ctx, c, "default")).To(Equal(s.Deployments + s.Replicas))
	Expect(widget(ctx, c, "bad")).To(failWith(1, "denied the request"))
	Expect(ask(ctx, c, "db-0", "/files")).To(Equal("[/files/a/kept /files/b/new]"))
	Expect(s.state(ctx, c)).To(BeComparableTo(was))
	Expect(c.Nodes(ctx)).To(HaveEach(HaveField("Name", HavePrefix(c.Name+"-"))))
	for _, p := range must(c.Client.CoreV1().Pods("default").List(ctx, metav1.ListOptions{})).Items {
		Expect(p.Status.ContainerStatuses).To(HaveEach(HaveField("RestartCount", BeZero())), p.Name)
	}
}

// expectBalancer checks that the host can reach the LoadBalancer Service.
func expectBalancer(ctx context.Context, c *harness.Cluster) {
	GinkgoHelper()
	addr := harness.BalancerIP(must(c.Client.CoreV1().Services("default").Get(ctx, "web", metav1.GetOptions{})))
	Expect(must(netip.MustParseAddr(addr).Prefix(24)).Contains(netip.MustParseAddr(harness.InternalIP(c.Nodes(ctx)[0])))).To(BeTrue(), addr)
	harness.Answers(ctx, "http://"+addr+"/files", ContainSubstring("kept"))
}
