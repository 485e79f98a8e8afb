package pulls_test

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/internal/spec/cri"
	"github.com/kluster-project/kluster/test/internal/harness"
	"github.com/kluster-project/kluster/test/internal/servers"
)

// world holds the cluster and the test servers that its nodes pull images from.
type world struct {
	*harness.Cluster
	ns        string
	base      v1.Image
	authority []byte
	// These are the test registries. "mirror" has the images of a nonexistent upstream. "private"
	// uses TLS with the private CA. "inFile" and "inHelper" require credentials that the user has.
	// "other" requires credentials that the nodes must not use.
	mirror, private, inFile, inHelper, other *servers.Server
	proxy                                    *servers.Server
	count                                    int
}

const clusterFile = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
nodes:
- {role: control-plane, runtime: containerd, taints: []}
- {role: worker, runtime: cri-dockerd}
- {role: worker, runtime: cri-o}
registries:
  mirrors:
    nowhere.example: ["http://%[1]s"]
    prefixed.example:5000: ["http://127.0.0.1:9", "http://%[1]s/hub"]
  credentials: ["%[2]s", "%[3]s"]
certificateAuthorities: ["%[4]s"]
proxy: {http: "http://%[5]s", https: "http://%[5]s", no: ["%[1]s"]}
`

func newWorld(ctx SpecContext) *world {
	GinkgoHelper()
	authority, cert := servers.PrivateCA()
	w := &world{
		authority: authority.Certificate(), proxy: newProxy(),
		mirror: servers.NewRegistry(nil, false), private: servers.NewRegistry(cert, false),
		inFile: servers.NewRegistry(cert, true), inHelper: servers.NewRegistry(cert, true),
		other: servers.NewRegistry(cert, true),
	}
	k, cluster := harness.New(), harness.Name("pulls")
	dir := filepath.Dir(k.Kubeconfig)
	w.base = servers.Image(ctx, dir)
	dockerConfig(k, w.inFile.Addr, w.inHelper.Addr)
	ca, file := filepath.Join(dir, "ca.pem"), filepath.Join(dir, "cluster.yaml")
	Expect(os.WriteFile(ca, w.authority, 0o600)).To(Succeed())
	proxy := proxyLogin + "@" + w.proxy.Addr
	Expect(os.WriteFile(file, fmt.Appendf(nil, clusterFile, w.mirror.Addr, w.inFile.Addr, w.inHelper.Addr, ca, proxy), 0o600)).To(Succeed())
	DeferCleanup(k.Delete, cluster)
	w.Cluster = k.Create(ctx, cluster, "--config", file)
	w.ns = w.Namespace(ctx)
	return w
}

// image pushes a new image to s and returns its reference in the upstream registry, for pods to
// use. prefix is the path under which s stores the image if s is a mirror.
func (w *world) image(ctx context.Context, s *servers.Server, upstream, prefix string) string {
	GinkgoHelper()
	w.count++
	repo := fmt.Sprintf("team/app%d:1", w.count)
	s.Push(ctx, w.base, prefix+repo, w.authority)
	return upstream + "/" + repo
}

// runs checks that every node can pull and run the image.
func (w *world) runs(ctx context.Context, image string) {
	GinkgoHelper()
	w.count++
	for i, n := range w.Nodes(ctx) {
		By(n.Name + " with " + n.Status.NodeInfo.ContainerRuntimeVersion)
		c := corev1.Container{Name: "c", Image: image, ImagePullPolicy: corev1.PullAlways}
		Expect(w.FinishPod(ctx, w.ns, harness.Pod(fmt.Sprintf("pulls-%d-%d", w.count, i), n.Name, c))).To(Equal("ran\n"))
	}
}

// all runs new images from a mirror, a registry with a private CA and a registry with a password.
func (w *world) all(ctx context.Context) {
	GinkgoHelper()
	w.runs(ctx, w.image(ctx, w.mirror, "nowhere.example", ""))
	w.runs(ctx, w.image(ctx, w.private, w.private.Addr, ""))
	w.runs(ctx, w.image(ctx, w.inFile, w.inFile.Addr, ""))
}

// noCredentials matches the errors of container runtimes when a registry requires authentication.
const noCredentials = `(?i)unauthorized|authentication|no basic auth`

// refused returns the error with which a node fails to pull an image.
func (w *world) refused(ctx context.Context, node, image string) string {
	GinkgoHelper()
	w.count++
	c := corev1.Container{Name: "c", Image: image, ImagePullPolicy: corev1.PullAlways}
	pods := w.Client.CoreV1().Pods(w.ns)
	pod, err := pods.Create(ctx, harness.Pod(fmt.Sprintf("refused-%d", w.count), node, c), metav1.CreateOptions{})
	Expect(err).NotTo(HaveOccurred())
	why := ""
	Eventually(ctx, func(ctx context.Context) (string, error) {
		now, err := pods.Get(ctx, pod.Name, metav1.GetOptions{})
		if err != nil || len(now.Status.ContainerStatuses) == 0 || now.Status.ContainerStatuses[0].State.Waiting == nil {
			return "", err
		}
		why = now.Status.ContainerStatuses[0].State.Waiting.Message
		return now.Status.ContainerStatuses[0].State.Waiting.Reason, nil
	}).WithTimeout(2 * time.Minute).Should(BeElementOf("ErrImagePull", "ImagePullBackOff"))
	return why
}

// wordForms returns the password in plain text and in its basic auth encoding.
func wordForms() []string { return []string{servers.Password, servers.BasicAuth()} }

var _ = Describe("An image pull on a node", Ordered, ContinueOnFailure, func() {
	w := &world{}
	BeforeAll(func(ctx SpecContext) { w = newWorld(ctx) }, NodeTimeout(harness.CreateTimeout+30*time.Minute))

	It("uses the mirror of a nonexistent registry", harness.Change, func(ctx SpecContext) {
		w.runs(ctx, w.image(ctx, w.mirror, "nowhere.example", ""))
	})

	It("falls back to the next mirror, which has a path prefix", func(ctx SpecContext) {
		w.runs(ctx, w.image(ctx, w.mirror, "prefixed.example:5000", "hub/"))
	})

	It("trusts a private CA", harness.Change, func(ctx SpecContext) {
		w.runs(ctx, w.image(ctx, w.private, w.private.Addr, ""))
	})

	It("uses credentials from the user's Docker config and from a credential helper", harness.Change, func(ctx SpecContext) {
		w.runs(ctx, w.image(ctx, w.inFile, w.inFile.Addr, ""))
		w.runs(ctx, w.image(ctx, w.inHelper, w.inHelper.Addr, ""))
	})

	It("does not use credentials for other registries", func(ctx SpecContext) {
		image := w.image(ctx, w.other, w.other.Addr, "")
		for _, n := range w.Nodes(ctx) {
			By(n.Name + " with " + n.Status.NodeInfo.ContainerRuntimeVersion)
			Expect(w.refused(ctx, n.Name, image)).To(MatchRegexp(noCredentials))
		}
	})

	It("uses the proxy, except for cluster addresses and excluded hosts", harness.Change, func(ctx SpecContext) {
		var asked []string
		for _, line := range w.proxy.Requests() {
			what, _, _ := strings.Cut(line, from)
			asked = append(asked, what)
		}
		for _, n := range w.Nodes(ctx) {
			ip := harness.InternalIP(n)
			Expect(w.proxy.Requests()).To(ContainElement("CONNECT "+w.private.Addr+from+ip), n.Status.NodeInfo.ContainerRuntimeVersion)
			Expect(asked).NotTo(ContainElement(Or(ContainSubstring(ip), ContainSubstring(n.Name))))
		}
		Expect(asked).NotTo(ContainElement(Or(ContainSubstring(w.mirror.Addr), ContainSubstring("10.96."), ContainSubstring("10.244."), ContainSubstring(w.Name))))
	})

	It("does not leak the password to the root filesystem, journal, exported logs or docker inspect", func(ctx SpecContext) {
		e := harness.SpecEngine(ctx)
		for _, n := range w.Nodes(ctx) {
			By(n.Name)
			inspected, raw, err := e.API.ContainerInspectWithRaw(ctx, n.Name, false)
			Expect(err).NotTo(HaveOccurred())
			_, image, err := e.API.ImageInspectWithRaw(ctx, inspected.Image) //nolint:staticcheck // the raw answer is what is looked at
			Expect(err).NotTo(HaveOccurred())
			mode := w.MustExec(ctx, n.Name, "stat", "--format", "%a %m", "/var/lib/kubelet/config.json")
			Expect(strings.TrimSpace(mode)).To(Equal("600 /var/lib/kubelet"), "the file should be on a volume and readable only by root")
			for _, form := range wordForms() {
				Expect(string(raw)).NotTo(ContainSubstring(form))
				Expect(string(image)).NotTo(ContainSubstring(form))
				// Pass the password on stdin, so that the search cannot find it in its own command
				// line.
				found := w.RunIn(ctx, strings.NewReader(form), "exec", "-i", n.Name, "--", "sh", "-c",
					`cat > /run/word; find / -xdev -type f -mmin -60 -exec grep -lFf /run/word {} +; journalctl --no-pager | grep -cFf /run/word; rm /run/word`)
				Expect(strings.TrimSpace(found.Stdout)).To(Equal("0"), found.String())
			}
		}
		dir := filepath.Join(GinkgoT().TempDir(), "logs")
		w.Must(ctx, "export", "logs", dir, "--cluster", w.Name)
		Expect(holding(dir)).To(BeEmpty())
		_, err := os.Stat(filepath.Join(dir, "summary.txt"))
		Expect(err).NotTo(HaveOccurred())
	})

	It("still works after the nodes restart", func(ctx SpecContext) {
		e := harness.SpecEngine(ctx)
		for _, n := range w.Nodes(ctx) {
			Expect(e.Restart(ctx, n.Name)).To(Succeed())
		}
		w.AwaitNodes(ctx, e, 3*time.Minute)
		w.all(ctx)
	})

	It("still works after a runtime swap", func(ctx SpecContext) {
		next := map[string]string{"containerd": "cri-o", "cri-dockerd": "containerd", "cri-o": "cri-dockerd"}
		for _, n := range w.Nodes(ctx) {
			now, ok := cri.Reported(n.Status.NodeInfo.ContainerRuntimeVersion)
			Expect(ok).To(BeTrue())
			w.Must(ctx, "runtime", "swap", "--cluster", w.Name, "--to", next[now.Name], "--node", n.Name, "--force")
		}
		w.all(ctx)
	})
})

// kubeletsMemory is how long a kubelet caches registry credentials, plus a margin for its backoff
// after failed pulls.
const kubeletsMemory = 5*time.Minute + 3*time.Minute

var _ = Describe("An existing cluster", func() {
	It("pulls with the user's credentials soon after they are added", func(ctx SpecContext) {
		authority, cert := servers.PrivateCA()
		r := servers.NewRegistry(cert, true)
		k, cluster := harness.New(), harness.Name("pulls")
		dir := filepath.Dir(k.Kubeconfig)
		dockerConfig(k, "known.example", r.Addr)
		ca := filepath.Join(dir, "ca.pem")
		Expect(os.WriteFile(ca, authority.Certificate(), 0o600)).To(Succeed())
		file := "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\ncertificateAuthorities: [" + ca + "]\n"
		DeferCleanup(k.Delete, cluster)
		Expect(os.WriteFile(filepath.Join(dir, "cluster.yaml"), []byte(file), 0o600)).To(Succeed())
		w := &world{Cluster: k.Create(ctx, cluster, "--config", filepath.Join(dir, "cluster.yaml")), base: servers.Image(ctx, dir), authority: authority.Certificate()}
		w.ns = w.Namespace(ctx)
		image := w.image(ctx, r, r.Addr, "")
		Expect(w.refused(ctx, w.Nodes(ctx)[0].Name, image)).To(MatchRegexp(noCredentials))
		Expect(w.Must(ctx, "registry", "credentials", r.Addr, "--cluster", cluster).Lines()).To(Equal([]string{r.Addr}))
		Expect(w.Must(ctx, "registry", "credentials", "--cluster", cluster).Lines()).To(Equal([]string{r.Addr}), "existing credentials should be refreshed")
		given := time.Now()
		c := corev1.Container{Name: "c", Image: image, ImagePullPolicy: corev1.PullAlways}
		pod, err := w.Client.CoreV1().Pods(w.ns).Create(ctx, harness.Pod("soon", "", c), metav1.CreateOptions{})
		Expect(err).NotTo(HaveOccurred())
		Eventually(ctx, func(ctx context.Context) (corev1.PodPhase, error) {
			now, err := w.Client.CoreV1().Pods(w.ns).Get(ctx, pod.Name, metav1.GetOptions{})
			return now.Status.Phase, err
		}).WithTimeout(kubeletsMemory).WithPolling(time.Second).Should(Equal(corev1.PodSucceeded))
		AddReportEntry("pulled after", time.Since(given).Round(time.Second).String())
	}, NodeTimeout(harness.CreateTimeout+30*time.Minute))
})

// holding returns the files in a directory that contain the password.
func holding(dir string) []string {
	GinkgoHelper()
	var found []string
	Expect(filepath.WalkDir(dir, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		for _, form := range wordForms() {
			if strings.Contains(string(text), form) {
				found = append(found, path)
			}
		}
		return err
	})).To(Succeed())
	return found
}

var _ = Describe("An invalid registry configuration", func() {
	DescribeTable("is rejected before anything is created", func(ctx SpecContext, fields, says string) {
		k, cluster := harness.New(), harness.Name("nothing")
		dir := filepath.Dir(k.Kubeconfig)
		dockerConfig(k, "known.example", "helped.example")
		Expect(os.WriteFile(filepath.Join(dir, "key.pem"), []byte("-----BEGIN PRIVATE KEY-----\nAAAA\n-----END PRIVATE KEY-----\n"), 0o600)).To(Succeed())
		file := "apiVersion: kluster.dev/v1alpha1\nkind: Cluster\n" + strings.ReplaceAll(fields, "DIR", dir) + "\n"
		DeferCleanup(k.Delete, cluster)
		r := k.RunIn(ctx, strings.NewReader(file), "create", "--name", cluster, "--config", "-")
		Expect(r.Code).To(Equal(2), r.String())
		Expect(r.Stderr).To(ContainSubstring(says))
		left, err := harness.SpecEngine(ctx).Leftovers(ctx, cluster)
		Expect(err).NotTo(HaveOccurred())
		Expect(left).To(BeEmpty())
	},
		Entry("a registry without credentials", "registries: {credentials: [unknown.example]}", "credentials for unknown.example: no username and password found on the host"),
		Entry("a helper that fails", "registries: {credentials: [broken.example]}", "the keychain is locked"),
		Entry("a missing helper", "registries: {credentials: [gone.example]}", "docker-credential-gone"),
		Entry("a private key instead of a certificate", "certificateAuthorities: [DIR/key.pem]", "unexpected PEM block of type PRIVATE KEY"),
		Entry("a missing file", "certificateAuthorities: [DIR/none.pem]", "no such file"),
		Entry("a mirror with a password", "registries: {mirrors: {docker.io: ['https://me:secret@mirror.example']}}", "the URL must not contain credentials"),
	)
})
