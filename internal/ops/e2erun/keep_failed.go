package e2erun

import (
	"bufio"
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/kluster-project/kluster/e2e/event"
	"github.com/kluster-project/kluster/e2e/report"
	"github.com/kluster-project/kluster/e2e/runner"
	"github.com/kluster-project/kluster/internal/base/encode"
	"github.com/kluster-project/kluster/internal/ops/snapshot"
)

// failedFile is the snapshot that Options.KeepFailed writes.
const failedFile = "failed.kluster"

// keeper implements Options.KeepFailed.
type keeper struct {
	runner    *Runner
	opt       Options
	targets   []*target
	isPackage bool // the suite is a Go package
	cleanups  *cleanups

	failedOnce atomic.Bool
	hooks      []net.Listener
	listening  sync.WaitGroup
}

// keepFailed snapshots the cluster on the first unexpected spec failure. The last argument is a
// phrase for the user, such as "after the run".
func (k *keeper) keepFailed(ctx context.Context, name, spec, when string) {
	if !k.opt.KeepFailed || ctx.Err() != nil || k.isKnown(spec) || k.failedOnce.Swap(true) {
		return
	}
	file, err := k.snapshotPath()
	if err == nil {
		_, err = k.runner.Clusters.SaveSnapshot(ctx, snapshot.SaveOptions{
			Cluster: name, Name: "failed", To: file, Broken: true, Quiet: true, Recipients: k.opt.Recipients,
		})
	}
	k.cleanups.add(func() { // print the message after the run, because the progress display is using the terminal
		if err != nil {
			k.runner.Reporter.Note("failed to save cluster %s %s: %v", name, when, err)
			return
		}
		k.runner.Reporter.Note("saved cluster %s %s; to restore it, run: kluster create --from %s", name, when, file)
	})
}

// snapshotPath keeps an unencrypted snapshot, which has all Secrets and keys, out of the report
// directory and the cache, which CI jobs upload.
func (k *keeper) snapshotPath() (string, error) {
	if len(k.opt.Recipients) > 0 {
		return filepath.Join(k.opt.Dir, failedFile), nil
	}
	dir, err := os.MkdirTemp("", "kluster-failed-")
	if err != nil {
		return "", err
	}
	k.cleanups.add(func() { _ = os.Remove(dir) }) // succeeds only if the save has failed
	return filepath.Join(dir, failedFile), nil
}

// isKnown reports whether a failure of spec would count as expected.
func (k *keeper) isKnown(spec string) bool {
	probe := &report.Report{Clusters: clusterFacts(k.targets), Specs: []report.Spec{{Name: spec, State: report.Failed}}}
	k.opt.Expectations.Apply(probe)
	return probe.Specs[0].State == report.ExpectedFailure
}

// keepOnFailure arranges for a shard's cluster to be saved when a spec fails, before its
// namespace is deleted.
func (k *keeper) keepOnFailure(ctx context.Context, part *runner.Options) error {
	name, collect := part.Cluster, part.Evidence
	failed := func(spec string) { k.keepFailed(ctx, name, spec, fmt.Sprintf("when %q failed", spec)) }
	part.Evidence = func(short context.Context, failing event.Event, began time.Time) (string, error) {
		var saving sync.WaitGroup
		saving.Go(func() { failed(failing.Spec) }) // in parallel, so that a slow snapshot does not make log collection time out
		defer saving.Wait()
		return collect(short, failing, began)
	}
	if !k.opt.KeepFailed || !k.isPackage {
		return nil
	}
	socket, err := k.listenForHook(ctx, failed)
	part.Env = append(part.Env, "KLUSTER_E2E_FAILED="+socket)
	return err
}

// keepAfterRun saves a snapshot of the cluster at the end of a failed run. It is the fallback for
// failures that kluster did not learn about while the spec was running.
func (k *keeper) keepAfterRun(ctx context.Context, result *report.Report) {
	for _, s := range result.Specs {
		if s.State == report.Failed && len(s.Attempts) > 0 {
			k.keepFailed(ctx, cmp.Or(s.Attempts[0].Cluster, k.targets[0].name), s.Name, "after the run")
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
func hookFlags(dir, temp string, tags []string) ([]string, error) {
	pkg, err := importDir(dir, tags)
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
func (k *keeper) listenForHook(ctx context.Context, failed func(spec string)) (socket string, err error) {
	dir, err := k.cleanups.tempDir()
	if err != nil {
		return "", err
	}
	l, err := new(net.ListenConfig).Listen(ctx, "unix", filepath.Join(dir, "failed"))
	if err != nil {
		return "", err
	}
	k.hooks = append(k.hooks, l)
	k.listening.Go(func() {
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
func (k *keeper) stopHooks(ctx context.Context, result *report.Report) {
	for _, l := range k.hooks {
		l.Close()
	}
	k.listening.Wait()
	if k.opt.KeepFailed && result != nil {
		k.keepAfterRun(ctx, result)
	}
}
