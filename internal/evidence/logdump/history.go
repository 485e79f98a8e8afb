package logdump

import (
	"archive/tar"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/kluster-project/kluster/internal/base/xslices"
	"github.com/kluster-project/kluster/internal/evidence/nodehistory"
	"github.com/kluster-project/kluster/internal/spec/history"
	"github.com/kluster-project/kluster/provider"
)

// lost says what an export lacks without a node's history.
const lost = "logs of deleted pods, deleted objects and earlier crashes"

const resetFile = history.Dir + "/" + history.ResetFile

// readHistory reads the node's history without the deleted objects, and converts n.since to the node's
// clock.
func (n *nodeExport) readHistory(ctx context.Context) {
	if n.State != provider.StateRunning {
		n.export.miss(n.Name, errors.New("its deleted objects and crashes can be read only while it runs"))
		return
	}
	err := retry(ctx, commandTimeout, func(ctx context.Context) (err error) {
		n.history, err = nodehistory.Read(ctx, n.export.Provider, n.ID)
		return err
	})
	if err != nil {
		n.export.miss(n.Name+"'s history", err)
		return
	}
	n.hasHistory = true
	for _, e := range n.history.Entries {
		if e.Exit != nil && e.Exit.Message != "" && n.export.withholds() {
			e.Exit.Message = ""
		}
	}
	if !n.since.IsZero() {
		n.since = n.since.Add(n.history.Ahead)
	}
	if !n.history.Recording {
		n.export.miss(lost, errors.New("the node image is from an older kluster, which does not keep them; create the cluster again"))
	}
	n.reportDropped()
}

func (n *nodeExport) readDeleted(ctx context.Context) {
	n.export.miss(deletedDir, retry(ctx, commandTimeout, func(ctx context.Context) (err error) {
		n.deleted, err = nodehistory.Deleted(ctx, n.export.Provider, n.ID, n.since)
		return err
	}))
}

// startAtReset omits the log lines from before the last reset, or before a node dropped earlier values of
// Secrets at its limit. They may have values that are unknown, and so cannot be hidden.
func (n *nodeExport) startAtReset(ctx context.Context) {
	reset := n.history.Reset
	if !n.hasHistory {
		var err error
		reset, err = n.copyResetTime(ctx)
		if err != nil {
			reset = n.export.taken
			n.export.miss(n.Name+"'s logs", fmt.Errorf("reading the time of its last reset: %w", err))
		}
	}
	if start := slices.MaxFunc([]time.Time{reset, n.export.secrets.Since()}, time.Time.Compare); start.After(n.since) {
		n.since = start
		n.startsAtReset = true
	}
}

// copyResetTime returns the time of the last reset, or zero, even if the node is stopped.
func (n *nodeExport) copyResetTime(ctx context.Context) (time.Time, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	stream, err := n.export.Provider.CopyFrom(ctx, n.ID, resetFile)
	if errors.Is(err, provider.ErrNotFound) {
		return time.Time{}, nil
	}
	if err != nil {
		return time.Time{}, err
	}
	defer stream.Close()
	header, err := tar.NewReader(stream).Next()
	if err != nil {
		return time.Time{}, err
	}
	return header.ModTime.Add(time.Second), nil // an archive has whole seconds
}

// reportDropped says what the node's size limits have cost.
func (n *nodeExport) reportDropped() {
	var containers []string
	for _, e := range n.history.Entries {
		switch {
		case e.Dropped == "" || e.Time.Time().Before(n.since):
		case e.Dropped == history.DeletedFile:
			n.export.miss(deletedDir, fmt.Errorf("the oldest objects were dropped at the limit of %d MiB", history.MaxDeleted>>20))
		case e.Dropped == history.JournalFile:
			n.export.miss(timelineFile, fmt.Errorf("the oldest crashes and faults were dropped at the limit of %d MiB", history.MaxJournal>>20))
		default:
			containers = append(containers, e.Dropped)
		}
	}
	if containers = xslices.Distinct(containers); len(containers) > 0 {
		n.export.miss(n.file(podsDir), fmt.Errorf("the node dropped the oldest logs of %d container(s), including %s, at the limit of %d MiB each and %d MiB in all",
			len(containers), containers[0], history.MaxContainerLogs>>20, history.MaxLogs>>20))
	}
}
