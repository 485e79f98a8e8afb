package e2erun_test

import (
	"context"
	"io/fs"
	"os"
	"path/filepath"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"
	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/configs"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/xslices"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/test/internal/harness"
)

const kubernetesModule = "k8s.io/kubernetes"

var goTool = &harness.Kluster{Bin: "go", Env: []string{"CGO_ENABLED=0", "GOWORK=off"}}

// versions returns the cluster's Kubernetes version, and one of the minor version before it.
func versions() (own, previous string) {
	GinkgoHelper()
	catalog, err := nodeimage.LoadCatalog()
	Expect(err).NotTo(HaveOccurred())
	own = catalog.Kubernetes[0].Version
	previous, _ = xslices.Find(catalog.Versions(), func(v string) bool { return semver.MajorMinor(v) != semver.MajorMinor(own) })
	return own, previous
}

func copyFile(from fs.FS, name, to string) {
	GinkgoHelper()
	data, err := fs.ReadFile(from, name)
	Expect(err).NotTo(HaveOccurred())
	Expect(os.WriteFile(to, data, 0o644)).To(Succeed())
}

// addModule gives a directory the dependencies of a version's e2e.test.
func addModule(dir, version string) {
	GinkgoHelper()
	copyFile(configs.Modules, "modules/e2e-"+version+"/mod", filepath.Join(dir, "go.mod"))
	copyFile(configs.Modules, "modules/e2e-"+version+"/sum", filepath.Join(dir, "go.sum"))
}

func plantSpec(dir string) {
	GinkgoHelper()
	copyFile(os.DirFS("testdata"), "planted_test.go.txt", filepath.Join(dir, "planted_test.go"))
}

// newProject returns the directory of a suite on a version's e2e framework.
func newProject(version string) string {
	GinkgoHelper()
	dir := GinkgoT().TempDir()
	addModule(dir, version)
	copyFile(os.DirFS("testdata"), "main_test.go.txt", filepath.Join(dir, "main_test.go"))
	plantSpec(dir)
	return dir
}

// newCheckout makes a git repository of the Kubernetes module, which takes its staging modules from the proxy.
func newCheckout(ctx context.Context, version string) string {
	GinkgoHelper()
	var module struct{ Dir string }
	goTool.Must(ctx, "mod", "download", "-C", newProject(version), "-json", kubernetesModule).Decode(&module)
	dir := GinkgoT().TempDir()
	Expect(os.CopyFS(dir, os.DirFS(module.Dir))).To(Succeed())
	for _, name := range []string{"vendor", "go.work", "go.work.sum"} {
		Expect(os.RemoveAll(filepath.Join(dir, name))).To(Succeed())
	}
	addModule(dir, version)
	goTool.Must(ctx, "mod", "edit", "-C", dir, "-module", kubernetesModule, "-droprequire", kubernetesModule)

	git := &harness.Kluster{Bin: "git", Env: []string{"GIT_AUTHOR_NAME=test", "GIT_COMMITTER_NAME=test", "EMAIL=test@example.com"}}
	for _, args := range [][]string{{"init"}, {"add", "."}, {"commit", "--quiet", "--message", "release"}, {"tag", version}} {
		git.Must(ctx, append([]string{"-C", dir}, args...)...)
	}
	return dir
}

func expectPlantedFailure(ctx context.Context, flags ...string) *report.Report {
	GinkgoHelper()
	result, got := runJob(ctx, nil, append(flags, "--focus", "Planted runs the cart")...)

	Expect(result.Code).To(Equal(failed), result.String())
	Expect(result.Stdout).To(MatchRegexp(`at \S*planted_test.go:23\n\s+likely cause: .*DATABASE_URL.*\n\s+evidence: `))
	Expect(got.Parts).To(ContainElement(HaveField("Name", ContainSubstring("/busybox:"))))
	return got
}

var _ = Describe("A failing spec of the user's is reported with its line and cause", func() {
	It("in a suite on upstream's framework", func(ctx SpecContext) {
		own, _ := versions()
		expectPlantedFailure(ctx, newProject(own))
	}, NodeTimeout(buildTimeout))

	It("in a binary of the previous minor version", func(ctx SpecContext) {
		_, previous := versions()
		binary := filepath.Join(GinkgoT().TempDir(), "e2e.test")
		goTool.Must(ctx, "test", "-C", newProject(previous), "-c", "-o", binary)

		expectPlantedFailure(ctx, "--suite", "all", "--test-binary", binary)
	}, NodeTimeout(buildTimeout))

	It("in a checkout", harness.ByName, func(ctx SpecContext) {
		own, _ := versions()
		dir := newCheckout(ctx, own)
		plantSpec(filepath.Join(dir, "test", "e2e"))

		got := expectPlantedFailure(ctx, "--suite", "all", "--test-binary", dir)

		Expect(got.StandIns()).To(ContainElement(HaveField("StandIn", HaveSuffix("with changes"))))
	}, NodeTimeout(buildTimeout))
})
