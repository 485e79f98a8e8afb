package e2erun

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/download"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
)

// binary is a test binary and its planned specs.
type binary struct {
	runner.Program
	name string // report subdirectory; empty if the suite has only one binary
	plan runner.Plan
	// onFramework is set if the binary has the flags of the Kubernetes e2e framework.
	onFramework bool
	// forNode has the host's path of each binary that runs in a node, by name.
	forNode map[string]string
	// listsInNode is set if the binary cannot list its specs on the host.
	listsInNode bool
}

// setVersion records what a Kubernetes version's test binary supports.
func (b *binary) setVersion(version string) {
	b.Tagged = semver.Compare(semver.MajorMinor(version), firstLabeled) < 0
	b.PollsProgress = !b.Tagged
}

// binaryEnv is the environment variable that tells kluster's e2e specs which binary to test.
const binaryEnv = "KLUSTER_BIN"

// Names of the helper binaries that are built or downloaded with a test suite.
const (
	partGinkgo  = "ginkgo"
	partKubectl = "kubectl"
)

// prepareBinaries builds or downloads the suite's test binaries, or reuses cached ones.
func (r *run) prepareBinaries(ctx context.Context, display status.Step) error {
	if r.suite.Program != plan.Package {
		return r.prepareUpstream(ctx, display)
	}
	for _, pkg := range r.suite.Packages {
		if err := r.compile(ctx, pkg, display); err != nil {
			return err
		}
	}
	return nil
}

// prepareUpstream prepares the test binary of a Kubernetes or cri-tools suite.
func (r *run) prepareUpstream(ctx context.Context, display status.Step) error {
	opts, err := r.buildOptions(ctx, display)
	if err != nil {
		return err
	}
	if r.suite.Program == plan.CRI {
		return r.prepareCRI(ctx, opts)
	}
	if r.suite.Program == plan.Node {
		return r.prepareNodeSuite(ctx, opts)
	}
	opts.Progress = &buildStep{Step: display, nearlyDone: func() { _ = r.createEarly(ctx, nil) }}
	return r.prepareKubernetes(ctx, opts)
}

// buildOptions returns the options for builds, whose results stay in the cache until the run ends.
func (r *run) buildOptions(ctx context.Context, display status.Step) (build.Options, error) {
	release, err := cache.UseCache(ctx, r.runner.CacheDir)
	if err != nil {
		return build.Options{}, err
	}
	r.cleanups.add(release)
	return r.runner.Clusters.BuildOptions(ctx, display)
}

// firstLabeled is the first Kubernetes version whose specs have all labels that the suites filter
// by, and whose Ginkgo understands those filters.
const firstLabeled = "v1.31"

func (r *run) prepareKubernetes(ctx context.Context, opts build.Options) error {
	built, err := r.buildSuite(ctx, build.MakeSuite, runtime.GOOS, opts)
	if err != nil {
		return err
	}
	r.recordParts(xslices.Map(xslices.Filter(built.Parts, used), partOf)...)
	list, err := os.ReadFile(built.Path(build.PartSpecs))
	if err != nil {
		return fmt.Errorf("reading conformance spec list: %w", err)
	}
	if r.list, err = plan.ParseConformance(list); err != nil {
		return err
	}
	tmp, err := r.cleanups.tempDir()
	if err != nil {
		return err
	}

	b := binary{onFramework: true}
	b.Args = kubernetesArgs(r.drivers, built.Path(partKubectl))
	b.Env = []string{"TMPDIR=" + tmp} // every test process leaves files in TMPDIR
	glibc := sync.OnceValues(func() (build.Glibc, error) { return build.MakeGlibc(ctx, opts) })
	if b.Path, err = runnable(built.Path(build.PartTests), tmp, glibc); err != nil {
		return err
	}
	if b.Ginkgo, err = runnable(built.Path(partGinkgo), tmp, glibc); err != nil {
		return err
	}
	version := built.Kubernetes
	if r.opt.TestBinary.File != "" {
		own, err := r.useFile(ctx, &b, tmp)
		if err != nil {
			return err
		}
		version = cmp.Or(own, version)
	}
	b.setVersion(version)
	r.binaries = []binary{b}
	return nil
}

// specsVersion returns the Kubernetes version whose e2e suite the run needs. With a file of the user's,
// that suite only provides kubectl and Ginkgo.
func (r *run) specsVersion() string { return cmp.Or(r.opt.TestBinary.Version, r.version) }

// suiteMaker is build.MakeSuite or build.MakeNodeSuite.
type suiteMaker func(context.Context, build.SuiteSpec, build.Options) (build.Suite, error)

