package pool_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

// application has Redis on a PVC and on an emptyDir, and a client that exits when it loses one.
var application = harness.App{Databases: []string{"db", "scratch"}, Replicas: 1, ExitOnLoss: true}

// applicationFiles returns a directory with the manifest, Redis, and the builds "one" and "two".
func applicationFiles(ctx context.Context) string {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	archives := map[string]string{
		"one.tar":   application.Build(ctx, "one"),
		"two.tar":   application.Build(ctx, "two"),
		"redis.tar": application.Redis(ctx),
	}
	for name, archive := range archives {
		Expect(os.WriteFile(filepath.Join(dir, name), must(os.ReadFile(archive)), 0o644)).To(Succeed())
	}
	Expect(os.WriteFile(filepath.Join(dir, "app.yaml"), []byte(application.Manifest()), 0o644)).To(Succeed())
	return dir
}

func prepareBuild(dir, build string) string {
	return fmt.Sprintf("prepare: {images: [%q, %q], manifests: [%q]}",
		filepath.Join(dir, build+".tar"), filepath.Join(dir, "redis.tar"), filepath.Join(dir, "app.yaml"))
}

// uses are what tests do to the application. None waits until Kubernetes has noticed.
var uses = []string{"/add/row", "/crash", "/crash-databases", "/unready", "another build", "nothing"}

func use(ctx context.Context, c *harness.Cluster, how, dir string) {
	GinkgoHelper()
	switch how {
	case "nothing":
	case "/add/row":
		Expect(c.AskApp(ctx, how)).To(Equal("one :15 :15"))
	case "another build":
		c.Must(ctx, "load", "--cluster", c.Name, "--archive", filepath.Join(dir, "two.tar"))
		_, _ = c.AskApp(ctx, "/crash") // the next container runs it
	default:
		_, _ = c.AskApp(ctx, how) // a crash leaves no answer
	}
}

var _ = DescribeTable("Every lease of an application starts with its seed", func(ctx SpecContext, runtime string) {
	dir := applicationFiles(ctx)
	p := newCommandPool(harness.New(), "  runtime: "+runtime, prepareBuild(dir, "one"))
	p.flags = []string{"--timeout", "30m"} // for an emulated VM
	random := harness.Random("uses on " + runtime)
	var order []int
	last := "the create"
	for range harness.Repetitions(4, 2*len(uses)) {
		c, r := p.lease(ctx)
		Expect(c.AskApp(ctx, "/")).To(Equal(application.Seeded("one")), "after %s: %s", last, r.Stderr)
		Expect(r.Stderr).NotTo(ContainSubstring("replacing cluster"), "after %s", last)
		Expect(c.Pods(ctx, ns, "app")[0].Status.ContainerStatuses[0].RestartCount).To(BeZero(), "after %s", last)
		GinkgoWriter.Printf("the lease after %s took %.1f s\n", last, r.Took.Seconds())

		if len(order) == 0 {
			order = random.Perm(len(uses))
		}
		last, order = uses[order[0]], order[1:]
		use(ctx, c, last, dir)
		p.release(ctx)
	}
},
	Entry("on containerd", SpecTimeout(time.Hour), "containerd"),
	harness.Sample("other runtimes", 1, []TableEntry{
		Entry("on CRI-O", SpecTimeout(time.Hour), "cri-o"),
		Entry("on cri-dockerd", SpecTimeout(time.Hour), "cri-dockerd"),
	}),
)
