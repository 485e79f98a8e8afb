package ecosystem_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"github.com/kluster-project/kluster/test/internal/harness"
)

var (
	codeBlock = regexp.MustCompile("(?ms)^```(\\w+)\n(.*?)^```$")
	// fileBlock matches a block whose first line names its file, and optionally a comment to replace.
	fileBlock = regexp.MustCompile(`(?s)^(?://|#) (\S+/\S+\.\w+)(?:, instead of "([^\n]*)")?\n(.*)`)
)

// follow runs a page's commands and writes its files, in order. It returns the last commands.
func (p *project) follow(ctx context.Context, page string) (last string) {
	GinkgoHelper()
	for _, block := range codeBlock.FindAllStringSubmatch(page, -1) {
		file := fileBlock.FindStringSubmatch(block[2])
		switch {
		case block[1] == "sh":
			last = block[2]
			p.run(ctx, last)
		case file != nil && file[2] != "":
			p.replace(file[1], "// "+file[2], file[3])
		case file != nil:
			p.write(file[1], file[3])
		}
	}
	return last
}

// certManagerRelease returns a stand-in for cert-manager's release manifest, and its images.
func certManagerRelease(ctx context.Context) (file string, images []string) {
	GinkgoHelper()
	images, values := certManagerImages(ctx)
	args := append([]string{"template", "cert-manager", certManagerChart(ctx), "--namespace=cert-manager", "--set=startupapicheck.enabled=false"}, values...)
	manifest := "{apiVersion: v1, kind: Namespace, metadata: {name: cert-manager}}\n" + run(ctx, harness.Helm(ctx), args...).Stdout
	file = filepath.Join(GinkgoT().TempDir(), "cert-manager.yaml")
	Expect(os.WriteFile(file, []byte("---\n"+manifest), 0o644)).To(Succeed())
	return file, images
}

var _ = Describe("docs/operators.md", func() {
	It("works from a new Kubebuilder project to a rebuilt image", limit, func(ctx SpecContext) {
		release, images := certManagerRelease(ctx)
		tag := harness.Name("guide")
		DeferCleanup(func(ctx SpecContext) { run(ctx, "docker", "image", "rm", "--force", "widget:"+tag) })
		p := newProject(ctx)
		p.link("kubebuilder", kubebuilderModule.Build(ctx, "."))
		p.shell.Env = append(p.shell.Env, "CONTAINER_TOOL="+absolute(testdata("container-tool.sh")))

		// Only what needs the internet, or could replace a user's image, differs from the page.
		page := regexp.MustCompile(`curl -fsSL -o (\S+) \S+`).ReplaceAllString(read("../../docs/operators.md"), "cp "+release+" $1")
		page = strings.NewReplacer(
			"[widget:dev]", fmt.Sprintf("[widget:%s, %s]", tag, strings.Join(images, ", ")),
			"widget:dev", "widget:"+tag,
			"newTag: dev", "newTag: "+tag,
		).Replace(page)
		buildAndTest := p.follow(ctx, page)
		const identity = `kluster kubectl --cluster "$(kluster pool list -o name)" -- get namespace kube-system -o jsonpath={.metadata.uid}`
		first := p.run(ctx, identity)

		By("changing one line of the operator")
		previous := strings.TrimSpace(run(ctx, "docker", "image", "inspect", "--format={{.Id}}", "widget:"+tag).Stdout)
		DeferCleanup(func(ctx SpecContext) { run(ctx, "docker", "image", "rm", previous) })
		p.replace("internal/webhook/v1/widget_webhook.go", `"small"`, `"large"`)
		p.replace("test/cluster/widget_test.go", `"small"`, `"large"`)
		out := p.run(ctx, buildAndTest)
		Expect(out).To(ContainSubstring("--- PASS: TestStandbyTakesOver"))
		Expect(out).To(ContainSubstring("--- PASS: TestWidgetIsDefaultedAndReconciled"))
		Expect(p.run(ctx, identity)).To(Equal(first), "the cluster is never replaced")
	})
})