// buildSuite builds or downloads a Kubernetes suite. If the cluster's version is unavailable and the user
// named none, it falls back to a release of the same minor version from configs/versions.yaml.
func (r *run) buildSuite(ctx context.Context, makeSuite suiteMaker, goos string, opts build.Options) (build.Suite, error) {
	spec := build.SuiteSpec{Checkout: r.opt.TestBinary.Checkout, Source: r.opt.Source, OS: goos}
	if spec.Checkout != "" {
		return makeSuite(ctx, spec, opts)
	}

	spec.Kubernetes = r.specsVersion()
	built, err := makeSuite(ctx, spec, opts)
	like := knownPatchRelease(spec.Kubernetes)
	if like == "" || !errors.Is(err, download.ErrUnavailable) {
		return built, err
	}
	if r.opt.TestBinary.Version != "" {
		return built, failure.With(err, failure.Hint("or use a suite that kluster can compile: --test-binary %s", like))
	}

	r.runner.Reporter.Note("using the e2e suite of Kubernetes %s, whose specs may differ slightly, because the suite of %s is unavailable: %v", like, spec.Kubernetes, err)
	spec.Kubernetes = like
	return makeSuite(ctx, spec, opts)
}

// knownPatchRelease returns a fallback for a version that configs/versions.yaml does not list: a
// listed release of the same minor version. It returns "" if no fallback is needed or available.
func knownPatchRelease(version string) string {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return ""
	}
	k, err := catalog.Find(version)
	if err != nil || semver.MajorMinor(k.Like) != semver.MajorMinor(version) || semver.Prerelease(k.Like) != "" {
		return ""
	}
	return k.Like
}

// frameworkArgs disable the framework's log dump and keep the namespaces of failed specs, because
// kluster collects its own diagnostics and deletes the namespaces afterwards.
var frameworkArgs = []string{"--disable-log-dump", "--delete-namespace-on-failure=false"}

// kubernetesArgs returns the flags for e2e.test. They select the "skeleton" provider, which needs no cloud.
func kubernetesArgs(drivers []driver, kubectl string) []string {
	args := slices.Concat([]string{"--provider=skeleton"}, frameworkArgs, []string{"--kubectl-path=" + kubectl})
	for _, d := range drivers {
		args = append(args, "-"+driverFlag+"="+d.file)
	}
	return args
}

// compile builds the test binary of a Go package. For parallel runs it also builds the Ginkgo CLI,
// at the version that the package's module requires.
func (r *run) compile(ctx context.Context, pkg string, display status.Step) error {
	display.Detail(pkg)
	dir, err := r.cleanups.tempDir()
	if err != nil {
		return err
	}
	in, err := filepath.Abs(pkg)
	if err != nil {
		return fmt.Errorf("resolving path %s: %w", pkg, err)
	}
	p := binary{name: filepath.Base(in), Program: runner.Program{
		Path: filepath.Join(dir, "suite.test"), Ginkgo: filepath.Join(dir, "ginkgo"), WorkDir: in,
	}}
	if len(r.suite.Packages) == 1 {
		p.name = ""
	}
	if r.suite.OfKluster() {
		if _, err := os.Stat(in); err != nil {
			return usageError(fmt.Errorf("suite %s: %w", r.suite.Name, err), "run this suite from a checkout of kluster")
		}
		p.Env = append(r.suite.Handover("", report.Cluster{}), binaryEnv+"="+r.runner.Binary)
	}
	if err := r.compileTests(ctx, in, dir, p.Path); err != nil {
		return err
	}
	if r.opt.Procs > 1 {
		if err := goRun(ctx, in, "build", "-o", p.Ginkgo, "github.com/onsi/ginkgo/v2/ginkgo"); err != nil {
			return err
		}
	}
	if !r.suite.OfKluster() {
		if err := r.adoptFramework(ctx, &p); err != nil {
			return err
		}
	}
	r.binaries = append(r.binaries, p)
	return nil
}

// compileTests builds the test binary of the package in dir. It may write other files to temp.
func (r *run) compileTests(ctx context.Context, dir, temp, binary string) error {
	flags := tagFlags(r.opt.Tags)
	if r.opt.KeepFailed {
		hooked, err := hookFlags(dir, temp, r.opt.Tags)
		if err != nil {
			return cmp.Or(noTestsError(dir, r.opt.Tags), err)
		}
		flags = append(flags, hooked...)
	}
	err := goRun(ctx, dir, append([]string{"test", "-c", "-o", binary}, flags...)...)
	if _, statErr := os.Stat(binary); statErr == nil || ctx.Err() != nil {
		return err
	}
	if err != nil && !strings.Contains(err.Error(), "build constraints exclude") {
		return err
	}
	// Go succeeds without a binary if the package has no tests.
	return cmp.Or(noTestsError(dir, r.opt.Tags), err, usageError(fmt.Errorf("%s has no test files", dir), "specify the directory of a Ginkgo suite"))
}

func goRun(ctx context.Context, dir string, args ...string) error {
	_, err := goOutput(ctx, dir, args...)
	return err
}

func goOutput(ctx context.Context, dir string, args ...string) (string, error) {
	cmd := host.InProcessGroup(exec.CommandContext(ctx, "go", args...))
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil && ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	if err != nil {
		return "", fmt.Errorf("go %s in %s: %w\n%s", args[0], dir, err, bytes.TrimSpace(out))
	}
	return string(out), nil
}
