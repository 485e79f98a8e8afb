package e2e

import (
	"cmp"
	"context"
	_ "embed"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/base/shellquote"
	"github.com/kluster-project/kluster/internal/base/status"
	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/kube/cri"
	"github.com/kluster-project/kluster/node-image/build"
	"github.com/kluster-project/kluster/provider"
)

// criScript wraps critest so that the runner can treat it as a local binary. It passes the Ginkgo
// flags to critest in the node and copies the report back to the host.
//
//go:embed cri.sh
var criScript string

// criDir is where critest is installed in the node. It is not under /run, which is mounted noexec.
const criDir = "/opt/critest"

// prepareCRI builds critest, or reuses a cached build. The binary runs on the host to list its
// specs, and later in the node to execute them.
func (r *run) prepareCRI(ctx context.Context, opts build.Options) error {
	if runtime.GOOS != "linux" || runtime.GOARCH != opts.Arch {
		return failure.New(fmt.Sprintf("suite %s requires a linux/%s host, because critest runs on the host to list its specs", r.suite.Name, opts.Arch), failure.Exit(failure.CodeHost))
	}
	opts.Source = cmp.Or(r.opt.Source, opts.Source)
	built, err := build.MakeCRITests(ctx, opts)
	if err != nil {
		return err
	}
	r.recordParts(xslices.Map(built.Parts, partOf)...)
	r.binaries = []binary{{Program: runner.Program{Path: filepath.Join(built.Dir, build.PartCRI)}}}
	return nil
}

// dropExcluded removes the suite's excluded specs from a binary's plan and records them for the
// report.
func (r *run) dropExcluded(p *binary) {
	var left []runner.Spec
	for _, s := range p.plan.Specs {
		reason := r.suite.WhyLeftOut(s.Name)
		if reason == "" {
			left = append(left, s)
			continue
		}
		r.leftOut = append(r.leftOut, report.Spec{Name: s.Name, Labels: s.Labels, State: report.Skipped, LeftOut: reason})
	}
	p.plan.Specs = left
}

// prepareCRINode prepares the node for the CRI suite: it stops the kubelet, removes all pods and
// installs critest.
func (r *run) prepareCRINode(ctx context.Context, _ status.Step) (err error) {
	if r.suite.Program != plan.CRI {
		return nil
	}
	display := r.runner.Reporter.Step("Preparing the node for critest", 0)
	defer func() { display.End(err) }()
	t := r.clusters[0]
	node := t.facts.Nodes[0]
	runtime, ok := cri.Reported(node.Runtime)
	if !ok {
		return fmt.Errorf("node %s uses unsupported container runtime %s", node.Name, node.Runtime)
	}
	critest, err := os.Open(r.binaries[0].Path)
	if err != nil {
		return fmt.Errorf("reading critest: %w", err)
	}
	defer critest.Close()
	pods := shellquote.Join(runtime.CrictlCommand)
	for _, command := range []struct {
		what, script string
		in           io.Reader
	}{
		{"stopping the kubelet on", "systemctl stop kubelet", nil},
		{"removing pods from", fmt.Sprintf("%[1]s rmp --all --force && test -z \"$(%[1]s pods --quiet)\"", pods), nil},
		{"copying critest to", fmt.Sprintf("mkdir -p %[1]s && cat > %[1]s/critest.test && chmod 755 %[1]s/critest.test", criDir), critest},
	} {
		var out strings.Builder
		cmd := provider.Command{Args: []string{"sh", "-c", command.script}, Stdin: command.in, Stdout: &out, Stderr: &out}
		if err := r.runner.Clusters.Exec(ctx, t.name, node.Name, cmd); err != nil {
			return fmt.Errorf("%s %s: %w (%s)", command.what, node.Name, err, strings.TrimSpace(out.String()))
		}
	}
	return wrapForNode(r.runner, r.binaries, r.cleanups, t.name, node.Name, runtime)
}

// scriptOf returns the critest wrapper script, given the command prefix that runs a command in the
// node and critest's directory there.
func scriptOf(exec []string, dir string) string {
	return strings.NewReplacer("@EXEC@", shellquote.Join(exec), "@DIR@", dir).Replace(criScript)
}

// wrapForNode replaces the test binary with a wrapper script that runs it in the node.
func wrapForNode(runs *Runner, binaries []binary, cleanups *cleanups, cluster, node string, runtime cri.Runtime) error {
	dir, err := cleanups.tempDir()
	if err != nil {
		return err
	}
	exec := []string{runs.Binary, "exec", "--quiet", "--cluster", cluster, node}
	if runs.Provider != "" {
		exec = append(exec, "--provider", runs.Provider)
	}
	script := scriptOf(append(exec, "--"), criDir)
	p := &binaries[0]
	p.Path = filepath.Join(dir, build.PartCRI)
	p.Args = []string{"--runtime-endpoint=" + runtime.Socket, "--image-endpoint=" + runtime.Socket}
	if runtime.SupportsNRI {
		p.Args = append(p.Args, "--nri-socket="+cri.NRISocket)
	}
	if err := os.WriteFile(p.Path, []byte(script), 0o755); err != nil {
		return fmt.Errorf("writing critest wrapper script: %w", err)
	}
	return nil
}
