package create

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/kluster-project/kluster/internal/cluster"
	"github.com/kluster-project/kluster/internal/failure"
	"github.com/kluster-project/kluster/internal/inventory"
	"github.com/kluster-project/kluster/internal/logs"
	"github.com/kluster-project/kluster/internal/nodespec"
	"github.com/kluster-project/kluster/provider"
)

// evidenceTime bounds the collection of logs: a node that is sick may not answer.
const evidenceTime = 30 * time.Second

// evidenceKept is how many such folders are kept, the newest.
const evidenceKept = 10

// withEvidence exports the logs of the nodes before they go, names the folder in the
// error, and quotes what they show.
func (c *creation) withEvidence(ctx context.Context, err error) error {
	ctx, cancel := context.WithTimeoutCause(ctx, evidenceTime, fmt.Errorf("not within %s", evidenceTime))
	defer cancel()
	nodes, lerr := c.Provider.Nodes(ctx, provider.Selector{nodespec.LabelCreation: c.ID})
	if lerr != nil || len(nodes) == 0 {
		return err
	}
	all := filepath.Join(c.CacheDir, "logs")
	dir := filepath.Join(all, c.Cfg.Name+"-"+c.Began.UTC().Format(cluster.EvidenceForm))
	done := c.Reporter.Start("collecting logs", 0)
	opt := logs.Options{Cluster: c.Cfg.Name, Provider: c.Provider, Machines: c.LogMachines(ctx, nodes), Dir: dir}
	if c.Client != nil {
		opt.API = &inventory.API{Client: c.Client, Dynamic: c.Dynamic}
	}
	s, lerr := logs.Export(ctx, opt)
	done(nil)
	if lerr != nil {
		c.Reporter.Note("some logs could not be had: %v", lerr)
	}
	if perr := pruneEvidence(all); perr != nil {
		c.Reporter.Note("%v", perr)
	}
	if s == nil {
		return err
	}
	options := []failure.Option{failure.Log(dir)}
	if len(s.Causes) > 0 && !errors.Is(err, provider.ErrNoSpace) { // a full disk is the cause of many
		options = append(options, failure.Output(findings(s.Causes)))
	}
	return failure.With(err, options...)
}

// findings quotes the first few problems in the logs. Which of them caused the failure is not known.
func findings(causes []logs.Cause) string {
	text := "found in the logs:\n"
	for _, c := range causes[:min(len(causes), 3)] {
		text += c.Said() + "\n"
		if c.Line != "" {
			text += "  last line: " + c.Line + "\n"
		}
	}
	return text
}

// pruneEvidence removes the folders of all but the newest failed creates.
func pruneEvidence(dir string) error {
	oldest, err := cluster.FailuresIn(dir)
	if err != nil {
		return err
	}
	var errs []error
	for _, f := range oldest[:max(0, len(oldest)-evidenceKept)] {
		errs = append(errs, os.RemoveAll(f.Path))
	}
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("removing old logs: %w", err)
	}
	return nil
}
