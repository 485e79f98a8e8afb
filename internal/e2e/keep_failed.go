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
	"github.com/kluster-project/kluster/internal/cluster/snapshots"
	"github.com/kluster-project/kluster/internal/encode"
)

// FailedFile is the snapshot of Options.KeepFailed, in the report's folder.
const FailedFile = "failed.kluster"

// keepFailed saves a cluster, once in a run and not for a known failure. when tells people the moment.
func (r *run) keepFailed(ctx context.Context, name, spec, when string) {
	if !r.opt.KeepFailed || ctx.Err() != nil || r.isKnown(spec) || r.failedOnce.Swap(true) {
		return
	}
	file := filepath.Join(r.opt.Dir, FailedFile)
	_, err := r.Clusters.SaveSnapshot(ctx, snapshots.SaveOptions{
		Cluster: name, Name: "failed", To: file, Volumes: true, Broken: true, Quiet: true, Recipients: r.opt.Recipients,
	})
	r.later(func() { // specs have the screen now
		if err != nil {
			r.Reporter.Note("cluster %s was not saved %s: %v", name, when, err)
			return
		}
		r.Reporter.Note("cluster %s was saved %s, with its Secrets and keys: kluster create --from %s", name, when, file)
	})
}

// isKnown asks what the report would make of a spec's failure.
func (r *run) isKnown(spec string) bool {
	would := &report.Report{Specs: []report.Spec{{Name: spec, State: report.Failed}}}
	for _, t := range r.clusters {
		would.Clusters = append(would.Clusters, t.facts)
	}
	r.opt.Expectations.Apply(would)
	return would.Specs[0].State == report.ExpectedFailure
}

// keepOnFailure has a part's cluster saved while a spec that has failed waits to clean up.
func (r *run) keepOnFailure(ctx context.Context, part *runner.Options) error {
	name, collect := part.Cluster, part.Evidence
	failed := func(spec string) { r.keepFailed(ctx, name, spec, fmt.Sprintf("when %q failed", spec)) }
	part.Evidence = func(short context.Context, failing event.Event, began time.Time) (string, error) {
		var saving sync.WaitGroup
		saving.Go(func() { failed(failing.Spec) }) // its images may take longer than evidence may
		defer saving.Wait()
		return collect(short, failing, began)
	}
	if !r.opt.KeepFailed || r.suite.Program != plan.Package {
		return nil
	}
	socket, err := r.hearHook(ctx, failed)
	part.Env = append(part.Env, "KLUSTER_E2E_FAILED="+socket)
	return err
}

// keepAfterwards is for failures that no suite has told of in time.
func (r *run) keepAfterwards(ctx context.Context) {
	for _, s := range r.report.Specs {
		if s.State == report.Failed && len(s.Attempts) > 0 {
			r.keepFailed(ctx, cmp.Or(s.Attempts[0].Cluster, r.clusters[0].name), s.Name, "after the run")
		}
	}
}

// hook is compiled beside the specs of a Go package, which tell the runner nothing by themselves.
//
//go:embed _hook/hook_test.go
var hook string

// hookFlags are those of "go test" that add the hook to a package, without a file in its folder.
func hookFlags(folder, temp string) ([]string, error) {
	pkg, err := build.ImportDir(folder, build.IgnoreVendor)
	if pkg.Name == "" {
		return nil, fmt.Errorf("--keep-failed: finding the name of the package: %w", err)
	}
	source, overlay := filepath.Join(temp, "hook_test.go"), filepath.Join(temp, "overlay.json")
	files := map[string]any{"Replace": map[string]string{filepath.Join(folder, "kluster_keep_failed_test.go"): source}}
	return []string{"-overlay", overlay, "-vet=off"}, errors.Join(
		os.WriteFile(source, []byte(strings.Replace(hook, "package hook", "package "+pkg.Name, 1)), 0o600),
		os.WriteFile(overlay, encode.JSON(files), 0o600))
}

// hearHook calls failed for each spec that the hook holds, until the run ends.
func (r *run) hearHook(ctx context.Context, failed func(spec string)) (socket string, err error) {
	dir, err := r.tempDir()
	if err != nil {
		return "", err
	}
	l, err := new(net.ListenConfig).Listen(ctx, "unix", filepath.Join(dir, "failed"))
	if err != nil {
		return "", err
	}
	r.hooks = append(r.hooks, l)
	r.hearing.Go(func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			if spec, err := bufio.NewReader(conn).ReadString(0); err == nil {
				failed(strings.TrimSuffix(spec, "\x00"))
			}
			conn.Close()
		}
	})
	return l.Addr().String(), nil
}

// endKeeping returns when no cluster is being saved any more.
func (r *run) endKeeping(ctx context.Context) {
	for _, l := range r.hooks {
		l.Close()
	}
	if r.hearing.Wait(); r.opt.KeepFailed && r.report != nil {
		r.keepAfterwards(ctx)
	}
}
