package e2erun

import (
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

	"golang.org/x/mod/semver"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/internal/base/host"
	"github.com/kluster-project/kluster/internal/base/status"
	nodeimage "github.com/kluster-project/kluster/node-image"
	"github.com/kluster-project/kluster/node-image/build"
)

// TestBinary chooses the e2e.test or e2e_node.test of a run. At most one field is set, and paths are absolute.
type TestBinary struct {
	File     string
	Checkout string // a Kubernetes source directory
	Version  string // a Kubernetes version
}

// String returns the value of the field that is set.
func (t TestBinary) String() string { return cmp.Or(t.File, t.Checkout, t.Version) }

// isModified reports whether the binary may have other specs than a Kubernetes release.
func (t TestBinary) isModified() bool { return t.File != "" || t.Checkout != "" }

// useFile replaces the suite's e2e.test with the user's file. It returns the file's Kubernetes version,
// or "" if it reports none.
func (r *run) useFile(ctx context.Context, b *binary, tmp string) (string, error) {
	file := r.opt.TestBinary.File
	b.Path = filepath.Join(tmp, "own.test") // the Ginkgo CLI requires the suffix
	if err := os.Symlink(file, b.Path); err != nil {
		return "", fmt.Errorf("--test-binary: %w", err)
	}
	images, err := b.ask(ctx, "--list-images")
	if err == nil && !imageLine.MatchString(images) {
		err = errors.New("--list-images prints no images")
	}
	if err != nil {
		return "", usageError(fmt.Errorf("--test-binary %s does not accept the flags of the Kubernetes e2e framework: %w", file, err),
			"pass an e2e.test for this host's platform; to run other Ginkgo specs, pass their directory: kluster e2e run DIR")
	}
	b.Ginkgo = cmp.Or(ginkgoBeside(file), b.Ginkgo)

	// Only Kubernetes' own binary has these two flags.
	list, _ := b.ask(ctx, "--list-conformance-tests")
	r.list, _ = plan.ParseConformance([]byte(list))
	version, _ := b.ask(ctx, "--version")
	if semver.Major(version) != "v1" {
		version = ""
	}

	return version, r.recordFile(build.PartTests, version)
}

// ginkgoBeside returns the Ginkgo CLI in a file's directory, or "".
func ginkgoBeside(file string) string {
	ginkgo, _ := exec.LookPath(filepath.Join(filepath.Dir(file), partGinkgo))
	return ginkgo
}

// recordFile puts the user's file into the report, in place of the named test binary.
func (r *run) recordFile(name, version string) error {
	file := r.opt.TestBinary.File
	digest, err := nodeimage.DigestFile(file)
	if err != nil {
		return fmt.Errorf("--test-binary: %w", err)
	}
	r.parts = slices.DeleteFunc(r.parts, func(p report.Part) bool { return p.Name == name || p.Name == build.PartSpecs })
	r.recordParts(report.Part{Name: name, Version: version, Digest: digest, StandIn: "the file " + file})
	return nil
}

// ask starts the binary with a flag that makes it print something and exit. If the binary ignores the
// flag, it only does a dry run.
func (b binary) ask(ctx context.Context, flag string, args ...string) (string, error) {
	args = slices.Concat([]string{"--ginkgo.dry-run", flag}, b.Args, args)
	if b.Remote != nil {
		var out strings.Builder
		err := b.Remote.Run(ctx, append([]string{b.Path}, args...), &out)
		return strings.TrimSpace(out.String()), err
	}

	cmd := host.InProcessGroup(exec.CommandContext(ctx, b.Path, args...))
	cmd.Dir = b.WorkDir
	cmd.Env = append(os.Environ(), b.Env...)
	out, err := cmd.Output()
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		reason, _, _ := strings.Cut(strings.TrimSpace(string(exit.Stderr)), "\n")
		err = errors.New(cmp.Or(reason, err.Error()))
	}
	if ctx.Err() != nil {
		return "", context.Cause(ctx)
	}
	return strings.TrimSpace(string(out)), err
}

// frameworkPackage is upstream's e2e framework.
const frameworkPackage = "k8s.io/kubernetes/test/e2e/framework"

// adoptFramework gives a Go package the flags of e2e.test, if it is built on the same framework and
// accepts them. It looks at the imports first, because starting a binary runs its TestMain.
func (r *run) adoptFramework(ctx context.Context, b *binary) error {
	args := slices.Concat([]string{"list", "-deps", "-test"}, tagFlags(r.opt.Tags))
	imports, err := goOutput(ctx, b.WorkDir, args...)
	if err != nil {
		return err
	}
	if !slices.Contains(strings.Fields(imports), frameworkPackage) {
		return nil
	}

	with := *b
	with.Args = slices.Concat(b.Args, frameworkArgs)
	if _, err := with.ask(ctx, "--list-images", "--kubeconfig=", "--kubectl-path=kubectl"); err != nil {
		r.runner.Reporter.Note("suite %s gets no test images, because it does not accept the flags of the Kubernetes e2e framework: %v", r.suite.Name, err)
		return nil
	}
	with.onFramework = true
	if r.opt.Kubeconfig == "" { // otherwise, there may be no container engine to build kubectl with
		kubectl, err := r.kubectl(ctx)
		if err != nil {
			return err
		}
		with.Args = append(with.Args, "--kubectl-path="+kubectl)
	}
	*b = with
	return nil
}

// kubectl returns the path of a kubectl of the cluster's version.
func (r *run) kubectl(ctx context.Context) (string, error) {
	opts, err := r.buildOptions(ctx, status.Discard)
	if err != nil {
		return "", err
	}
	return build.Kubectl(ctx, nodeimage.Spec{Kubernetes: cmp.Or(releaseOf.FindString(r.version), r.version), OS: runtime.GOOS, Arch: runtime.GOARCH}, opts)
}

// usesFramework reports whether the run's specs are built on the Kubernetes e2e framework.
func (r *run) usesFramework() bool {
	return r.suite.Program.IsKubernetes() || slices.ContainsFunc(r.binaries, func(b binary) bool { return b.onFramework })
}

// noteCheckout says so if a cluster was built from a checkout, but the specs are those of a release.
func (r *run) noteCheckout(ctx context.Context, _ status.Step) error {
	if !r.suite.Program.IsKubernetes() || r.opt.TestBinary.isModified() || r.clusters[0].exec == nil {
		return nil
	}
	source, err := r.runner.Clusters.Checkout(ctx, r.clusters[0].name)
	if source != "" {
		r.note("the cluster was built from " + source + ", but the specs are those of a release; " +
			"to run the checkout's, add --test-binary with its directory")
	}
	return err
}

// note prints a caveat, and adds it to the report.
func (r *run) note(text string) {
	r.runner.Reporter.Note("%s", text)
	r.notes = append(r.notes, text)
}
