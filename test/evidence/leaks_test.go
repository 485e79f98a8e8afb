package evidence_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/kluster-project/kluster/test/internal/harness"
)

const (
	// mark starts every planted value. Its length is a multiple of three, so its base64 form is a prefix too.
	mark = "leak0marker-"

	leakyProgram = `package main

import "os"

func main() {
	println("is", os.Getenv("current"), "was", os.Getenv("updated"), "and", os.Getenv("deleted"))
	os.Exit(1)
}
`
	redactedLine = "is (redacted) was (redacted) and (redacted)"

	leakyConfig = `apiVersion: kluster.dev/v1alpha1
kind: Cluster
hardened: %t
nodes: [{role: control-plane}]
proxy: {https: "http://me:` + mark + `proxy@proxy.invalid:3128"}
registries: {credentials: [registry.invalid]}
prepare: {images: [%q]}
`
)

var marked = []harness.Secret{{Name: "a planted value", Forms: []string{mark, base64.StdEncoding.EncodeToString([]byte(mark))}}}

// filesIn returns every file under a directory.
func filesIn(dir string) []harness.Place {
	GinkgoHelper()
	var places []harness.Place
	Expect(filepath.WalkDir(dir, func(name string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			places = append(places, harness.Place{Name: name, Text: string(must(os.ReadFile(name)))})
		}
		return err
	})).To(Succeed())
	return places
}

// expectRedacted checks that no file has a planted value, although the named ones have the pod's line.
func expectRedacted(dir string, patterns ...string) {
	GinkgoHelper()
	Expect(harness.Seen(marked, filesIn(dir))).To(BeEmpty())
	for _, pattern := range patterns {
		Expect(export{dir: dir}.text(pattern)).To(ContainSubstring(redactedLine), pattern)
	}
}

// viewable returns all objects that the role "view" can list.
func viewable(ctx context.Context, c *harness.Cluster) harness.Place {
	GinkgoHelper()
	kubectl(ctx, c, "create", "clusterrolebinding", "viewer", "--clusterrole", "view", "--user", "viewer")
	served := c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "api-resources", "--verbs", "list", "-o", "name").Lines()
	var resources []string
	for _, rule := range must(c.Client.RbacV1().ClusterRoles().Get(ctx, "view", metav1.GetOptions{})).Rules {
		for _, resource := range rule.Resources {
			if name := strings.TrimSuffix(resource+"."+rule.APIGroups[0], "."); slices.Contains(served, name) {
				resources = append(resources, name)
			}
		}
	}
	all := c.Must(ctx, "kubectl", "--cluster", c.Name, "--", "--as", "viewer", "get", strings.Join(resources, ","), "-A", "-o", "yaml")
	Expect(all.Stdout).To(ContainSubstring("kube-apiserver"))
	return harness.Place{Name: "the API", Text: all.Stdout}
}

