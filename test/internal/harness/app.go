package harness

import (
	"context"
	_ "embed"
	"errors"
	"os"
	"os/exec"
	"regexp"
	"strings"
	texttemplate "text/template"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

var (
	//go:embed testdata/app/main.go
	appSource string
	//go:embed testdata/app/app.yaml
	appManifest string
)

// App is a web application behind a LoadBalancer, with Redis databases that a Job seeds. Specs judge a
// command by what the application answers at the first request: its build, and each database's rows.
type App struct {
	// Databases has "db", which uses a PVC, or "scratch", which uses an emptyDir, or both.
	Databases []string
	Replicas  int
	// ExitOnLoss makes the application exit when it loses a database.
	ExitOnLoss bool
}

// Image is the tag of every build of the application.
func (App) Image() string { return "kluster.test/app:dev" }

// RedisImage is the tag of the databases' image.
func (App) RedisImage() string { return "kluster.test/redis:7" }

// Build returns an image archive of the application that answers with the given name.
func (a App) Build(ctx context.Context, build string) string {
	ginkgo.GinkgoHelper()
	archive, err := ProgramImage(ctx, ginkgo.GinkgoT().TempDir(), a.Image(), strings.Replace(appSource, "BUILD", build, 1))
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return archive
}

// Redis returns an image archive of the host's Redis.
func (a App) Redis(ctx context.Context) string {
	ginkgo.GinkgoHelper()
	const binary = "/usr/bin/redis-check-rdb" // the server, in a package that does not start it
	out, err := exec.CommandContext(ctx, "../../hack/need.sh", binary+"=redis-tools").CombinedOutput()
	gomega.Expect(err).NotTo(gomega.HaveOccurred(), "%s", out)
	libraries, err := exec.CommandContext(ctx, "ldd", binary).Output()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	files := map[string][]byte{}
	files["program"], err = os.ReadFile(binary)
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	for _, library := range regexp.MustCompile(`/\S+`).FindAllString(string(libraries), -1) {
		files[library[1:]], err = os.ReadFile(library)
		gomega.Expect(err).NotTo(gomega.HaveOccurred())
	}
	archive, err := Image{Ref: a.RedisImage(), Files: files}.Save(ginkgo.GinkgoT().TempDir())
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
	return archive
}

// Manifest returns the application's objects, in the namespace "default".
func (a App) Manifest() string {
	ginkgo.GinkgoHelper()
	var text strings.Builder
	parsed := texttemplate.Must(texttemplate.New("").Parse(appManifest))
	gomega.Expect(parsed.Execute(&text, a)).To(gomega.Succeed())
	return text.String()
}

// Deploy loads a build, removes its archives from the host, and waits until the application has its seed.
func (a App) Deploy(ctx context.Context, c *Cluster, build string) {
	ginkgo.GinkgoHelper()
	for _, archive := range []string{a.Build(ctx, build), a.Redis(ctx)} {
		c.Must(ctx, "load", "--cluster", c.Name, "--archive", archive)
		gomega.Expect(os.Remove(archive)).To(gomega.Succeed())
	}
	applied := c.RunIn(ctx, strings.NewReader(a.Manifest()), "kubectl", "--cluster", c.Name, "--", "apply", "-f", "-")
	gomega.Expect(applied.Code).To(gomega.BeZero(), "%s", applied)
	c.AwaitDeployment(ctx, metav1.NamespaceDefault, "app")
	c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "wait", "--for=condition=Complete", "--timeout=3m", "job/seed")
	gomega.Eventually(ctx, c.AskApp).WithArguments("/").WithTimeout(PodTimeout).WithPolling(time.Second).Should(gomega.Equal(a.Seeded(build)))
}

// Seeded returns the answer of a build whose databases have only its seed.
func (a App) Seeded(build string) string {
	return build + strings.Repeat(" seed-of-"+build, len(a.Databases))
}

// AskApp sends one request to an App through its LoadBalancer.
func (c *Cluster) AskApp(ctx context.Context, urlPath string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	service, err := c.Client.CoreV1().Services(metav1.NamespaceDefault).Get(ctx, "app", metav1.GetOptions{})
	if err != nil {
		return "", err
	}
	if len(service.Status.LoadBalancer.Ingress) == 0 {
		return "", errors.New("the application has no address")
	}
	return Get(ctx, "http://"+BalancerIP(service)+urlPath)
}
