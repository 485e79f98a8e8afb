package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/e2e/suite"
	"github.com/kluster-project/kluster/internal/download"
	"github.com/kluster-project/kluster/internal/host"
	"github.com/kluster-project/kluster/internal/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/node-image/cache"
)

// program is what runs specs of a suite, with those that are planned.
type program struct {
	runner.Program
	name string // of its folder in the report, "" for the only one
	plan runner.Plan
}

// binaryEnv tells kluster's own specs which kluster to test.
const binaryEnv = "KLUSTER_BIN"

// Parts of a suite that the catalog names.
const (
	partGinkgo  = "ginkgo"
	partKubectl = "kubectl"
)

// makePrograms compiles what the suite's specs are in, or finds it in the cache.
func (r *run) makePrograms(ctx context.Context, shown status.Step) error {
	switch r.suite.Program {
	case plan.CRI:
		return r.makeCRI(ctx, shown)
	case plan.Own, plan.Stock:
		return r.makeKubernetes(ctx, shown)
	case plan.Package:
	}
	for _, folder := range r.suite.Packages {
		if err := r.compile(ctx, folder, shown); err != nil {
			return err
		}
	}
	return nil
}

func (r *run) makeKubernetes(ctx context.Context, shown status.Step) error {
	release, err := cache.UseCache(ctx, r.CacheDir)
	if err != nil {
		return err
	}
	r.later(release)
	built, err := r.makeSuite(ctx, shown)
	if err != nil {
		return err
	}
	if built.Path(build.PartMain) == "" { // downloaded
		r.suite.Program = plan.Stock
	}
	for _, p := range built.Parts {
		if r.used(p) {
			r.parts = append(r.parts, partOf(p))
		}
	}
	list, err := os.ReadFile(built.Path(build.PartSpecs))
	if err != nil {
		return fmt.Errorf("reading the list of conformance specs: %w", err)
	}
	if r.list, err = plan.ParseConformance(list); err != nil {
		return err
	}
	tmp, err := r.tempDir()
	if err != nil {
		return err
	}
	r.programs = []program{{Program: runner.Program{
		Path: built.Path(kubernetesPrograms[r.suite.Program]), Ginkgo: built.Path(partGinkgo),
		Args: r.kubernetesArgs(built.Path(partKubectl)),
		Env:  []string{"TMPDIR=" + tmp}, // each process leaves files there
	}}}
	return nil
}

// makeSuite returns Kubernetes' suite for the host's platform. If a version outside the table
// cannot be downloaded, it substitutes the table's patch release of the same minor version.
func (r *run) makeSuite(ctx context.Context, shown status.Step) (build.Suite, error) {
	opts, err := r.Clusters.BuildOptions(ctx, shown)
	if err != nil {
		return build.Suite{}, err
	}
	opts.Progress = &building{Step: shown, nearly: func() { _ = r.makeAhead(ctx, nil) }}
	suiteOf := func(version string) (build.Suite, error) {
		return build.MakeSuite(ctx, build.SuiteSpec{Kubernetes: version, Source: r.opt.Source, OS: runtime.GOOS, Main: suite.SourceFor(version)}, opts)
	}
	built, err := suiteOf(r.version)
	if like := samePatchLine(r.version); like != "" && errors.Is(err, download.ErrUnavailable) {
		r.Reporter.Note("using the suite of Kubernetes %s for %s, although a few specs change between patch releases: %v", like, r.version, err)
		return suiteOf(like)
	}
	return built, err
}

// samePatchLine returns the table's version of the same minor version as one that is not in
// the table, or "".
func samePatchLine(version string) string {
	catalog, err := nodeimage.LoadCatalog()
	if err != nil {
		return ""
	}
	if k, err := catalog.Find(version); err == nil && semver.MajorMinor(k.Like) == semver.MajorMinor(version) {
		return k.Like
	}
	return ""
}

// kubernetesPrograms are the files of the programs with Kubernetes' specs.
var kubernetesPrograms = map[plan.Program]string{plan.Own: build.PartMain, plan.Stock: build.PartTests}

// kubernetesArgs are the flags of Kubernetes' e2e programs. Skeleton is the
// provider that knows of no cloud; the framework's own dump of logs is left out,
// since evidence is collected while there is something to see.
func (r *run) kubernetesArgs(kubectl string) []string {
	args := []string{"--provider=skeleton", "--disable-log-dump", "--kubectl-path=" + kubectl}
	for _, d := range r.drivers {
		args = append(args, "--storage.testdriver="+d.file)
	}
	if r.opt.KeepNamespaces {
		args = append(args, "--delete-namespace-on-failure=false")
	}
	return args
}

// compile compiles the specs of a Go package, and where several processes will run
// them ginkgo's own command line, in the version that the package's module has.
func (r *run) compile(ctx context.Context, folder string, shown status.Step) error {
	shown.Detail(folder)
	dir, err := r.tempDir()
	if err != nil {
		return err
	}
	in, err := filepath.Abs(folder)
	if err != nil {
		return fmt.Errorf("finding %s: %w", folder, err)
	}
	p := program{name: filepath.Base(in), Program: runner.Program{
		Path: filepath.Join(dir, "suite.test"), Ginkgo: filepath.Join(dir, "ginkgo"), WorkDir: in,
	}}
	if len(r.suite.Packages) == 1 {
		p.name = ""
	}
	if r.suite.OfKluster() {
		if _, err := os.Stat(in); err != nil {
			return usageError(fmt.Errorf("suite %s: %w", r.suite.Name, err), "run it in a checkout of kluster's source")
		}
		p.Env = append(r.suite.Handover("", report.Cluster{}), binaryEnv+"="+r.Binary)
	}
	var hooked []string
	if r.opt.KeepFailed {
		if hooked, err = hookFlags(in, dir); err != nil {
			return err
		}
	}
	if err := goRun(ctx, in, append([]string{"test", "-c", "-o", p.Path}, hooked...)...); err != nil {
		return err
	}
	if r.opt.Procs > 1 {
		if err := goRun(ctx, in, "build", "-o", p.Ginkgo, "github.com/onsi/ginkgo/v2/ginkgo"); err != nil {
			return err
		}
	}
	r.programs = append(r.programs, p)
	return nil
}

func goRun(ctx context.Context, dir string, args ...string) error {
	cmd := host.Together(exec.CommandContext(ctx, "go", args...))
	cmd.Dir = dir
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Run(); err != nil {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return fmt.Errorf("go %s in %s: %w\n%s", args[0], dir, err, strings.TrimSpace(out.String()))
	}
	return nil
}
