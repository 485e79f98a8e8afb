package e2e

import (
	"bufio"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"go/build"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/plan"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/snapshot"
)

// FailedFile is the snapshot that Options.KeepFailed writes to the report directory.
const FailedFile = "failed.kluster"

// keepFailed snapshots the cluster on the first unexpected spec failure. The last argument is a
// phrase for the user, such as "after the run".
func (r *run) keepFailed(ctx context.Context, name, spec, when string) {
	if !r.opt.KeepFailed || ctx.Err() != nil || r.isKnown(spec) || r.failedOnce.Swap(true) {
		return
	}
	file := filepath.Join(r.opt.Dir, FailedFile)
	_, err := r.Clusters.SaveSnapshot(ctx, snapshot.SaveOptions{
		Cluster: name, Name: "failed", To: file, Volumes: true, Broken: true, Quiet: true, Recipients: r.opt.Recipients,
	})
	r.deferCleanup(func() { // print the message after the run, because the progress display is using the terminal
		if err != nil {
			r.Reporter.Note("failed to save cluster %s %s: %v", name, when, err)
			return
		}
		r.Reporter.Note("saved cluster %s %s; the snapshot contains Secrets and keys; to restore it, run: kluster create --from %s", name, when, file)
	})
}

// isKnown reports whether a failure of spec would count as expected.
func (r *run) isKnown(spec string) bool {
	probe := &report.Report{Clusters: r.clusterFacts(), Specs: []report.Spec{{Name: spec, State: report.Failed}}}
	r.opt.Expectations.Apply(probe)
	return probe.Specs[0].State == report.ExpectedFailure
}

// keepOnFailure arranges for a shard's cluster to be saved when a spec fails, before its
// namespace is deleted.
func (r *run) keepOnFailure(ctx context.Context, part *runner.Options) error {
	name, collect := part.Cluster, part.Evidence
	failed := func(spec string) { r.keepFailed(ctx, name, spec, fmt.Sprintf("when %q failed", spec)) }
	part.Evidence = func(short context.Context, failing event.Event, began time.Time) (string, error) {
		var saving sync.WaitGroup
		saving.Go(func() { failed(failing.Spec) }) // in parallel, so that a slow snapshot does not make log collection time out
		defer saving.Wait()
		return collect(short, failing, began)
	}
	if !r.opt.KeepFailed || r.suite.Program != plan.Package {
		return nil
	}
	socket, err := r.listenForHook(ctx, failed)
	part.Env = append(part.Env, "KLUSTER_E2E_FAILED="+socket)
	return err
}

// keepAfterRun saves a snapshot of the cluster at the end of a failed run. It is the fallback for
// failures that kluster did not learn about while the spec was running.
func (r *run) keepAfterRun(ctx context.Context) {
	for _, s := range r.report.Specs {
		if s.State == report.Failed && len(s.Attempts) > 0 {
			r.keepFailed(ctx, cmp.Or(s.Attempts[0].Cluster, r.clusters[0].name), s.Name, "after the run")
		}
	}
}

// hook is the source of a test file that kluster adds when it compiles a Go package as a suite. The
// file makes the test binary report each spec failure as it happens.
//
//go:embed _hook/hook_test.go
var hook string

// hookFlags returns the "go test" flags that compile kluster's failure-reporting test file into a
// package. It uses -overlay, so the package directory is not modified.
func hookFlags(dir, temp string) ([]string, error) {
	pkg, err := build.ImportDir(dir, build.IgnoreVendor)
	if pkg.Name == "" {
		return nil, fmt.Errorf("--keep-failed: finding the package name: %w", err)
	}
	source, overlay := filepath.Join(temp, "hook_test.go"), filepath.Join(temp, "overlay.json")
	files := map[string]any{"Replace": map[string]string{filepath.Join(dir, "kluster_keep_failed_test.go"): source}}
	return []string{"-overlay", overlay, "-vet=off"}, errors.Join(
		os.WriteFile(source, []byte(strings.Replace(hook, "package hook", "package "+pkg.Name, 1)), 0o600),
		os.WriteFile(overlay, encode.JSON(files), 0o600))
}

// listenForHook opens a Unix socket on which the test binary reports spec failures until the run
// ends. It calls failed() for each one, and the spec is paused until that call returns.
func (r *run) listenForHook(ctx context.Context, failed func(spec string)) (socket string, err error) {
	dir, err := r.tempDir()
	if err != nil {
		return "", err
	}
	l, err := new(net.ListenConfig).Listen(ctx, "unix", filepath.Join(dir, "failed"))
	if err != nil {
		return "", err
	}
	r.hooks = append(r.hooks, l)
	r.listening.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			if spec, err := bufio.NewReader(conn).ReadString(0); err == nil {
				failed(strings.TrimSuffix(spec, "\x00"))
			}
			conn.Close()
		}
	})
	return l.Addr().String(), nil
}

// stopHooks stops listening for spec failures and waits until any snapshot has been saved.
func (r *run) stopHooks(ctx context.Context) {
	for _, l := range r.hooks {
		l.Close()
	}
	r.listening.Wait()
	if r.opt.KeepFailed && r.report != nil {
		r.keepAfterRun(ctx)
	}
}