var _ = Describe("Planted values", Ordered, ContinueOnFailure, func() {
	const podLogs = "nodes/*/pods/leaky*/leaky/0.log"
	var k *harness.Kluster
	var c *harness.Cluster
	var plant, plainConfig string

	BeforeAll(func(ctx SpecContext) {
		dir := GinkgoT().TempDir()
		image := must(harness.ProgramImage(ctx, dir, "leaky:dev", leakyProgram))
		login := base64.StdEncoding.EncodeToString([]byte("login:" + mark + "registry"))
		logins := fmt.Appendf(nil, `{"auths": {"registry.invalid": {"auth": %q}}}`, login)
		Expect(os.WriteFile(filepath.Join(dir, "config.json"), logins, 0o600)).To(Succeed())
		plant = must(filepath.Abs("testdata/leaky/plant.sh"))
		plainConfig = harness.Config(fmt.Sprintf(leakyConfig, false, image))[1]

		k = harness.New()
		k.Env = []string{"DOCKER_CONFIG=" + dir, "MARK=" + mark, "PLANT=" + plant, "KUBECTL=" + filepath.Join(dir, "kubectl")}
		name := harness.Name("leaky")
		DeferCleanup(k.Delete, name)
		c = k.Create(ctx, name, harness.Config(fmt.Sprintf(leakyConfig, true, image))...)
		c.Must(ctx, "kubectl", "--cluster", name, "--save", filepath.Join(dir, "kubectl"))
	}, NodeTimeout(harness.CreateTimeout+10*time.Minute))

	It("are in no report of an e2e run", harness.Change, func(ctx SpecContext) {
		dir := GinkgoT().TempDir()
		inCI := *k
		inCI.Env = append(slices.Clone(k.Env), "GITHUB_STEP_SUMMARY="+filepath.Join(dir, "job-summary"))

		r := inCI.Run(ctx, "e2e", "run", "testdata/leaky", "--cluster", c.Name, "--report-dir", filepath.Join(dir, "report"))

		Expect(r.Code).To(Equal(3), "%s", r)
		Expect(r.Stdout + r.Stderr).NotTo(ContainSubstring(mark))
		expectRedacted(dir, "job-summary", "report/e2e.log", "report/junit.xml", "report/report.html", "report/evidence/*/"+podLogs)
	}, NodeTimeout(10*time.Minute))

	It("are in no export and no list of crashes", harness.Change, func(ctx SpecContext) {
		expectRedacted(exportLogs(ctx, c).dir, podLogs)

		crashes := c.Run(ctx, "crashes", "--cluster", c.Name)
		Expect(crashes.Stdout + crashes.Stderr).To(And(ContainSubstring(redactedLine), Not(ContainSubstring(mark))))
	})

	It("are in no label, and in no object that the role view can read", harness.Change, func(ctx SpecContext) {
		places := []harness.Place{viewable(ctx, c)}
		e := harness.SpecEngine(ctx)
		for _, machine := range c.Summary.Nodes {
			labels := must(e.API.ContainerInspect(ctx, machine.Name)).Config.Labels
			places = append(places, harness.Place{Name: "the labels of " + machine.Name, Text: fmt.Sprint(labels)})
		}
		Expect(harness.Seen(marked, places)).To(BeEmpty())
	})

	It("are in no evidence of a failed check", func(ctx SpecContext) {
		dir := GinkgoT().TempDir()
		checking := *k
		checking.Env = append(slices.Clone(k.Env), "KLUSTER_ARTIFACTS="+dir)
		failsAfter := fmt.Sprintf(`mkdir %s/before 2>/dev/null || "$PLANT"`, GinkgoT().TempDir())

		r := checking.Run(ctx, "runtime", "swap", "--cluster", c.Name, "--all", "--to", "containerd", "--oci-runtime", "crun",
			"--force", "--check", failsAfter)

		Expect(r.Code).To(Equal(3), "%s", r)
		expectRedacted(dir, "*/output.txt", "*/"+podLogs)
	}, NodeTimeout(harness.CreateTimeout))

	It("are in no export while the API is down, or the cluster is stopped", harness.Change, func(ctx SpecContext) {
		node := c.Nodes(ctx)[0].Name
		c.MustExec(ctx, node, "sh", "-c", "systemctl stop kubelet && pkill -KILL -x kube-apiserver && pkill -KILL -x etcd")
		down := exportLogs(ctx, c)
		Expect(down.Missing).To(ContainElement(HavePrefix("API objects")))
		expectRedacted(down.dir, podLogs)

		c.Must(ctx, "stop", c.Name)
		expectRedacted(exportLogs(ctx, c).dir, podLogs)
	})

	It("are in no evidence of a pool", func(ctx SpecContext) {
		dir := GinkgoT().TempDir()
		pooled := strings.TrimSpace(k.Must(ctx, "pool", "fill", "--config", plainConfig, "--size", "1").Stdout)
		DeferCleanup(func(ctx context.Context) { k.Must(ctx, "pool", "delete", pooled, "--force") })

		r := k.Run(ctx, "pool", "run", "--config", plainConfig, "--size", "1", "--artifacts", dir, "--", plant)

		Expect(r.Code).To(Equal(5), "%s", r)
		expectRedacted(dir, "*/logs/"+podLogs)
	}, NodeTimeout(harness.CreateTimeout))

	It("are in no report of a matrix", func(ctx SpecContext) {
		dir := filepath.Join(GinkgoT().TempDir(), "report")

		r := k.Run(ctx, "e2e", "matrix", "--config", plainConfig, "--runtimes", "containerd", "--command", plant, "--report-dir", dir)

		Expect(r.Code).To(Equal(3), "%s", r)
		expectRedacted(dir, "*/command.log", "*/evidence/"+podLogs)
	}, NodeTimeout(harness.CreateTimeout))
})
