package create

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kluster-project/kluster/internal/base/failure"
	"github.com/kluster-project/kluster/internal/cluster/provision"
	"github.com/kluster-project/kluster/internal/evidence/diagnose"
	"github.com/kluster-project/kluster/internal/evidence/inventory"
	"github.com/kluster-project/kluster/internal/evidence/logdump"
	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/spec/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// logTimeout limits log collection, because an unhealthy node may not respond.
const logTimeout = 30 * time.Second

// logDirsKept is the number of log directories to keep from failed attempts to create a cluster.
const logDirsKept = 10

// withLogs exports the nodes' logs before the rollback, and attaches the log directory and the
// problems found in the logs to err.
func withLogs(ctx context.Context, b *provision.Batch, api *inventory.API, err error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, logTimeout, fmt.Errorf("timed out after %s", logTimeout))
	defer cancel()
	nodes, lerr := b.Select(ctx, provider.Selector{nodespec.LabelCreation: b.ID})
	if lerr != nil || len(nodes) == 0 {
		return err
	}
	all := filepath.Join(b.CacheDir, "logs")
	dir := filepath.Join(all, b.Cfg.Name+"-"+b.Began.UTC().Format(logs.LogDirTimeLayout))
	done := b.Reporter.Start("Collecting logs", 0)
	opt := logdump.Options{Cluster: b.Cfg.Name, Provider: b.Provider, Machines: logs.Machines(ctx, nodes), Dir: dir, API: api}
	s, lerr := logdump.Export(ctx, opt)
	done(nil)
	if lerr != nil {
		b.Reporter.Note("some logs could not be collected: %v", lerr)
	}
	if perr := pruneLogs(all); perr != nil {
		b.Reporter.Note("%v", perr)
	}
	if s == nil {
		return err
	}
	options := []failure.Option{failure.Log(dir)}
	if len(s.Causes) > 0 && !errors.Is(err, provider.ErrNoSpace) { // if the disk is full, the problems in the logs are only symptoms
		options = append(options, failure.Output(findings(s.Causes)))
	}
	return failure.With(err, options...)
}

// findings formats the first few problems found in the logs. Any of them may be the root cause.
func findings(causes []diagnose.Cause) string {
	text := "found in the logs:\n"
	for _, c := range causes[:min(len(causes), 3)] {
		text += c.Said() + "\n"
		if c.Line != "" {
			text += "  log line: " + c.Line + "\n"
		}
	}
	return text
}

// pruneLogs removes old log directories and keeps the newest logDirsKept.
func pruneLogs(dir string) error {
	oldest, err := logs.FailuresIn(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, f := range oldest[:max(0, len(oldest)-logDirsKept)] {
		errs = append(errs, os.RemoveAll(f.Path))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("removing old logs: %w", err)
	}
	return nil
}
