package pool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/kluster-project/kluster/internal/ops/logs"
	"github.com/kluster-project/kluster/internal/ops/reset"
)

const (
	// DiffFile is the file in an evidence directory that lists what the test left changed.
	DiffFile = "diff.txt"
	// LogsDir is the directory in an evidence directory that has the exported logs.
	LogsDir = "logs"

	// The diff has its own timeout, so that logs are still collected if the API server hangs.
	diffTimeout = time.Minute
)

var unsafeInFileName = regexp.MustCompile(`[^a-zA-Z0-9]+`)

// KeepEvidence sets l.Evidence to a new directory in parent that is named after a test. It is
// created only by ReleaseFailed, or if the holder exits without a release.
func (l *Lease) KeepEvidence(parent, test string) error {
	parent, err := filepath.Abs(parent)
	if err != nil {
		return fmt.Errorf("locating the artifact directory: %w", err)
	}
	if l.held.Err() != nil {
		return fmt.Errorf("the lease of cluster %q has ended", l.Name)
	}
	name := unsafeInFileName.ReplaceAllString(cmp.Or(test, l.Name), "-")
	l.Evidence = filepath.Join(parent, fmt.Sprintf("kluster-%.80s-%.10s", name, strings.ToLower(l.Lease)))
	file := leaseFile{Name: l.Name, ID: l.Lease, Holder: l.holder.String(), Recipe: l.recipe}
	file.Evidence, file.Test = l.Evidence, test
	return l.pools.files.save(file)
}

// isSavingEvidence reports whether a background process of this client is saving a cluster's evidence.
func (p *Pools) isSavingEvidence(r record) bool {
	return r.State == resetting && p.files.of(r).Evidence != "" && time.Now().Before(r.Until)
}

// savePendingEvidence saves the evidence of a reserved cluster's last lease, if that lease was this
// client's and any is due. Evidence that cannot be saved is only reported, so that it does not block
// the pool.
func (p *Pools) savePendingEvidence(ctx context.Context, r record, outcome string) error {
	file := p.files.of(r)
	if file.Evidence == "" {
		return nil
	}
	found, err := p.presenceOf(ctx, r)
	if err != nil {
		return err
	}
	if file.Test != "" {
		outcome = "test:    " + file.Test + "\n" + outcome
	}
	if found == owned {
		err = p.clusters.saveEvidence(ctx, r.Name, file.Evidence, outcome)
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	if err != nil {
		p.reporter.Note("the diff and logs of cluster %q in %s are incomplete: %v", r.Name, file.Evidence, err)
	}
	file.Evidence = ""
	return p.files.end(file)
}

func (e *engine) saveEvidence(ctx context.Context, name, dir, failed string) error {
	if err := os.MkdirAll(filepath.Dir(dir), 0o755); err != nil {
		return err
	}
	// The directory's name is unique to the lease, so it can hold only an interrupted attempt.
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return err
	}
	changes := e.diff(ctx, name)
	ctx, cancel := context.WithTimeout(ctx, logs.EvidenceTimeout)
	defer cancel()
	export := logs.ExportOptions{Cluster: name, Dir: filepath.Join(dir, LogsDir), Failure: failed, Changes: changes}
	summary, logsErr := logs.Export(ctx, e.env, export)
	if summary != nil {
		changes = summary.Changes // without the values of Secrets
	}
	diffErr := os.WriteFile(filepath.Join(dir, DiffFile), []byte(changes), 0o600)
	return errors.Join(diffErr, logsErr)
}

func (e *engine) diff(ctx context.Context, name string) string {
	ctx, cancel := context.WithTimeout(ctx, diffTimeout)
	defer cancel()
	changes, err := reset.Diff(ctx, e.env, name, reset.Created)
	if err != nil {
		return fmt.Sprintf("could not list the changes in cluster %s: %v\n", name, err)
	}
	if len(changes) == 0 {
		return fmt.Sprintf("the test left no changes in cluster %s\n", name)
	}
	return fmt.Sprintf("the test left these changes in cluster %s:\n%s\n", name, strings.Join(reset.Summarize(changes), "\n"))
}
